/** Ranges of keys as watches use them. */
import { bytesId } from '../../base/encoding/bytes';
import { plainKey } from '../../base/encoding/key-text';
import { isCounter } from '../../base/encoding/safe-integer';
import { storeError, type StoreError } from '../errors';
import type { KeyRange, Revision } from '../kv';

/** The error for an empty range or an invalid start revision; undefined if the watch is valid. */
export function checkWatch(
  { start, end }: KeyRange,
  startRevision: Revision,
): StoreError | undefined {
  if (end !== undefined && Buffer.compare(start, end) >= 0) {
    const [from, to] = [start, end].map((key) => JSON.stringify(plainKey(key)));
    const message = `Watch range is empty: ${from} to ${to}`;
    return storeError('STORE_INVALID', message);
  }
  if (isCounter(startRevision)) return undefined;
  const message = `Watch start revision must be a non-negative integer, got ${String(startRevision)}`;
  return storeError('STORE_INVALID', message);
}

/** The key of a range that holds just one key; undefined for others. */
export function singleKey({ start, end }: KeyRange): Uint8Array | undefined {
  const isSingle =
    end?.length === start.length + 1 &&
    end[start.length] === 0 &&
    Buffer.compare(start, end.subarray(0, start.length)) === 0;
  return isSingle ? start : undefined;
}

/** A text that is equal for equal ranges. */
export function rangeId({ start, end }: KeyRange): string {
  const from = `${String(start.length)}:${bytesId(start)}`;
  return end === undefined ? from : `${from}-${bytesId(end)}`;
}
