/** A service's interface to consensus: `RaftNode`, or a stand-in without a log. */
import type { Entry } from '../core';
import type { RaftError } from '../errors';

/** The current term and leader, as far as this member knows. */
export interface Leadership {
  readonly term: number;
  readonly isLeader: boolean;
  readonly leaderId: string | undefined;
}

/**
 * Called once: with an error if the command certainly was not appended, and without one when it is
 * appended or forwarded. The proposer may be in the middle of its work, so do not call it here.
 */
export type OnOffered = (refusal: RaftError | undefined) => void;

/** Replicates commands and confirms reads. */
export interface Proposer {
  /** Proposes a command, locally or through the leader. The caller waits for it to be applied. */
  offer(command: Uint8Array, onOffered: OnOffered): void;
  /**
   * An index that covers every write acknowledged before the call (ReadIndex, §6.4). Rejects with
   * `RAFT_LEADER_CHANGED` or `RAFT_NO_LEADER`, which can be retried.
   */
  readIndex(): Promise<number>;
  /** The read index without a round trip, if this member leads as the only voter (R86). */
  soleReadIndex?(): number | undefined;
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
