/** Applies the rule of `raft/service/founders.ts` to the statuses of a store's members (S68). */
import { nextFoundingStep, type FounderReport } from '../../../raft/service';
import {
  CONFIRM_MS,
  logsOf,
  ownEntry,
  type Backups,
  type Decision,
  type EmptyMember,
  type PeerReport,
  type View,
} from './settings';

/** Undefined if the cluster is known to have run, or not known not to have. */
export function decideFounding(own: EmptyMember, view: View): Decision | undefined {
  const { reports, backups, ownLog: log, shownLogs } = view;
  if (!own.mayFound) return undefined;
  const step = nextFoundingStep(
    { ...ownEntry(own), log, shownLogs, obstacle: obstacleIn(backups) },
    reports.map((each) => founderReport(each, own)),
  );
  if (step === undefined) return undefined;
  if (step.kind === 'wait') return backups.kind === 'found' ? undefined : step;
  if (reports.length === 0 || !reports.every(isEmpty)) return step;
  // A member that was added later is not listed, and needs time to redial.
  const reason = 'an unlisted member may have data';
  const forMs = Math.max(own.listenMs, own.intent === 'heal' ? CONFIRM_MS : 0);
  return { ...step, once: { fact: 'all are empty', forMs, reason } };
}

/** Whether the peer has no data, and no identity yet. */
export function isEmpty({ status }: PeerReport): boolean {
  return status?.role === 'empty';
}

function obstacleIn(backups: Backups): string | undefined {
  if (backups.kind === 'none') return undefined;
  if (backups.kind === 'found') return 'it has backups of the cluster';
  return `its backup directory cannot be read: ${backups.reason}`;
}

function founderReport(report: PeerReport, own: EmptyMember): FounderReport {
  const entry = report.list?.members.find(({ memberId }) => memberId === ownEntry(own).memberId);
  return {
    ...report.listed,
    stage: stageOf(report, own),
    logs: logsOf(report),
    hasSeenAsker: entry?.logId !== undefined,
    obstacle: obstacleAt(report),
  };
}

function stageOf({ status }: PeerReport, { clusterId }: EmptyMember): FounderReport['stage'] {
  if (status?.clusterId !== clusterId) return 'unknown';
  if (status.role === 'empty') return 'empty';
  if (status.term > 0 || status.appliedIndex > 0) return 'running';
  // A learner or a rebuilding member shows that the cluster has run.
  return ['follower', 'preCandidate'].includes(status.role) ? 'founded' : 'running';
}

function obstacleAt({ listed, status }: PeerReport): string | undefined {
  if (status?.name !== listed.name) {
    return `${listed.address} is ${status?.name}, not ${listed.name}`;
  }
  const objection = status.founding?.objection;
  return objection && `${listed.name} founds no cluster: ${objection}`;
}
