/**
 * The active configuration, with each member's progress (on a leader) and vote (on a candidate).
 * The configuration comes from the stable log at startup, and is replaced when a change is applied
 * (`apply-conf-change.ts`) or a snapshot is installed.
 */
import { assert } from '../../base/assert';
import { RAFT_LIMITS } from '../limits';
import { membersOf } from './conf-change';
import type { InflightLimits } from './inflights';
import { newProgress, type Progress } from './progress';
import { isQuorum, quorumReached, voteResult, type VoteResult, type VoterSets } from './quorum';
import type { ConfState, Index, MemberId } from './types';

/** Progress and votes of all members. Hold it as `Readonly`: only `restore` changes the members. */
export class Tracker {
  /** The window of each follower. */
  readonly inflightLimits: InflightLimits;
  confState: ConfState;
  voters: VoterSets;
  /** Voters of both halves, then learners, each once. */
  memberIds: readonly MemberId[] = [];
  readonly #progress = new Map<MemberId, Progress>();
  readonly #votes = new Map<MemberId, boolean>();

  constructor(confState: ConfState, limits: InflightLimits) {
    this.inflightLimits = limits;
    this.confState = confState;
    this.voters = { incoming: confState.voters, outgoing: confState.votersOutgoing };
    this.restore(confState, 1 as Index);
  }

  /**
   * False on a joining member until a snapshot brings the configuration (R42). Until then it cannot
   * tell what a quorum is.
   */
  get hasConfiguration(): boolean {
    return this.voters.incoming.length > 0;
  }

  /** Sets the configuration. New members are probed from `next`. */
  restore(confState: ConfState, next: Index): void {
    assert(confState.voters.length <= RAFT_LIMITS.votersMax, 'a configuration is within limits', {
      voters: confState.voters.length,
    });
    this.confState = confState;
    this.voters = { incoming: confState.voters, outgoing: confState.votersOutgoing };
    this.memberIds = membersOf(confState);
    const members = new Set(this.memberIds);
    for (const id of [...this.#progress.keys()]) if (!members.has(id)) this.#progress.delete(id);
    for (const id of members) {
      if (this.#progress.has(id)) continue;
      // A new member has had no chance to respond, so it must not fail the quorum check.
      this.#progress.set(id, { ...newProgress(next), isRecentlyActive: true });
    }
  }

  isVoter(id: MemberId): boolean {
    return this.voters.incoming.includes(id) || this.voters.outgoing.includes(id);
  }

  isLearner(id: MemberId): boolean {
    return !this.isVoter(id) && this.#progress.has(id);
  }

  /** Whether `id` is the only voter. */
  isSoleVoter(id: MemberId): boolean {
    const { incoming, outgoing } = this.voters;
    return incoming.length === 1 && incoming[0] === id && outgoing.every((other) => other === id);
  }

  /** Undefined if `id` is not in the configuration. */
  progressOf(id: MemberId): Progress | undefined {
    return this.#progress.get(id);
  }

  /** Resets every member's progress at the start of a term. */
  resetProgress(next: Index): void {
    for (const id of this.memberIds) this.#progress.set(id, newProgress(next));
  }

  /** The largest index that a quorum has durably (Raft §3.5); the caller checks its term (R20). */
  quorumMatch(): Index {
    return quorumReached(this.voters, (id) => this.#progress.get(id)?.match) as Index;
  }

  /** Whether a quorum, counting `selfId`, has responded since the last call. */
  takeQuorumActive(selfId: MemberId): boolean {
    const isActive = isQuorum(
      this.voters,
      (id) => id === selfId || this.#progress.get(id)?.isRecentlyActive === true,
    );
    for (const progress of this.#progress.values()) {
      progress.wasRecentlyActive = progress.isRecentlyActive;
      progress.isRecentlyActive = false;
    }
    return isActive;
  }

  /** Whether the member's vote is already recorded in this round. */
  hasVoteOf(id: MemberId): boolean {
    return this.#votes.has(id);
  }

  /**
   * Forgets all votes: a new round begins (R5). Grants of an earlier round, such as pre-votes, must
   * not count in this one.
   */
  clearVotes(): void {
    this.#votes.clear();
  }

  /** Counts a vote; the first one of a member stays. */
  recordVote(id: MemberId, isGranted: boolean): VoteResult {
    if (!this.#votes.has(id)) this.#votes.set(id, isGranted);
    return voteResult(this.voters, this.#votes);
  }
}
