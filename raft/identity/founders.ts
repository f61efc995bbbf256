/**
 * The one rule by which members found a cluster (S68). To a member, a first start and a lost
 * directory look alike, and a silent peer may have the data. So all founders must respond.
 *
 * Each shows the mark of its log. One that sees all others before their first election proposes the
 * set of all marks, and founds once all others show the same set. From then on it accepts no other
 * logs.
 *
 * A member's proposal stays the same during a round of questions, and for good once it has founded.
 * So two founders that accept each other have the same set, which has one log for each name: a
 * second process or disk under a founder's name finds no member that would vote with it.
 */
import { markIn } from '../../base/log-marks';
import {
  CONFIRM_MS,
  isEmpty,
  logsOf,
  ownEntry,
  type Action,
  type Backups,
  type Decision,
  type EmptyMember,
  type PeerReport,
  type View,
} from './claims';

/**
 * How far another founder has come.
 *
 *   unknown   it is silent, or of another cluster
 *   empty     it has founded nothing
 *   founded   it has founded the cluster, and is still in term 0
 *   running   it has seen an election
 */
type Stage = 'unknown' | 'empty' | 'founded' | 'running';

/** Undefined if the cluster is known to have run, or not known not to have. */
export function decideFounding(own: EmptyMember, view: View): Decision | undefined {
  const { reports, backups, ownLog } = view;
  if (!own.mayFound) return undefined;
  const at = (...stages: Stage[]): readonly PeerReport[] =>
    reports.filter((each) => stages.includes(stageOf(each, own)));
  const founded = at('founded', 'running');
  const ahead = founded.find((each) => logsOf(each).includes(ownLog));
  // The log has been used after all if this directory is a copy from before its first start.
  if (ahead !== undefined && !founded.some((each) => hasSeen(each, own))) {
    return { kind: 'found', logs: logsOf(ahead) };
  }
  // A vote or an acknowledgement leaves a term above 0 on the member that it was sent to. So if
  // no peer has one, no earlier life of this member has given one that it could forget.
  if (at('unknown', 'running').length > 0 || backups.kind === 'found') return undefined;
  const obstacle = obstacleIn(backups) ?? reports.flatMap((each) => obstacleAt(each, own) ?? [])[0];
  return obstacle === undefined ? agree(own, view) : { kind: 'wait', reason: obstacle };
}

/** Proposes the set of all logs, and founds once all show it. */
function agree(own: EmptyMember, { reports, ownLog, shownLogs }: View): Decision {
  // A peer without a mark may not found, and takes no part.
  const agreeing = reports.filter((each) => isEmpty(each) && markOf(each) !== undefined);
  const logs = [ownLog, ...agreeing.flatMap((each) => markOf(each) ?? [])].sort();
  const isAgreed = [shownLogs, ...agreeing.map(logsOf)].every((it) => it.join() === logs.join());
  const step: Action = isAgreed
    ? { kind: 'found', logs }
    : { kind: 'propose', logs, reason: 'the other members have yet to agree on the founding' };
  if (reports.length === 0 || !reports.every(isEmpty)) return step;
  // A member that was added later is not listed, and needs time to redial.
  const reason = 'an unlisted member may have data';
  const forMs = Math.max(own.listenMs, own.intent === 'heal' ? CONFIRM_MS : 0);
  return { ...step, once: { fact: 'all are empty', forMs, reason } };
}

function stageOf({ status }: PeerReport, { clusterId }: EmptyMember): Stage {
  if (status?.clusterId !== clusterId) return 'unknown';
  if (status.role === 'empty') return 'empty';
  if (status.term > 0 || status.appliedIndex > 0) return 'running';
  // A learner or a rebuilding member shows that the cluster has run.
  return ['follower', 'preCandidate'].includes(status.role) ? 'founded' : 'running';
}

/** Whether the peer's cluster has recorded a log of this member. */
function hasSeen({ list, hasSeenAsker = false }: PeerReport, own: EmptyMember): boolean {
  const entry = list?.members.find(({ memberId }) => memberId === ownEntry(own).memberId);
  return hasSeenAsker || entry?.logId !== undefined;
}

function obstacleIn(backups: Backups): string | undefined {
  if (backups.kind !== 'unknown') return undefined;
  return `its backup directory cannot be read: ${backups.reason}`;
}

/** Why no cluster can be founded with the peer. */
function obstacleAt(report: PeerReport, own: EmptyMember): string | undefined {
  const { name, address } = report.listed;
  const { status } = report;
  if (status?.name !== name) return `${address} is ${status?.name}, not ${name}`;
  const objection = status.founding?.objection;
  if (objection !== undefined) return `${name} founds no cluster: ${objection}`;
  if (isEmpty(report) || markIn(logsOf(report), ownEntry(own).memberId) === undefined) {
    return undefined;
  }
  return (
    `${name} has founded the cluster with another directory of ${own.name}, and has seen no ` +
    `election. If that directory is gone for good, stop ${name} and move its own aside`
  );
}

function markOf(report: PeerReport): string | undefined {
  return markIn(logsOf(report), report.listed.memberId);
}
