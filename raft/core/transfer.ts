/**
 * Leadership transfer (Raft §3.10, R12), before a planned stop or at an operator's request.
 *
 *   begin: no proposals any more ── target has the whole log ──> timeoutNow ──> it campaigns
 *     └── one election timeout without a new leader ──> abort: proposals again
 *
 * The target campaigns without PreVote and sets `isTransfer` on its `requestVote`; otherwise
 * members with a live leader would ignore it (R6). The normal election rules decide whether it
 * wins, so a transfer can fail but cannot violate safety.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { campaignForTransfer, mayCampaign } from './election';
import { bytesOf } from './memory-log';
import { admitForwarded } from './membership';
import type { Proposal, TimeoutNow, TimeoutNowResponse } from './message';
import { endQuiet } from './pacing';
import { appendProposals, hasRoomFor } from './replication';
import { send, type RaftState } from './state';
import type { MemberId, Term } from './types';

/** Whether a transfer started. Returned rather than thrown, since every case is expected. */
export type TransferStart =
  /** Started or already in progress. Ends with a new leader or after an election timeout. */
  | { readonly kind: 'begun'; readonly targetId: MemberId; readonly term: Term }
  /** Nothing was begun. */
  | { readonly kind: 'refused'; readonly reason: TransferRefusal };

/** Why no transfer began. */
export type TransferRefusal =
  | 'notLeader'
  /** The target is the leader itself. */
  | 'alreadyLeader'
  /** The target is no voter of this configuration. */
  | 'notVoter'
  /** No other voter is eligible. */
  | 'noTarget'
  /** A transfer to another member is in progress; it ends within an election timeout. */
  | 'busy';

/**
 * Starts a transfer to `wantedId`, by default to the most up-to-date active voter. A transfer in
 * progress is never replaced, since two targets would split the vote.
 */
export function beginTransfer(state: RaftState, wantedId?: MemberId): TransferStart {
  if (state.role !== 'leader') return { kind: 'refused', reason: 'notLeader' };
  if (wantedId === state.config.id) return { kind: 'refused', reason: 'alreadyLeader' };
  if (wantedId !== undefined && !isCandidate(state, wantedId)) {
    return { kind: 'refused', reason: 'notVoter' };
  }
  const { transfer, term } = state;
  if (transfer !== undefined) {
    if (wantedId !== undefined && wantedId !== transfer.targetId) {
      return { kind: 'refused', reason: 'busy' };
    }
    return { kind: 'begun', targetId: transfer.targetId, term };
  }
  const targetId = wantedId ?? bestTarget(state);
  if (targetId === undefined) return { kind: 'refused', reason: 'noTarget' };
  endQuiet(state);
  state.transfer = { targetId, ticks: 0, stage: 'catchingUp', held: [] };
  state.isAppendDue = true;
  continueTransfer(state, targetId, { mayRepeat: false });
  return { kind: 'begun', targetId, term };
}

/**
 * Sends `timeoutNow` if `from` is the target and has the whole log. With `mayRepeat` it is sent
 * again, in case the first was lost.
 */
export function continueTransfer(
  state: RaftState,
  from: MemberId,
  { mayRepeat }: { readonly mayRepeat: boolean },
): void {
  const { transfer } = state;
  if (transfer?.targetId !== from || transfer.stage === 'accepted') return;
  if (transfer.stage === 'told' && !mayRepeat) return;
  if (state.tracker.progressOf(from)?.match !== state.log.lastIndex) return;
  transfer.stage = 'told';
  send(state, { kind: 'timeoutNow', from: state.config.id, to: from, term: state.term });
}

/** Aborts a transfer that has lasted one election timeout. */
export function tickTransfer(state: RaftState): void {
  const { transfer } = state;
  if (transfer === undefined) return;
  transfer.ticks += 1;
  if (transfer.ticks >= state.config.electionTimeoutTicks) abortTransfer(state);
}

/**
 * Holds proposals forwarded during a transfer, since their sender cannot be notified of a drop.
 * They are appended after an abort; after a leader change the sender proposes them again. Returns
 * false if there is no room.
 */
export function holdForwarded(state: RaftState, proposals: readonly Proposal[]): boolean {
  const { transfer } = state;
  assert(transfer !== undefined, 'proposals are held during a transfer');
  if (!hasRoomFor(state, bytesOf(transfer.held) + bytesOf(proposals))) return false;
  mark('forwarded proposal held by a transfer');
  transfer.held.push(...proposals);
  return true;
}

/** Campaigns at once at the current leader's request, if eligible. */
export function handleTimeoutNow(state: RaftState, message: TimeoutNow): void {
  const isCampaigning = mayCampaign(state);
  const { id: from } = state.config;
  // Respond before campaigning, or the response would carry the new term before it is durable (R1).
  send(state, {
    kind: 'timeoutNowResponse',
    from,
    to: message.from,
    term: state.term,
    isCampaigning,
  });
  if (!isCampaigning) return;
  mark('campaign on the wish of the leader');
  campaignForTransfer(state);
}

/** Stops resending `timeoutNow` if the target campaigns, and aborts if it may not (R10). */
export function handleTimeoutNowResponse(state: RaftState, message: TimeoutNowResponse): void {
  const { transfer } = state;
  if (transfer?.targetId !== message.from) return;
  if (message.isCampaigning) transfer.stage = 'accepted';
  else abortTransfer(state);
}

/** Proposals are accepted again. The target may still win: that is an election like any other. */
export function abortTransfer(state: RaftState): void {
  const held = state.transfer?.held ?? [];
  state.transfer = undefined;
  mark('transfer aborted');
  appendProposals(state, admitForwarded(state, held));
}

/** Only a voter of the incoming configuration can be a target. */
function isCandidate(state: RaftState, id: MemberId): boolean {
  return id !== state.config.id && state.tracker.voters.incoming.includes(id);
}

/** Prefers recently active voters, then the longest log. Skips those that need a snapshot. */
function bestTarget(state: RaftState): MemberId | undefined {
  let best: MemberId | undefined;
  let bestRank: readonly [number, number] = [0, 0];
  for (const id of state.tracker.voters.incoming) {
    const progress = state.tracker.progressOf(id);
    if (!isCandidate(state, id) || progress === undefined) continue;
    if (progress.flow.kind === 'snapshotting') continue;
    const isActive = progress.isRecentlyActive || progress.wasRecentlyActive;
    const rank = [isActive ? 1 : 0, progress.match] as const;
    const isBetter =
      best === undefined ||
      rank[0] > bestRank[0] ||
      (rank[0] === bestRank[0] && rank[1] > bestRank[1]);
    if (isBetter) [best, bestRank] = [id, rank];
  }
  return best;
}
