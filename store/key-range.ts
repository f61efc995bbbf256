/** The keys that an operation addresses. */
import { keyAfter } from '../base/encoding/bytes';
import type { KeyRange } from './kv';

/** One key or a range, as transactions name them. */
export type RangeOrKey = KeyRange | { readonly key: Uint8Array };

/** Converts a single key to the range that contains only it. A range is returned unchanged. */
export function asRange(range: RangeOrKey): KeyRange {
  return 'key' in range ? { start: range.key, end: keyAfter(range.key) } : range;
}
