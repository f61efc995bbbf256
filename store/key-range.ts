/** Keys as operations name them: one, or a range. */
import { keyAfter } from '../base/encoding/bytes';
import type { KeyRange } from './kv';

/** One key or a range, as transactions name them. */
export type RangeOrKey = KeyRange | { readonly key: Uint8Array };

/** The range that a key alone makes. */
export function asRange(range: RangeOrKey): KeyRange {
  return 'key' in range ? { start: range.key, end: keyAfter(range.key) } : range;
}
