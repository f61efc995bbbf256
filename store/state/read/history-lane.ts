/**
 * Reads one stretch of the history, a chunk at a time, and collects the versions that were visible
 * at a revision. A key's versions are adjacent, newest first, so a seek can pass a long run.
 * A seek costs a trip through the event loop, like a whole chunk. The lane therefore seeks only
 * within a run that has filled a chunk, and in the run that it was told to end with.
 */
import { compareBytes, equalBytes, keyAfter } from '../../../base/encoding/bytes';
import type { EngineIterator, KvEngine } from '../../engine';
import type { KeyValue, Revision } from '../../kv';
import { corrupt, decodeHistory, historyKey, type HistoryRecord } from '../../mvcc';
import type { ReadView } from './read-view';

/** A revision below that of the view. */
export interface PastState {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly revision: Revision;
}

/** What reads have returned. `bytes` are those of the records' keys and values. */
export interface ReadTally {
  records: number;
  visible: number;
  bytes: number;
}

/** A stretch of the history, in engine keys. */
export interface LanePlan {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** The last key in the stretch, if that is known. */
  readonly lastKey?: Uint8Array;
}

/** By how much each chunk is longer than the one before. */
const GROWTH = 4;

/** The engine key from which a key's versions of at most `revision` follow. */
export function versionsFrom(key: Uint8Array, revision: number): Uint8Array {
  // No version has revision 0 or the highest sub.
  return historyKey(key, revision, 0xffff_ffff);
}

/** The error for a history that lacks a version which another record implies. */
export function missingVersion({ location }: KvEngine): Error {
  return corrupt(location, 'a key version is missing from the history');
}

/** One call at a time. The owner closes it. */
export class HistoryLane {
  /** The visible versions in key order, until the owner removes them. */
  readonly found: KeyValue[] = [];
  /** The engine key below which all visible versions were found. */
  position: Uint8Array;
  readonly #state: PastState;
  readonly #plan: LanePlan;
  #iterator: EngineIterator | undefined;
  #count: number;
  /** The last version read, if the next read seeks within its run. */
  #seeksFrom: KeyValue | undefined;

  constructor(state: PastState, plan: LanePlan, firstCount: number) {
    this.#state = state;
    this.#plan = plan;
    this.position = plan.start;
    this.#count = firstCount;
  }

  get isDone(): boolean {
    return this.hasReached(this.#plan.end);
  }

  hasReached(engineKey: Uint8Array): boolean {
    return compareBytes(this.position, engineKey) >= 0;
  }

  /** Reads the next chunk, of at most `countMax` records, and adds it to `tally`. */
  async read(countMax: number, tally: ReadTally): Promise<void> {
    const { engine, view, revision } = this.#state;
    const { end, lastKey } = this.#plan;
    const sought = this.#seeksFrom && (await this.#seek(this.#seeksFrom));
    this.#iterator ??= engine.iterate({ start: this.position, end }, { snapshot: view.snapshot });
    const count = Math.min(this.#count, countMax);
    const chunk = await this.#iterator.next(count);
    const records = chunk.map(({ key, value }) => decodeHistory(engine.location, key, value));
    // A seek passes a record with a damaged key without verifying it (S7).
    if (sought && !isVersionAt(records[0], sought, revision)) throw missingVersion(engine);
    const visible = records.filter((record) => isVisibleAt(record, revision));
    for (const { keyValue } of visible) this.found.push(keyValue);
    tally.records += chunk.length;
    tally.visible += visible.length;
    for (const { key, value } of chunk) tally.bytes += key.length + value.length;

    const lastEntry = chunk.at(-1);
    const last = records.at(-1)?.keyValue;
    const isInLastRun = last && lastKey && equalBytes(last.key, lastKey);
    if (!lastEntry || !last || (isInLastRun && last.modRevision <= revision)) {
      this.position = end;
      return this.close();
    }
    const isOneRun = records.length > 1 && records.every(hasKey(last.key));
    this.position = keyAfter(lastEntry.key);
    this.#seeksFrom = isInLastRun || isOneRun ? last : undefined;
    this.#count = isInLastRun ? 1 : GROWTH * count;
  }

  async close(): Promise<void> {
    await this.#iterator?.close();
    this.#iterator = undefined;
  }

  /**
   * Moves to the key's visible version, or past its run. Returns the key if it must have such a
   * version. Uses a new iterator: LevelDB's own seek would skip tombstones on this thread.
   */
  async #seek({ key, createRevision, modRevision }: KeyValue): Promise<Uint8Array | undefined> {
    const { revision } = this.#state;
    const isTooNew = modRevision > revision;
    this.position = versionsFrom(key, isTooNew ? revision : 0);
    await this.close();
    return isTooNew && createRevision <= revision ? key : undefined;
  }
}

function isVisibleAt(record: HistoryRecord, revision: Revision): boolean {
  return record.keyValue.modRevision <= revision && revision < record.supersededMain;
}

function isVersionAt(
  record: HistoryRecord | undefined,
  key: Uint8Array,
  revision: Revision,
): boolean {
  return record !== undefined && hasKey(key)(record) && isVisibleAt(record, revision);
}

function hasKey(key: Uint8Array): (record: HistoryRecord) => boolean {
  return ({ keyValue }) => equalBytes(keyValue.key, key);
}
