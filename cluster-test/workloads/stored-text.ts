/** The store's pairs in the words of the history. */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { KeyValue } from '../../store';
import { digestOf } from '../check/complaints';
import { LONG } from '../history/places';
import type { Found } from '../history/record';
import { resourceOfKey, type ApiObject } from './api-resources';

const LONG_CHARACTERS = 64 * 1024;

/** Names the value of a key; of what no workload wrote, its digest will do. */
export function storedText(key: string, value: Uint8Array): string {
  if (key.startsWith(LONG)) return shortText(fromUtf8(value));
  if (key.startsWith('/load/')) return fromUtf8(value);
  const resource = resourceOfKey(key);
  if (resource !== undefined) return resource.textOf(JSON.parse(fromUtf8(value)) as ApiObject);
  return `#${(digestOf(value) >>> 0).toString(36)}`;
}

/** What is stored for a word of the history. */
export function valueOf(key: string, text: string): Uint8Array {
  return utf8(key.startsWith(LONG) ? longText(text) : text);
}

function longText(word: string): string {
  return `${word} `.repeat(LONG_CHARACTERS / (word.length + 1));
}

/** A value that is not all of one word is told as it is, and nobody wrote that. */
function shortText(text: string): string {
  const word = text.slice(0, text.indexOf(' '));
  return text === longText(word) ? word : text;
}

/** A pair as a read found it. */
export function foundOf({ key, value, modRevision, createRevision, version }: KeyValue): Found {
  const name = fromUtf8(key);
  return [name, storedText(name, value), modRevision, createRevision, version];
}
