/** Selects among the keys of a lease. */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { listedBytes, type KeySelection } from '../../lease';
import type { IndexReader } from '../../mvcc';

/** In key order. It seeks past each range of `except`, so the keys within those cost nothing. */
export function attachedKeys(
  index: IndexReader,
  leaseId: string,
  { from = EMPTY_BYTES, except, bytesMax = Infinity }: KeySelection,
): Uint8Array[] {
  const keys: Uint8Array[] = [];
  let bytes = 0;
  let position: Uint8Array | undefined = from;
  while (position !== undefined) {
    const rest = index.keysOfLease(leaseId, position);
    position = undefined;
    for (const key of rest) {
      const skipped = except?.rangeOf(key);
      if (skipped !== undefined) {
        position = skipped.end;
        break;
      }
      keys.push(key);
      bytes += listedBytes(key);
      if (bytes > bytesMax) return keys;
    }
  }
  return keys;
}
