/** The closed table of Raft's operational failures: core, log, transport and driver share it. */
import { KeelsonError, type KeelsonErrorOptions, type Outcome } from '../base/error';

/** What each code means: whether a retry may help, and what is then known about a proposal. */
export const RAFT_ERRORS = {
  /** No leader is known: nothing was appended or asked. */
  RAFT_NO_LEADER: { retriable: true, outcome: 'none' },
  /** The leader is another member, and forwarding is off. */
  RAFT_NOT_LEADER: { retriable: true, outcome: 'none' },
  /** Dropped before it reached a log: an overload (R30, R110), or a transfer. */
  RAFT_PROPOSAL_DROPPED: { retriable: true, outcome: 'none' },
  /** The leader's disk is full: nothing was appended. Writes resume once there is space (R67). */
  RAFT_NO_SPACE: { retriable: true, outcome: 'none' },
  /** A membership change must wait for earlier entries to apply: nothing was appended (R51). */
  RAFT_CONF_CHANGE_BUSY: { retriable: true, outcome: 'none' },
  /** A membership change was rejected; `details.reason` says why. */
  RAFT_CONF_CHANGE_REFUSED: { retriable: false, outcome: 'none' },
  /** The leader changed during the request: a proposal may or may not be in the log (R83). */
  RAFT_LEADER_CHANGED: { retriable: true, outcome: 'unknown' },
  /** A write timed out or its member stopped. It may have taken effect, or may still. */
  RAFT_OUTCOME_UNKNOWN: { retriable: false, outcome: 'unknown' },
  /** No quorum confirmed a read in time, or this member is too far behind. */
  RAFT_READ_TIMEOUT: { retriable: true, outcome: 'none' },
  /** The command is committed, and the program's `apply` threw `cause` for it. */
  RAFT_APPLY_FAILED: { retriable: false, outcome: 'unknown' },
  /** A command's outcome on this member differs from the majority's, at `details.index` (R96). */
  RAFT_DIVERGED: { retriable: false, outcome: 'none' },
  /** The state could not be saved because of `cause`. The log is kept (R48). */
  RAFT_SNAPSHOT_FAILED: { retriable: false, outcome: 'none' },
  /** This version of Node.js cannot read a snapshot. No file was replaced. */
  RAFT_SNAPSHOT_UNREADABLE: { retriable: false, outcome: 'none' },
  /** Leadership was not handed over; `details.reason` says why. */
  RAFT_TRANSFER_FAILED: { retriable: true, outcome: 'none' },
  /** A member's directory is locked, is not its own, or has no intact snapshot. */
  RAFT_DIRECTORY_UNUSABLE: { retriable: false, outcome: 'none' },
  /**
   * The node is closing or closed. For a call that it did not begin, the outcome is `none`. From a
   * member of `startRaftNode`, it is not retriable.
   */
  RAFT_STOPPED: { retriable: true, outcome: 'unknown' },
  /** A setting is outside of what the protocol allows. */
  RAFT_CONFIG_INVALID: { retriable: false, outcome: 'none' },
  /** The log belongs to another cluster or member. */
  RAFT_LOG_FOREIGN: { retriable: false, outcome: 'none' },
  /** The log may have lost data, so its member must not vote (R63, R66). */
  RAFT_LOG_DAMAGED: { retriable: false, outcome: 'none' },
  /** The log was written by a newer format. */
  RAFT_LOG_VERSION: { retriable: false, outcome: 'none' },
  /** A write or sync of the log failed; the process must end (R61). */
  RAFT_LOG_WRITE_FAILED: { retriable: false, outcome: 'unknown' },
} as const satisfies Record<string, { readonly retriable: boolean; readonly outcome: Outcome }>;

/** A code of the table. */
export type RaftErrorCode = keyof typeof RAFT_ERRORS;

/** A failure of Raft. */
export type RaftError = KeelsonError<RaftErrorCode>;

/** Creates an error whose `retriable` and `outcome` come from the table. */
export function raftError(
  code: RaftErrorCode,
  message: string,
  options: Pick<KeelsonErrorOptions, 'cause' | 'details'> = {},
): RaftError {
  return new KeelsonError(code, message, { ...RAFT_ERRORS[code], ...options });
}

/** Whether `error` is one of Raft's, with any code of the table. */
export function isRaftError(error: unknown): error is RaftError {
  return error instanceof KeelsonError && Object.hasOwn(RAFT_ERRORS, (error as KeelsonError).code);
}
