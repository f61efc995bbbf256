/**
 * How self-healing members agree to found a cluster (S68). Each draws the ID of its log in advance,
 * and shows its mark. One that sees all others before their first election proposes the set of all
 * marks, and founds once all others show the same set. From then on it accepts no other logs.
 *
 * A member's proposal stays the same during a round of questions, and for good once it has founded.
 * So two founders that accept each other have the same set, which has one log for each name: a
 * second process or disk under a founder's name finds no member that would vote with it.
 */
import { markIn, type LogMarks } from '../../founding';
import {
  CONFIRM_MS,
  logsOf,
  ownEntry,
  type Decision,
  type EmptyMember,
  type PeerReport,
  type View,
} from './settings';

/** Undefined if the peers show that the cluster has run, or do not show that it has not. */
export function decideFounding(own: EmptyMember, view: View): Decision | undefined {
  const { reports, backups } = view;
  if (!own.mayFound) return undefined;
  const founder = reports.find((it) => hasFounded(it, own) && logsOf(it).includes(view.ownLog));
  // The log has been used after all if this directory is a copy from before its first start.
  if (founder !== undefined && !reports.some((it) => hasSeenMember(it, own))) {
    return { kind: 'found', logs: logsOf(founder) };
  }
  if (backups.kind === 'found' || !reports.every((it) => isBeforeElection(it, own))) {
    return undefined;
  }
  if (backups.kind === 'unknown') {
    return { kind: 'wait', reason: `its backup directory cannot be read: ${backups.reason}` };
  }
  const [obstacle] = reports.flatMap((each) => obstacleOf(each, own) ?? []);
  if (obstacle !== undefined) return { kind: 'wait', reason: obstacle };
  // A peer without a mark has no self-healing, and cannot take part.
  const agreeing = reports.filter((each) => isEmpty(each) && ownMark(each) !== undefined);
  const logs = [view.ownLog, ...agreeing.flatMap((each) => ownMark(each) ?? [])].sort();
  const isAgreed = [view.shownLogs, ...agreeing.map(logsOf)].every((it) => areEqual(it, logs));
  const action: Decision = isAgreed
    ? { kind: 'found', logs }
    : { kind: 'propose', logs, reason: 'the other members have yet to agree on the founding' };
  if (!reports.every(isEmpty)) return action;
  // A member that was added later is not listed, and needs time to redial.
  const reason = 'an unlisted member may have data';
  return { ...action, once: { fact: 'all are empty', forMs: CONFIRM_MS, reason } };
}

/** Whether the peer has no data, and self-healing has not given it an ID yet. */
export function isEmpty({ status }: PeerReport): boolean {
  return status?.role === 'empty';
}

function hasFounded(report: PeerReport, own: EmptyMember): boolean {
  return report.status?.clusterId === own.clusterId && !isEmpty(report);
}

function hasSeenMember(report: PeerReport, own: EmptyMember): boolean {
  const entry = report.list?.members.find(({ memberId }) => memberId === ownEntry(own).memberId);
  return hasFounded(report, own) && entry?.logId !== undefined;
}

/**
 * A vote or an acknowledgement leaves a term above 0 on the member that it was sent to. So if this
 * holds for all peers, no earlier life of the founder has given one that it could forget.
 */
function isBeforeElection({ status }: PeerReport, { clusterId }: EmptyMember): boolean {
  if (status?.clusterId !== clusterId || status.term > 0 || status.appliedIndex > 0) return false;
  // A learner or a rebuilding member shows that the cluster has run.
  return ['empty', 'follower', 'preCandidate'].includes(status.role);
}

function obstacleOf(report: PeerReport, own: EmptyMember): string | undefined {
  const { listed, status } = report;
  if (status?.name !== listed.name)
    return `${listed.address} is ${status?.name}, not ${listed.name}`;
  const objection = status.founding?.objection;
  if (objection !== undefined) return `${listed.name} founds no cluster: ${objection}`;
  if (isEmpty(report) || markIn(logsOf(report), ownEntry(own).memberId) === undefined) {
    return undefined;
  }
  return (
    `${listed.name} has founded the cluster with another directory of ${own.name}, and has seen ` +
    `no election. If that directory is gone for good, stop ${listed.name} and move its own aside`
  );
}

function ownMark(report: PeerReport): string | undefined {
  return markIn(logsOf(report), report.listed.memberId);
}

function areEqual(a: LogMarks, b: LogMarks): boolean {
  return a.join() === b.join();
}
