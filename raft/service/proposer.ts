/** What a service asks of consensus. `RaftNode` provides it, or a stand-in without a log. */

/** Who leads, as far as this member knows. */
export interface Leadership {
  readonly term: number;
  readonly isLeader: boolean;
  readonly leaderId: string | undefined;
}

/** What the lease of a leader was used for, and whether it lasts (Raft §6.4.1). */
export interface LeaseUse {
  /** Rises whenever reads are confirmed by the lease alone. */
  readonly answers: number;
  readonly holds: boolean;
}

/** Replicates commands and confirms reads. */
export interface Proposer {
  /**
   * Offers a command to the log, here or at the leader. Resolves when it was handed over, which
   * says nothing about its commit; the caller waits for it to be applied. Rejects with
   * `RAFT_NO_LEADER` or `RAFT_PROPOSAL_DROPPED` only if it certainly was not appended.
   */
  propose(command: Uint8Array): Promise<void>;
  /**
   * An index that covers every write acknowledged before the call (ReadIndex, §6.4). Rejects with
   * `RAFT_LEADER_CHANGED` or `RAFT_NO_LEADER`: ask again.
   */
  readIndex(signal?: AbortSignal): Promise<number>;
  /** Absent where reads never go by lease. */
  leaseUse?(): LeaseUse;
  leadership(): Leadership;
  /** Tells each change of term, role or leader; returns the way to stop. */
  onLeadershipChange(tell: (leadership: Leadership) => void): () => void;
}
