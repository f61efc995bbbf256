/**
 * Maps etcd's errors to the store's codes. etcd identifies errors by their text, which its own
 * client also matches. Any other failure leaves the request's outcome unknown.
 */
import { storeError, type StoreError, type StoreErrorCode } from '../../errors';
import { GrpcError, type GrpcErrorCode } from '../grpc';
import type { Of, Watch } from '../proto';

/** Keyed by the text after `etcdserver: `. */
const BY_TEXT: ReadonlyMap<string, StoreErrorCode> = new Map([
  ['mvcc: required revision has been compacted', 'STORE_COMPACTED'],
  ['mvcc: required revision is a future revision', 'STORE_FUTURE_REVISION'],
  ['mvcc: database space exceeded', 'STORE_NO_SPACE'],
  ['request is too large', 'STORE_TOO_LARGE'],
  ['too many operations in txn request', 'STORE_TOO_MANY_OPERATIONS'],
  ['key not found', 'STORE_KEY_NOT_FOUND'],
  ['requested lease not found', 'STORE_LEASE_NOT_FOUND'],
  ['lease already exists', 'STORE_LEASE_EXISTS'],
  ['too many requests', 'STORE_OVERLOADED'],
  ['no leader', 'RAFT_NO_LEADER'],
  ['leader changed', 'RAFT_LEADER_CHANGED'],
  ['corrupt cluster', 'STORE_CORRUPT'],
]);

/** The fallback for other texts, by gRPC code. */
const BY_CODE: Partial<Record<GrpcErrorCode, StoreErrorCode>> = {
  invalidArgument: 'STORE_INVALID',
  notFound: 'STORE_INVALID',
  alreadyExists: 'STORE_INVALID',
  permissionDenied: 'STORE_INVALID',
  unauthenticated: 'STORE_INVALID',
  failedPrecondition: 'STORE_INVALID',
  outOfRange: 'STORE_INVALID',
  unimplemented: 'STORE_INVALID',
  resourceExhausted: 'STORE_TOO_LARGE',
};

/** Converts etcd's error response to a store error. */
export function failureOf(error: GrpcError): StoreError {
  const code =
    BY_TEXT.get(error.message.replace(/^.*etcdserver: /, '')) ??
    (/trying to send message larger than max/.test(error.message)
      ? 'STORE_ANSWER_TOO_LARGE'
      : (BY_CODE[error.code] ?? 'STORE_TIMEOUT'));
  const message = `etcd request failed: ${error.message}`;
  return storeError(code, message, { cause: error });
}

/** The error for a watch that etcd cancelled. */
export function failureOfWatch({
  compactRevision,
  cancelReason,
}: Of<typeof Watch.watch.response>): StoreError {
  if (compactRevision === 0) return failureOf(new GrpcError('unavailable', cancelReason));
  const message = `Watch failed: history is compacted up to revision ${compactRevision}`;
  return storeError('STORE_COMPACTED', message, { details: { compactRevision } });
}
