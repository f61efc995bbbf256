/** The closed table of error codes that all `Kv` implementations share. */
import { KeelsonError, type KeelsonErrorOptions, type Outcome } from '../base/error';

/** What each code means: whether a retry may help, and what is then known about a write. */
export const STORE_ERRORS = {
  STORE_COMPACTED: { retriable: false, outcome: 'none' },
  STORE_FUTURE_REVISION: { retriable: true, outcome: 'none' },
  STORE_TOO_LARGE: { retriable: false, outcome: 'none' },
  /** The request was executed as usual, but its response cannot be sent. */
  STORE_ANSWER_TOO_LARGE: { retriable: false, outcome: 'unknown' },
  STORE_TOO_MANY_OPERATIONS: { retriable: false, outcome: 'none' },
  STORE_INVALID: { retriable: false, outcome: 'none' },
  STORE_KEY_NOT_FOUND: { retriable: false, outcome: 'none' },
  STORE_NO_SPACE: { retriable: false, outcome: 'none' },
  STORE_CORRUPT: { retriable: false, outcome: 'none' },
  STORE_LEASE_NOT_FOUND: { retriable: false, outcome: 'none' },
  STORE_LEASE_EXISTS: { retriable: false, outcome: 'none' },
  STORE_AUTH_REFUSED: { retriable: false, outcome: 'none' },
  STORE_MEMBER_REFUSED: { retriable: false, outcome: 'none' },
  STORE_MEMBER_BUSY: { retriable: true, outcome: 'none' },
  STORE_MEMBER_REMOVED: { retriable: false, outcome: 'none' },
  STORE_OVERLOADED: { retriable: true, outcome: 'none' },
  STORE_TIMEOUT: { retriable: true, outcome: 'unknown' },
  /** A member is stopping. From a closed client or a store that has failed, it is not retriable. */
  STORE_STOPPED: { retriable: true, outcome: 'none' },
  STORE_UNREACHABLE: { retriable: true, outcome: 'none' },
  STORE_CONNECTION_LOST: { retriable: true, outcome: 'unknown' },
  /** A repeated write: the cluster no longer knows the result of its first attempt. */
  STORE_SESSION_EXPIRED: { retriable: true, outcome: 'unknown' },
  RAFT_NO_LEADER: { retriable: true, outcome: 'none' },
  RAFT_NOT_LEADER: { retriable: true, outcome: 'none' },
  RAFT_PROPOSAL_DROPPED: { retriable: true, outcome: 'none' },
  RAFT_NO_SPACE: { retriable: true, outcome: 'none' },
  RAFT_LEADER_CHANGED: { retriable: true, outcome: 'unknown' },
} as const satisfies Record<string, { readonly retriable: boolean; readonly outcome: Outcome }>;

/** A key of {@link STORE_ERRORS}. */
export type StoreErrorCode = keyof typeof STORE_ERRORS;

/** An error with one of the store's codes. */
export type StoreError = KeelsonError<StoreErrorCode>;

/** The advice appended to every message about a corrupt state (S7). */
const DAMAGED_STATE_REMEDY =
  'Nothing was changed. Restart the member to rebuild its state from a peer. In a ' +
  'single-member cluster, stop it, and run keelson repair DIR, which keeps what is readable. ' +
  'Or restore the latest backup (keelson snapshot restore). Run keelson verify for details';

/** Creates a store error, taking `retriable` and `outcome` from {@link STORE_ERRORS}. */
export function storeError(
  code: StoreErrorCode,
  message: string,
  options: Pick<KeelsonErrorOptions, 'cause' | 'details'> = {},
): StoreError {
  return new KeelsonError(code, message, { ...STORE_ERRORS[code], ...options });
}

/** @internal An error of something that has ended for good, so that no retry on it can succeed. */
export function finalError(code: StoreErrorCode, message: string, cause?: unknown): StoreError {
  return new KeelsonError(code, message, { ...STORE_ERRORS[code], retriable: false, cause });
}

/** @internal An error that follows from `cause`. It is final if that is. */
export function errorAfter(cause: unknown, code: StoreErrorCode, message: string): StoreError {
  if (isStoreError(cause) && !cause.retriable) return finalError(code, message, cause);
  return storeError(code, message, { cause });
}

/** The error for corrupt state files. `what` names the file or record and the defect. */
export function corrupt(location: string, what: string, cause?: unknown): StoreError {
  return storeError(
    'STORE_CORRUPT',
    `The store in ${location} is corrupt: ${what}. ${DAMAGED_STATE_REMEDY}`,
    { cause, details: { location, what } },
  );
}

/** Whether `error` has the code `STORE_CORRUPT`. */
export function isCorruption(error: unknown): error is StoreError {
  return isStoreError(error) && error.code === 'STORE_CORRUPT';
}

/** Whether `error` has one of the codes in {@link STORE_ERRORS}. */
export function isStoreError(error: unknown): error is StoreError {
  return error instanceof KeelsonError && Object.hasOwn(STORE_ERRORS, String(error.code));
}
