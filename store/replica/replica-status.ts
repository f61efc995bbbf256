/** A replica's status, combined from Raft and its state. */
import type { MemberId, RaftNode } from '../../raft';
import type { MemberStatus, TransferResult } from '../member-status';
import { SCHEMA_VERSION } from '../mvcc';
import { databaseBytesOf } from './maintenance/fill-meter';
import type { FoundingCheck } from './membership/founding-check';
import type { ReplicaConfig } from './replica-options';
import type { ReplicaState } from './replica-state';

/** The release that a member can go back to. It opens every format that this code writes. */
const OLDEST_RELEASE = '0.10.0';

/** Transfers leadership, and converts the outcome to a `TransferResult`. */
export async function transferLeadership(
  node: RaftNode,
  targetId: string | undefined,
): Promise<TransferResult> {
  const outcome = await node.transferLeadership(targetId as MemberId | undefined);
  const { leaderId, term } = node.leadership();
  if (outcome.kind !== 'done') return { reason: outcome.reason, leaderId, term };
  return { reason: undefined, leaderId: outcome.leaderId, term: outcome.term };
}

/** This member as `keelson status` shows it. */
export async function memberStatus(
  { name, memberId, clusterId, address, token }: ReplicaConfig,
  node: RaftNode,
  { state, rebuiltMs }: { readonly state: ReplicaState; readonly rebuiltMs: number },
  foundings: FoundingCheck,
): Promise<MemberStatus> {
  const databaseBytes = await databaseBytesOf(state.current);
  const { role, leaderId, term, commitIndex, appliedIndex, confState } = node.status();
  const { logs, keys } = foundings.announce();
  return {
    name,
    memberId,
    clusterId,
    // Also before its first snapshot a member that joins has no vote.
    role: confState.voters.includes(memberId as MemberId) ? role : 'learner',
    leaderId,
    term,
    commitIndex,
    appliedIndex,
    revision: state.current.revision(),
    databaseBytes,
    address,
    alarms: state.current.alarms(),
    rebuiltMs,
    undeleteFromMs: state.current.retainer.reachMs(),
    format: { version: SCHEMA_VERSION, oldestRelease: OLDEST_RELEASE },
    founding: {
      logs,
      conflicts: foundings.conflicts(),
      ...(keys !== undefined && { keys }),
      ...(token !== undefined && { token }),
    },
  };
}
