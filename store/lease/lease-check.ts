/** Validates lease requests. Stateless, so clients can use it too. */
import { isHexId } from '../../base/encoding/hex-id';
import { storeError, type StoreError } from '../errors';
import { STORE_LIMITS } from '../limits';

/** The error for a malformed lease ID; undefined if it is valid. */
export function checkLeaseId(leaseId: string): StoreError | undefined {
  if (isHexId(leaseId)) return undefined;
  const message = 'Invalid lease ID: expected 16 lowercase hex digits, got';
  return storeError('STORE_INVALID', `${message} ${JSON.stringify(leaseId)}`);
}

/** The error for a TTL that is out of range; undefined if it is valid. */
export function checkLeaseTtl(ttlSeconds: number): StoreError | undefined {
  const isWhole = Number.isSafeInteger(ttlSeconds) && ttlSeconds > 0;
  if (isWhole && ttlSeconds <= STORE_LIMITS.leaseTtlSecondsMax) return undefined;
  return storeError(
    'STORE_INVALID',
    `Lease TTL must be an integer from 1 to ${String(STORE_LIMITS.leaseTtlSecondsMax)} ` +
      `seconds, got ${String(ttlSeconds)}`,
  );
}
