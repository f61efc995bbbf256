/** What a replica tells about itself, from Raft and from its state. */
import type { Clock } from '../../base/ports/clock';
import type { MemberId, RaftNode } from '../../raft';
import type { MemberStatus, TransferResult } from '../kv';
import type { ReplicaConfig } from './replica-options';
import type { ReplicaState } from './replica-state';

/** The gap is looked up at most so often: each look copies Raft's state. */
const GAP_INTERVAL_MS = 20;

/** Entries committed and not applied, looked up now and then (S53). */
export function gapReader(node: RaftNode, clock: Clock): () => number {
  let atMs = Number.NEGATIVE_INFINITY;
  let gap = 0;
  return () => {
    const nowMs = clock.monotonicMs();
    if (nowMs - atMs >= GAP_INTERVAL_MS) {
      atMs = nowMs;
      const { commitIndex, appliedIndex } = node.status();
      gap = commitIndex - appliedIndex;
    }
    return gap;
  };
}

/** Hands leadership over, with the outcome in the store's words. */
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
  { name, memberId, clusterId, address }: ReplicaConfig,
  node: RaftNode,
  { state, rebuiltMs }: { readonly state: ReplicaState; readonly rebuiltMs: number },
): Promise<MemberStatus> {
  const databaseBytes = await state.sizeBytes();
  const { role, leaderId, term, commitIndex, appliedIndex, confState } = node.status();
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
    revision: state.revision(),
    databaseBytes,
    address,
    alarms: state.alarms(),
    rebuiltMs,
  };
}
