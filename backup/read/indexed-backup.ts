/** Reads a backup's versions in key order: an index names each, and a list has its place. */
import { setImmediate } from 'node:timers/promises';
import { assert } from '../../base/assert';
import { firstWhere } from '../../base/collections/binary-search';
import { keyAfter } from '../../base/encoding/bytes';
import type { EngineEntry } from '../../store/engine';
import type { KeyRange } from '../../store/kv';
import { changeKey, decodeChange, NAMESPACE, revisionOfKey } from '../../store/mvcc';
import type { KeyIndex, Version } from '../../store/mvcc';
import type { StoredVersion } from '../../store/version-size';

/** What is read in one turn of the event loop. */
export const CHUNK = { limit: 1_000, bytesMax: 1024 * 1024 } as const;

/** Where the values of a backup's changes are. */
export class Places {
  readonly #mains: number[] = [];
  readonly #subs: number[] = [];
  readonly #offsets: number[] = [];
  readonly #lengths: number[] = [];

  /** Takes the records in order. `place` is called for a change, and returns its value's offset. */
  add(record: EngineEntry, place: (record: EngineEntry) => number): void {
    if (record.key[0] !== NAMESPACE.change) return;
    const { main, sub } = revisionOfKey(record.key);
    this.#mains.push(main);
    this.#subs.push(sub);
    this.#offsets.push(place(record));
    this.#lengths.push(record.value.length);
  }

  find({ main, sub }: Version): readonly [offset: number, length: number] {
    const order = (at: number): number =>
      (this.#mains[at] as number) - main || (this.#subs[at] as number) - sub;
    const at = firstWhere(0, this.#mains.length, (each) => order(each) >= 0);
    assert(this.#mains[at] === main, 'each indexed version has a place', { main, sub });
    return [this.#offsets[at] as number, this.#lengths[at] as number];
  }
}

/** A backup that has been read once. */
export interface IndexedBackup {
  readonly revision: number;
  readonly compactRevision: number;
  readonly index: KeyIndex;
  readonly places: Places;
  readonly read: (offset: number, length: number) => Uint8Array;
}

/** A range's current or superseded versions, in key order and newest first. No chunk is empty. */
export async function* versionsOf(
  backup: IndexedBackup,
  part: 'current' | 'history',
  range: KeyRange,
): AsyncGenerator<readonly StoredVersion[]> {
  for (const chunk of (part === 'current' ? currentChunks : endedChunks)(backup, range)) {
    yield chunk.map((version) => readVersion(backup, version));
    await setImmediate();
  }
}

function* currentChunks({ index, revision }: IndexedBackup, range: KeyRange): Generator<Version[]> {
  for (let { start } = range; ;) {
    const chunk = index.versions({ start, end: range.end }, revision, CHUNK);
    const last = chunk.at(-1);
    if (last === undefined) return;
    yield chunk;
    start = keyAfter(last.key);
  }
}

function* endedChunks(backup: IndexedBackup, range: KeyRange): Generator<Version[]> {
  const chunk: Version[] = [];
  let bytes = 0;
  for (const version of backup.index.endedVersions(range, Infinity, backup.compactRevision)) {
    bytes += version.bytes;
    if (chunk.push(version) < CHUNK.limit && bytes < CHUNK.bytesMax) continue;
    yield chunk.splice(0);
    bytes = 0;
  }
  if (chunk.length > 0) yield chunk;
}

function readVersion({ places, read }: IndexedBackup, version: Version): StoredVersion {
  const { main, sub, endMain } = version;
  const change = decodeChange('a snapshot', changeKey(main, sub), read(...places.find(version)));
  assert(change.kind === 'put', 'a version is stored as a put', { main, sub });
  const { keyValue } = change;
  return endMain === Infinity ? { keyValue } : { keyValue, supersededMain: endMain };
}
