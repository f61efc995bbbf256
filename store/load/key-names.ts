/** Groups keys by prefix, and shows them as text. An id has one character for each byte. */
import { bytesId, equalBytes, keyAfter, prefixRangeEnd } from '../../base/encoding/bytes';
import { showBytes } from '../../base/encoding/key-text';
import { asRange, type RangeOrKey } from '../key-range';
import { registryResourceOf } from '../registry-resource';

const NAME_BYTES_MAX = 200;
const ALL_KEYS = '(all keys)';
const TWO_SEGMENTS = /^\/?(?:[^/:]*[/:]){1,2}/;

/** The id of the prefix under which a request for `range` counts. */
export function prefixOf(range: RangeOrKey | undefined): string {
  if (range === undefined) return '(no key)';
  const id = idOf('key' in range ? range.key : range.start);
  if (id <= '\0') return ALL_KEYS;
  const prefix = registryResourceOf(id)?.prefix ?? TWO_SEGMENTS.exec(id)?.[0] ?? id;
  return prefix === '/' ? id : prefix;
}

/** The next shorter prefix; empty if there is none. */
export function parentPrefix(prefix: string): string {
  const inner = prefix.slice(0, -1);
  return inner.slice(0, Math.max(inner.lastIndexOf('/'), inner.lastIndexOf(':')) + 1);
}

/** An id as text without control characters. */
export function showId(id: string): string {
  return showBytes(Buffer.from(id, 'latin1'));
}

/** `key`, `prefix*` or `start..end`. */
export function showRange(range: RangeOrKey): string {
  const { start, end } = asRange(range);
  const first = showId(idOf(start));
  if (end === undefined) return idOf(start) <= '\0' ? ALL_KEYS : `${first}..`;
  if (equalBytes(end, keyAfter(start))) return first;
  const isPrefix = equalBytes(end, prefixRangeEnd(start) ?? start);
  return isPrefix ? `${first}*` : `${first}..${showId(idOf(end))}`;
}

function idOf(key: Uint8Array): string {
  if (key.length <= NAME_BYTES_MAX) return bytesId(key);
  return `${bytesId(key.subarray(0, NAME_BYTES_MAX))}...`;
}
