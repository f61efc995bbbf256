/** What a lease may be asked for; without any state, so whoever asks can check it too. */
import { isHexId } from '../../base/encoding/hex-id';
import { storeError, type StoreError } from '../errors';
import { STORE_LIMITS } from '../limits';

/** The failure of what is no id; undefined if it is one. */
export function checkLeaseId(leaseId: string): StoreError | undefined {
  if (isHexId(leaseId)) return undefined;
  const message = 'Invalid lease ID: expected 16 hex digits, got';
  return storeError('STORE_INVALID', `${message} ${JSON.stringify(leaseId)}`);
}

/** The failure of a TTL that no lease can have; undefined if it can be granted. */
export function checkLeaseTtl(ttlSeconds: number): StoreError | undefined {
  const isWhole = Number.isSafeInteger(ttlSeconds) && ttlSeconds > 0;
  if (isWhole && ttlSeconds <= STORE_LIMITS.leaseTtlSecondsMax) return undefined;
  return storeError(
    'STORE_INVALID',
    `Lease TTL must be an integer from 1 to ${String(STORE_LIMITS.leaseTtlSecondsMax)} ` +
      `seconds, got ${String(ttlSeconds)}`,
  );
}
