/** The limits that a member applies to its clients' requests, before anything is proposed (S25). */
import type { StoreError } from '../../errors';
import type { Txn } from '../../kv';
import { STORE_LIMITS, type RequestLimits } from '../../limits';
import { checkRequestBytes, checkTxn, LATEST_SCHEMA_VERSION, txnBytes } from '../../mvcc';
import type { FormatGate } from '../format-gate';

/** Fills in the defaults, and lowers a limit to the highest that the log and apply support. */
export function requestLimitsOf(wanted: Partial<RequestLimits> = {}): RequestLimits {
  const { requestBytesMax, operationsPerTxnMax, operationsInAllMax } = STORE_LIMITS;
  return {
    requestBytesMax: Math.min(wanted.requestBytesMax ?? requestBytesMax, requestBytesMax),
    operationsPerTxnMax: Math.min(
      wanted.operationsPerTxnMax ?? operationsPerTxnMax,
      operationsInAllMax,
    ),
  };
}

/** The error for a transaction that is invalid or over a limit; undefined if it may run. */
export function checkTxnLimits(
  txn: Txn,
  limits: RequestLimits,
  formatGate: FormatGate,
): StoreError | undefined {
  // Releases up to 0.3.0 reject more than the default at apply, so their state would diverge.
  const isHeld =
    limits.operationsPerTxnMax > STORE_LIMITS.operationsPerTxnMax &&
    formatGate(LATEST_SCHEMA_VERSION, 'connected') !== undefined;
  const { operationsPerTxnMax } = isHeld ? STORE_LIMITS : limits;
  return (
    checkTxn(txn, operationsPerTxnMax) ?? checkRequestBytes(txnBytes(txn), limits.requestBytesMax)
  );
}
