/** Keys and values in a form that is small, and that keeps no request in memory. */
import { bytesId } from '../../../base/encoding/bytes';
import { emptyHash128, hash128, hash128ToHex } from '../../../base/encoding/hash128';
import { showBytes } from '../../../base/encoding/key-text';
import { clipped } from '../../../base/findings/wording';
import type { RangeOrKey } from '../../key-range';

const KEY_BYTES_MAX = 256;

/** A range of {@link keyId}s. */
export interface Span {
  readonly start: string;
  readonly end: string | undefined;
}

/** One character for each byte, so ids sort as keys do. The end of a long key becomes its hash. */
export function keyId(key: Uint8Array): string {
  if (key.length <= KEY_BYTES_MAX) return bytesId(key);
  return bytesId(key.subarray(0, KEY_BYTES_MAX)) + digest(key);
}

/** Equal for equal contents. */
export function digest(content: Uint8Array | string): string {
  const lanes = emptyHash128();
  hash128(typeof content === 'string' ? Buffer.from(content) : content, lanes);
  return hash128ToHex(lanes);
}

export function toSpan(range: RangeOrKey): Span {
  if (!('key' in range)) return { start: keyId(range.start), end: range.end && keyId(range.end) };
  const start = keyId(range.key);
  return { start, end: `${start}\0` };
}

/** Equal for equal spans. */
export function spanId({ start, end }: Span): string {
  return `${start.length}:${start}${end ?? ''}`;
}

export function contains({ start, end }: Span, key: string): boolean {
  return key >= start && (end === undefined || key < end);
}

/** Whether `outer` has every key of `inner`. */
export function covers(outer: Span, inner: Span): boolean {
  if (inner.start < outer.start) return false;
  return outer.end === undefined || (inner.end !== undefined && inner.end <= outer.end);
}

export function overlaps(a: Span, b: Span): boolean {
  return contains(a, b.start) || contains(b, a.start);
}

/** Replaces numbers and ids, so `jobs/17/result` and `jobs/9f-03/result` are of one family. */
export function familyOf(text: string): string {
  const generalize = (word: string): string => (/\d|^[a-f]{4,}$/.test(word) ? '#' : word);
  return text.replace(/[\dA-Za-z]+/g, generalize).replace(/#(?:[-_]#)+/g, '#');
}

/** A key as text that is safe for a terminal. */
export function showKey(key: string): string {
  return clipped(showBytes(Buffer.from(key, 'latin1')));
}

/** `"config"`, or `the range at "jobs/"`. */
export function showSpan({ start, end }: Span): string {
  return `${end === `${start}\0` ? '' : 'the range at '}"${showKey(start)}"`;
}
