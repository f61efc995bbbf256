/** The limits that a member applies to its clients' requests, before anything is proposed (S25). */
import { RAFT_LIMITS } from '../../../raft/limits';
import type { AuthChange } from '../../auth';
import { sessionExpired } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { Txn } from '../../kv';
import { HIGHEST_LIMITS, STORE_LIMITS, type RequestLimits } from '../../limits';
import { checkRequestBytes, checkTxn, countOperations, txnBytes } from '../../mvcc';
import type { WriteAttempt } from '../../write-id';

/** Upper bounds on what the log's encoding adds to keys and values. */
const OPERATION_BYTES = 48;
const HEADER_BYTES = 64 * 1024;
/** The largest entry of a change of users or roles. */
const AUTH_ENTRY_BYTES_MAX = 2 * 1024 * 1024;

/** Fills in the defaults, and lowers a limit to the highest that the log and apply support. */
export function requestLimitsOf(wanted: Partial<RequestLimits> = {}): RequestLimits {
  const limitOf = (name: keyof RequestLimits): number =>
    Math.min(wanted[name] ?? STORE_LIMITS[name], HIGHEST_LIMITS[name]);
  return {
    requestBytesMax: limitOf('requestBytesMax'),
    operationsPerTxnMax: limitOf('operationsPerTxnMax'),
  };
}

/** The error for a transaction that is invalid or over a limit; undefined if it may run. */
export function checkTxnLimits(
  txn: Txn,
  limits: RequestLimits,
  attempt: WriteAttempt,
): StoreError | undefined {
  const error = checkTxn(txn, limits.operationsPerTxnMax);
  if (error === undefined) return checkMemberBytes(txnBytes(txn), limits.requestBytesMax, attempt);
  return attempt.isRepeat === true ? (checkTxn(txn) ?? sessionExpired(error.message)) : error;
}

/**
 * Checks this member's size limit. A repeat's outcome is unknown: a member with higher limits may
 * have taken the first attempt.
 */
export function checkMemberBytes(
  bytes: number,
  bytesMax: number,
  { isRepeat }: WriteAttempt,
): StoreError | undefined {
  const error = checkRequestBytes(bytes, bytesMax);
  const mayBeApplied = isRepeat === true && bytes <= HIGHEST_LIMITS.requestBytesMax;
  return error && mayBeApplied ? sessionExpired(error.message) : error;
}

/** The error if it may not fit into an entry. No other limit counts all nested compares. */
export function checkEntryBytes(txn: Txn): StoreError | undefined {
  const { inAll, compares } = countOperations(txn);
  if (entryBytes(txnBytes(txn), inAll + compares) <= RAFT_LIMITS.entryBytesMax) return undefined;
  return storeError('STORE_TOO_LARGE', `Request too large: it has ${compares} compares in all`);
}

/** Checks a change of users or roles against a fixed size limit, whatever the member's own. */
export function checkAuthBytes(change: AuthChange): StoreError | undefined {
  return checkRequestBytes(fieldBytes(change), AUTH_ENTRY_BYTES_MAX - HEADER_BYTES);
}

function fieldBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return Buffer.byteLength(value);
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce<number>((sum, field) => sum + fieldBytes(field), 0);
}

function entryBytes(payloadBytes: number, operations: number): number {
  return HEADER_BYTES + payloadBytes + operations * OPERATION_BYTES;
}
