/** What a program gives to `startRaftNode`, and what it gets back. */

/**
 * The state to replicate, held in memory. All three functions are synchronous. Commands are
 * JSON values or `Uint8Array`s; the latter arrive as `Buffer`s.
 */
export interface RaftStateMachine<Command = unknown, Result = unknown, State = unknown> {
  /**
   * Applies a committed command. It runs on every member in the same order, and again after a
   * restart for the commands since the last snapshot, so it must be deterministic. `index`
   * is that of the command's log entry. It is the same on every member, and rises with gaps.
   */
  readonly apply: (command: Command, index: number) => Result;
  /**
   * Returns the whole state, as plain data: it may have a `Map` or a shared reference, but no
   * instance of a class. It is serialized at once, so it need not be a copy.
   */
  readonly snapshot: () => State;
  /** Replaces the whole state with one that `snapshot` returned, here or on another member. */
  readonly restore: (state: State) => void;
}

/** One member of the cluster, as seen from this one. */
export interface MemberStatus {
  readonly id: string;
  readonly address: string;
  /** A learner receives the log, but does not count towards the quorum. */
  readonly role: 'voter' | 'learner';
  /** Why this member has no connection to it; undefined if it has one. */
  readonly connectionError: string | undefined;
}

/** The local view of a member, which may be stale. */
export interface RaftMemberStatus {
  readonly id: string;
  readonly isLeader: boolean;
  /** The id of the leader, if one is known. */
  readonly leader: string | undefined;
  readonly term: number;
  readonly appliedIndex: number;
  /** The index of the snapshot on disk. */
  readonly snapshotIndex: number;
  /** The format of that snapshot: 1 for JSON or one byte array, and 2 for V8's serialization. */
  readonly snapshotFormat: 1 | 2;
  /** Why the last snapshot failed; undefined if it succeeded. The log grows meanwhile. */
  readonly snapshotError: string | undefined;
  /** Empty while this member waits to be added. */
  readonly members: readonly MemberStatus[];
}

/** How far a salvaged log went. The highest `term`, and then `index`, marks the best member. */
export interface SalvagedState {
  /** The term of the log's last entry. */
  readonly term: number;
  /** The index of that entry. */
  readonly index: number;
  /** The indexes of the commands for which `apply` threw. */
  readonly failedIndexes: readonly number[];
}

export interface ProposeOptions {
  /**
   * Ends the wait. The call rejects with the signal's reason if nothing was written, and otherwise
   * with `RAFT_OUTCOME_UNKNOWN`.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A running member. Requests work on any member, and wait through an election. They reject with a
 * `RaftError`, whose `outcome` is `'none'` if nothing changed and `'unknown'` if something may have.
 */
export interface RaftMember<Command = unknown, Result = unknown> {
  /** Replicates a command, and resolves with what `apply` returned for it on this member. */
  // eslint-disable-next-line @typescript-eslint/unified-signatures -- see the next signature
  propose(command: Command, options?: ProposeOptions): Promise<Result>;
  /** This signature lets `commands.map(node.propose)` compile. */
  propose(command: Command): Promise<Result>;
  /** Runs `query` once the state includes every command that any member acknowledged before. */
  read<Value>(query: () => Value): Promise<Value>;
  /**
   * Adds a member that was started with `join`, and makes it a voter once it has caught up. With
   * `learner` it stays a learner, until a call without that option. Safe to repeat.
   */
  addMember(id: string, address: string, options?: { readonly learner?: boolean }): Promise<void>;
  /** Removes a member, which then stops. Its id cannot be used again. Safe to repeat. */
  removeMember(id: string): Promise<void>;
  /** Saves this member's current state, and resolves with the index of the snapshot. */
  snapshot(): Promise<number>;
  /** Makes the voter `id` the leader. Without an id, a leader hands over to any voter. */
  transferLeadership(id?: string): Promise<void>;
  status(): RaftMemberStatus;
  /** Calls `listener` when the leader or the term changes. Returns how to unsubscribe. */
  onLeaderChange(listener: (status: RaftMemberStatus) => void): () => void;
  /** Hands leadership over, and releases the port and the directory. Safe to repeat. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
  /**
   * Settles once the member has released everything. It rejects if the member failed, as after a
   * disk error or with `RAFT_DIVERGED`; unless that is handled, Node.js ends the process.
   */
  readonly ended: Promise<'stopped' | 'removed'>;
}
