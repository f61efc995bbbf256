/**
 * Maps store errors to API errors, in one table. Bugs (`InvariantError`) pass through unchanged. A
 * write with an unknown outcome becomes a 504 and is never retried here.
 */
import { isStoreError, type StoreErrorCode } from '../../store/index';
import {
  ApiError,
  expired,
  internalError,
  requestEntityTooLarge,
  serviceUnavailable,
  timeout,
  tooManyRequests,
} from '../machinery/status';
import { atNewestRevision, type ContinuePosition } from './continue-token';

/** K13: an unpaged read at a compacted revision. */
export const LIST_TOO_OLD = 'The resourceVersion for the provided list is too old.';
/** K14: a watch from a compacted revision, straight from the store. */
export const WATCH_TOO_OLD = 'The resourceVersion for the provided watch is too old.';
const CONTINUE_TOO_OLD =
  'The provided continue parameter is too old to display a consistent list result. You can start ' +
  'a new list without the continue parameter, or use the continue token in this response to ' +
  'retrieve the remainder of the results. Continuing with the provided token results in an ' +
  'inconsistent list - objects that were created, modified, or deleted between the time the first ' +
  'chunk was returned and now may show up in the list.';

/** K13: a page at a compacted revision, with a token for the rest at the newest one. */
export function continueExpired(position: ContinuePosition): ApiError {
  return expired(CONTINUE_TOO_OLD, atNewestRevision(position));
}

/** The most that kube-apiserver's etcd client sends in one message. */
const ETCD_SEND_BYTES_MAX = 2 * 2 ** 20;

/** kube-apiserver's failure for a value that is too large to store: its client's bare error. */
export class TooLargeToStore extends ApiError {
  constructor(bytes: number) {
    const message =
      bytes > ETCD_SEND_BYTES_MAX
        ? 'rpc error: code = ResourceExhausted desc = trying to send message larger than max ' +
          `(${String(bytes)} vs. ${String(ETCD_SEND_BYTES_MAX)})`
        : 'etcdserver: request is too large';
    super({ code: 500, reason: '', message });
  }
}

type Mapping = (message: string, cause: unknown) => ApiError;

const unavailable: Mapping = (message, cause) => serviceUnavailable(message, 1, cause);
const internal: Mapping = (message, cause) => internalError(message, cause);
const unknownOutcome: Mapping = (_message, cause) => timeout(undefined, 0, cause);

const MAPPINGS: Readonly<Record<StoreErrorCode, Mapping>> = {
  STORE_COMPACTED: () => expired(LIST_TOO_OLD),
  STORE_FUTURE_REVISION: unavailable,
  STORE_TOO_LARGE: (message) => requestEntityTooLarge(message),
  STORE_ANSWER_TOO_LARGE: internal,
  STORE_TOO_MANY_OPERATIONS: internal,
  STORE_INVALID: internal,
  STORE_KEY_NOT_FOUND: internal,
  STORE_NO_SPACE: internal,
  STORE_CORRUPT: internal,
  STORE_LEASE_NOT_FOUND: internal,
  STORE_LEASE_EXISTS: internal,
  STORE_AUTH_REFUSED: internal,
  STORE_MEMBER_REFUSED: internal,
  STORE_MEMBER_BUSY: unavailable,
  STORE_MEMBER_REMOVED: internal,
  STORE_OVERLOADED: (message) => tooManyRequests(message),
  STORE_TIMEOUT: unknownOutcome,
  STORE_STOPPED: unavailable,
  STORE_UNREACHABLE: unavailable,
  STORE_CONNECTION_LOST: unknownOutcome,
  STORE_SESSION_EXPIRED: unknownOutcome,
  RAFT_NO_LEADER: unavailable,
  RAFT_NOT_LEADER: unavailable,
  RAFT_PROPOSAL_DROPPED: unavailable,
  // With Retry-After, kubectl would repeat the request ten times before it shows the cause.
  RAFT_NO_SPACE: (message, cause) => serviceUnavailable(message, 0, cause),
  RAFT_LEADER_CHANGED: unknownOutcome,
};

/** The failure a client gets for `error`; anything but a store failure is returned as it is. */
export function toApiError(error: unknown): unknown {
  if (error instanceof ApiError || !isStoreError(error)) return error;
  return MAPPINGS[error.code](error.message, error);
}

/** Awaits a store call and converts its errors to API errors. */
export function translated<T>(call: Promise<T>): Promise<T> {
  return call.catch((error: unknown) => {
    throw toApiError(error);
  });
}
