/**
 * Lease reads: the leader skips the quorum round while no other can be elected (Raft §6.4.1).
 *
 *     heartbeat sent at tick s ── a quorum responds ──> no other leader before s + leaseTicks
 *
 * After a message from a leader, a member withholds its vote for an election timeout, in any term.
 * It does the same after a restart, since it may have made that promise just before. Only a
 * leadership transfer overrides the promise (R12). So a leader that has sent `timeoutNow` has no
 * lease for the rest of its term, even if the transfer fails: the vote requests may be delayed.
 *
 * The core has no clock, and ticks arrive late when the process was paused, which is when it
 * matters. So a lease is identified by its starting tick, and the caller compares the *time* of
 * that tick with the current time: after receiving the read, and again after producing the result
 * (R84).
 */
import { assert } from '../../base/assert';
import { leaseTicks } from './config';
import { quorumReached } from './quorum';
import { hasCommittedInTerm } from './read-index';
import type { RaftState } from './state';
import type { Index } from './types';

/** Lets the leader serve reads without a ReadIndex round, subject to the caller's clock check. */
export interface Lease {
  /** Once this index is applied, a read sees every write acknowledged before it. */
  readonly index: Index;
  /** The count of ticks at which the lease began, see `RawNode.tickCount`. */
  readonly sinceTick: number;
}

/** The leader's lease, judged by ticks alone; undefined if it has none. */
export function leaseOf(state: RaftState): Lease | undefined {
  const { config, role, lease } = state;
  if (config.readMode !== 'lease' || role !== 'leader') return undefined;
  // Before the first commit of the term, commitIndex may lag an earlier leader's (R80).
  if (lease.isGivenUp || lease.sinceTick === undefined || !hasCommittedInTerm(state)) {
    return undefined;
  }
  if (state.tickCount - lease.sinceTick >= leaseTicks(config)) return undefined;
  return { index: state.log.commitIndex, sinceTick: lease.sinceTick };
}

/** Numbers the outgoing heartbeats, so that a response identifies the tick they were sent at. */
export function beginLeaseRound(state: RaftState): void {
  if (state.config.readMode !== 'lease') return;
  assert(state.role === 'leader', 'a leader asks for a lease', { role: state.role });
  const { leaderReads, lease, tickCount } = state;
  leaderReads.lastBatch += 1;
  leaderReads.acknowledged.set(state.config.id, leaderReads.lastBatch);
  lease.rounds.push({ number: leaderReads.lastBatch, sentTick: tickCount });
  // Drop unconfirmed rounds whose lease would have expired by now.
  while (tickCount - (lease.rounds[0]?.sentTick ?? tickCount) >= leaseTicks(state.config)) {
    lease.rounds.shift();
  }
  noteLeaseConfirmed(state);
}

/** Renews the lease from the latest heartbeat round that a quorum has acknowledged. */
export function noteLeaseConfirmed(state: RaftState): void {
  const { leaderReads, lease, tracker } = state;
  if (lease.rounds.length === 0) return;
  const confirmed = quorumReached(tracker.voters, (id) => leaderReads.acknowledged.get(id));
  for (let round = lease.rounds[0]; round !== undefined; round = lease.rounds[0]) {
    if (round.number > confirmed) return;
    lease.rounds.shift();
    assert(round.sentTick >= (lease.sinceTick ?? 0), 'a lease moves on');
    lease.sinceTick = round.sentTick;
  }
}

/** Gives up the lease for the rest of the term, before `timeoutNow` is sent (R12). */
export function giveUpLease(state: RaftState): void {
  state.lease.isGivenUp = true;
}

/** In lease mode, withholds votes for an election timeout after a message from the leader. */
export function promiseNoVote(state: RaftState): void {
  if (state.config.readMode === 'lease') {
    state.noVoteTicks = state.config.electionTimeoutTicks;
  }
}
