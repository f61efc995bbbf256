/** How a client identifies a write, so that it can send it again (Raft §6.3; S54). */
import type { Caller } from './auth';
import type { Traced } from './load/request-trace';

/** A client's entry in the replicated session table. */
export interface Session {
  /** The index of the log entry that opened it, so no other session of the cluster has it. */
  readonly sessionId: number;
  /** 32 random bits. Indexes recur after a restore, and the token tells those sessions apart. */
  readonly token: number;
}

/** One write of a session. */
export interface WriteId extends Session {
  /** Counts the session's writes from 1. */
  readonly sequence: number;
  /** The client waits for no write below this sequence, so their outcomes can be dropped. */
  readonly firstPending: number;
}

/** One attempt to send a write. */
export interface WriteAttempt extends Traced {
  /** Absent for a client without a session, which must not repeat the write. */
  readonly writeId?: WriteId | undefined;
  /** An earlier attempt may have been applied, so only the log can reject this one. */
  readonly isRepeat?: boolean | undefined;
  /** How long the client still waits. A member rejects a write that would take longer (R110). */
  readonly timeoutMs?: number | undefined;
  /** Identifies a client that has no session, so that it gets its share under overload. */
  readonly connection?: symbol | undefined;
  /** Whose permissions apply (S51); absent for a trusted client. Only the member sets it. */
  readonly caller?: Caller | undefined;
}
