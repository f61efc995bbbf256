/** A service's interface to consensus: `RaftNode`, or a stand-in without a log. */
import type { Entry } from '../core';

/** The current term and leader, as far as this member knows. */
export interface Leadership {
  readonly term: number;
  readonly isLeader: boolean;
  readonly leaderId: string | undefined;
}

/** How often the leader's read lease was used, and whether it is valid (Raft §6.4.1). */
export interface LeaseUse {
  /** Increases whenever the lease alone confirms reads. */
  readonly answers: number;
  readonly holds: boolean;
}

/** Replicates commands and confirms reads. */
export interface Proposer {
  /**
   * Proposes a command, locally or by forwarding to the leader. Resolves once it is appended or
   * forwarded, which does not imply a commit; the caller waits for it to be applied. Rejects with
   * `RAFT_NO_LEADER` or `RAFT_PROPOSAL_DROPPED` only if it certainly was not appended.
   */
  propose(command: Uint8Array): Promise<void>;
  /**
   * An index that covers every write acknowledged before the call (ReadIndex, §6.4). Rejects with
   * `RAFT_LEADER_CHANGED` or `RAFT_NO_LEADER`, which can be retried.
   */
  readIndex(): Promise<number>;
  /** The read index without a round trip, if this member leads as the only voter (R86). */
  soleReadIndex?(): number | undefined;
  /** Absent if lease reads are not supported. */
  leaseUse?(): LeaseUse;
  /** Whether a frame is crossing a slow link. Absent if the timeout is the caller's own. */
  isInTransit?(): boolean;
  leadership(): Leadership;
  /** Subscribes to changes of term, role or leader; returns an unsubscribe function. */
  onLeadershipChange(tell: (leadership: Leadership) => void): () => void;
}

/**
 * A leader's own log, for commands whose effect depends on the entries before them. An ordinary
 * proposal waits for a turn, and forwarded ones may overtake it. A caller that reads this log and
 * appends without suspending knows every entry that precedes its own.
 */
export interface LeaderLog {
  /** The entries after `index`, committed or not; undefined unless this member leads in `term`. */
  entriesAfter(term: number, index: number): readonly Entry[] | undefined;
  /** Appends at once in `term`, and gives the entry's index; undefined if it was not appended. */
  append(term: number, data: Uint8Array): number | undefined;
  commitIndex(): number;
}
