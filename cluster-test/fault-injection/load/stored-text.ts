/** Converts between stored values and their text in the history. */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { KeyValue, WatchEvent } from '../../../store';
import { digestOf } from '../check/complaints';
import { HEAVY, LONG } from '../history/places';
import type { EventRecord, Found } from '../history/record';
import { resourceOfKey, type ApiObject } from './api-resources';

const LONG_CHARACTERS = 64 * 1024;
const HEAVY_CHARACTERS = 100_000;

/** The history's text for a value. A value that no workload wrote is represented by its digest. */
export function storedText(key: string, value: Uint8Array): string {
  if (isLong(key)) return shortText(key, fromUtf8(value));
  if (key.startsWith('/load/')) return fromUtf8(value);
  const resource = resourceOfKey(key);
  if (resource !== undefined) return resource.textOf(JSON.parse(fromUtf8(value)) as ApiObject);
  return `#${(digestOf(value) >>> 0).toString(36)}`;
}

/** The bytes to store for a text in the history. */
export function valueOf(key: string, text: string): Uint8Array {
  return utf8(isLong(key) ? longText(key, text) : text);
}

/** About how many those are. */
export function valueBytes(key: string, text: string): number {
  return isLong(key) ? charactersOf(key) : text.length;
}

function charactersOf(longKey: string): number {
  return longKey.startsWith(HEAVY) ? HEAVY_CHARACTERS : LONG_CHARACTERS;
}

function isLong(key: string): boolean {
  return key.startsWith(LONG) || key.startsWith(HEAVY);
}

function longText(key: string, word: string): string {
  return `${word} `.repeat(charactersOf(key) / (word.length + 1));
}

/** A value that does not repeat one word is returned whole, and so matches no write. */
function shortText(key: string, text: string): string {
  const word = text.slice(0, text.indexOf(' '));
  return text === longText(key, word) ? word : text;
}

/** Converts a `KeyValue` to its form in the history. */
export function foundOf({ key, value, modRevision, createRevision, version }: KeyValue): Found {
  const name = fromUtf8(key);
  return [name, storedText(name, value), modRevision, createRevision, version];
}

/** Converts a store's watch event to its record in the history. */
export function eventRecordOf(client: string, atMs: number, event: WatchEvent): EventRecord {
  const { kind, keyValue, previous } = event;
  const key = fromUtf8(keyValue.key);
  const isNew = keyValue.createRevision === keyValue.modRevision;
  return {
    kind: 'event',
    client,
    atMs,
    key,
    type: kind === 'delete' ? 'deleted' : isNew ? 'added' : 'modified',
    revision: keyValue.modRevision,
    value: kind === 'delete' ? '' : storedText(key, keyValue.value),
    version: kind === 'delete' ? 0 : keyValue.version,
    previous: previous === undefined ? '' : storedText(key, previous.value),
  };
}
