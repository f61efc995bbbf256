/**
 * Reads one stretch of the history, a chunk at a time, and collects the versions that were visible
 * at a revision. A key's versions are adjacent, newest first, so a seek can pass a long run.
 * A seek costs a trip through the event loop, like a whole chunk. The lane therefore seeks only in
 * its last run. It ends early with any long run, and leaves the rest to lanes that run beside it.
 */
import { compareBytes, equalBytes, keyAfter } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import { allowsSync, type EngineEntry, type EngineIterator, type KvEngine } from '../../engine';
import type { KeyValue, Revision } from '../../kv';
import { corrupt, decodeHistory, historyKey, type HistoryRecord } from '../../mvcc';
import { afterVersions, plansAfter, type LanePlan } from './lane-plans';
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

/** The cost, in seeks, from which a run is worth those that pass it, and those of the new lanes. */
const LONG_RUN_SEEKS = 4;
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
  #plan: LanePlan;
  #iterator: EngineIterator | undefined;
  #count: number;
  /** The last version read, and how many of its key were read before it. */
  #run: { readonly last: KeyValue; readonly passed: number } | undefined;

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

  /**
   * Reads the next chunk, of at most `countMax` records, and adds it to `tally`. The engine limits
   * the bytes of each chunk, but not their sum. So only one lane of a trip `isFirst`.
   */
  async read(countMax: number, tally: ReadTally, isFirst: boolean): Promise<void> {
    const { engine, revision } = this.#state;
    const sought = await this.#seekInLastRun();
    const count = Math.min(this.#count, countMax);
    const chunk = await (isFirst ? this.#scan(count, tally) : this.#lookUp(count, tally));
    if (chunk === undefined) return;
    const records = chunk.map(({ key, value }) => decodeHistory(engine.location, key, value));
    // A seek passes a record with a damaged key without verifying it (S7).
    if (sought && !isVersionAt(records[0], sought, revision)) throw missingVersion(engine);
    for (const record of records) {
      const last = record.keyValue;
      const run = this.#run;
      this.#run = { last, passed: run && hasKey(run.last.key)(record) ? run.passed + 1 : 0 };
      if (!isVisibleAt(record, revision)) continue;
      this.found.push(last);
      tally.visible += 1;
    }
    tally.records += chunk.length;
    const lastEntry = chunk.at(-1);
    this.position = lastEntry ? keyAfter(lastEntry.key) : this.#plan.end;
    this.#count = GROWTH * count;
    await this.#closeIfDone();
  }

  /** In a long run, makes that the lane's last, and returns the plans for the rest. */
  async divide(): Promise<readonly LanePlan[]> {
    const run = this.#run;
    if (run === undefined || this.isDone || this.#lastRunVersion()) return [];
    const { key, value } = run.last;
    const length = Math.max(run.passed, olderVersions(run.last, this.#state.view));
    const { perByte, seek } = this.#state.view.tuning.pastCost;
    if (length * (1 + (key.length + value.length) * perByte) < LONG_RUN_SEEKS * seek) return [];
    const rest = plansAfter(this.#plan, key);
    this.#plan = { start: this.#plan.start, end: afterVersions(key), lastKey: key };
    await this.#closeIfDone();
    return rest;
  }

  async close(): Promise<void> {
    await this.#iterator?.close();
    this.#iterator = undefined;
  }

  async #scan(count: number, tally: ReadTally): Promise<readonly EngineEntry[]> {
    this.#iterator ??= this.#iterate(false);
    const chunk = await this.#iterator.next(count);
    for (const { key, value } of chunk) tally.bytes += key.length + value.length;
    return chunk;
  }

  /**
   * Scans only keys, and reads their values on this thread, which can stop at an exact size.
   * Undefined if no value could be read in this trip.
   */
  async #lookUp(count: number, tally: ReadTally): Promise<readonly EngineEntry[] | undefined> {
    const { engine, view } = this.#state;
    const { snapshot } = view;
    const iterator = this.#iterate(true);
    const keys = await iterator.next(count).finally(() => iterator.close());
    const chunk: EngineEntry[] = [];
    for (const { key } of keys) {
      if (tally.bytes >= view.tuning.pastTrip.bytes || !allowsSync(engine, snapshot)) break;
      const value = engine.getSync(key, { snapshot });
      if (value === undefined) throw missingVersion(engine);
      chunk.push({ key, value });
      tally.bytes += key.length + value.length;
    }
    return chunk.length === 0 && keys.length > 0 ? undefined : chunk;
  }

  #iterate(keysOnly: boolean): EngineIterator {
    const { engine, view } = this.#state;
    const range = { start: this.position, end: this.#plan.end };
    return engine.iterate(range, { snapshot: view.snapshot, keysOnly });
  }

  /** The last version read, if it belongs to the lane's last key. */
  #lastRunVersion(): KeyValue | undefined {
    const { lastKey } = this.#plan;
    const last = this.#run?.last;
    return last && lastKey && equalBytes(last.key, lastKey) ? last : undefined;
  }

  async #closeIfDone(): Promise<void> {
    const last = this.#lastRunVersion();
    if (last && last.modRevision <= this.#state.revision) this.position = this.#plan.end;
    if (this.isDone) await this.close();
  }

  /**
   * Moves to the last key's visible version, once its run has begun. Returns the key if it must
   * have one. Uses a new iterator: LevelDB's own seek would skip tombstones on this thread.
   */
  async #seekInLastRun(): Promise<Uint8Array | undefined> {
    const { revision } = this.#state;
    const last = this.#lastRunVersion();
    if (last === undefined) return undefined;
    mark('seek past a long run');
    this.position = versionsFrom(last.key, revision);
    this.#count = 1;
    await this.close();
    return last.createRevision <= revision ? last.key : undefined;
  }
}

/** About how many versions before this one are stored, if they came at their mean interval. */
function olderVersions(keyValue: KeyValue, { retainedRevision }: ReadView): number {
  const { createRevision, modRevision, version } = keyValue;
  if (createRevision >= retainedRevision || version === 1) return version - 1;
  return ((version - 1) * (modRevision - retainedRevision)) / (modRevision - createRevision);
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
