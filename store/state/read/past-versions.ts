/**
 * Finds the history records that a range at an older revision needs. There are two ways:
 *
 * - The revision log names them: a key's first change after the revision points to its version.
 *   That costs a record for each change since, anywhere in the store.
 * - A scan of the range's history, which seeks past long runs of one key's versions. That costs a
 *   few records or two seeks for each key, including keys that were deleted before the revision.
 *
 * Neither cost is known in advance. So the scan runs until it has wasted as much as the log is
 * expected to cost, which for a recent revision is at once.
 */
import { assert } from '../../../base/assert';
import { compareBytes, equalBytes } from '../../../base/encoding/bytes';
import { chunksOf, type EngineIterator, type KvEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange, Revision } from '../../kv';
import {
  corrupt,
  decodeHistory,
  decodeRevisionLog,
  historyBounds,
  historyKey,
  NAMESPACE,
  revisionBounds,
  type HistoryRecord,
} from '../../mvcc';
import { iterateLookups } from './lookups';
import type { ReadView } from './read-view';

/** A range at a revision below that of the view. */
export interface PastRange {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly range: KeyRange;
  readonly revision: Revision;
}

/** Costs, in reads of one small record. `logMax` bounds the memory of the keys from the log. */
const COST = { lookup: 4, seek: 16, longRun: 32, perByte: 1 / 2048, logMax: 16_384 } as const;
/** After so many seeks, the scan checks whether runs are still long. */
const SEEKS_PER_RUN = 32;
const CHUNK = { first: 16, max: 500 } as const;

/** Whether a version was its key's state at `revision`. */
export function isVisibleAt(record: HistoryRecord, revision: Revision): boolean {
  return record.keyValue.modRevision <= revision && revision < record.supersededMain;
}

/**
 * Yields chunks in key order, with every visible version. Each ends with the last record read,
 * visible or not, so that a page can end without a search for the next visible one.
 */
export async function* pastVersions(read: PastRange): AsyncGenerator<readonly HistoryRecord[]> {
  const { engine, view, revision } = read;
  const scan = new HistoryScan(read);
  // A pending sweep has yet to write its records to the log.
  const isLogged = view.sweeps.sweeps.every(({ main }) => main <= revision);
  let log: LogResult = { cost: isLogged ? view.revision - revision : Infinity };
  try {
    while ('cost' in log) {
      const budget = Math.min(COST.seek + scan.waste, COST.logMax);
      if (log.cost <= budget) log = await readLog(read, 2 * budget);
      else {
        const records = await scan.next();
        if (records.length === 0) return;
        yield records;
      }
    }
  } finally {
    await scan.close();
  }
  const keys = log.keys.filter((key) => compareBytes(key, scan.position) > 0);
  // Compares natively, since long keys can share most of their bytes.
  keys.sort((a, b) => Buffer.compare(a, b));
  for await (const chunk of chunksOf(iterateLookups(engine, view.snapshot, keys, (key) => key))) {
    yield chunk.map(({ key, value }) => decodeHistory(engine.location, key, value));
  }
}

/** The engine keys of the visible versions, or else the expected cost of finding them. */
type LogResult = { readonly keys: readonly Uint8Array[] } | { readonly cost: number };

async function readLog(read: PastRange, budget: number): Promise<LogResult> {
  const { engine, view, range, revision } = read;
  assert(budget <= 2 * COST.logMax, 'the keys from the log are bounded', { budget });
  const bounds = revisionBounds(NAMESPACE.revisionLog, revision + 1, view.revision + 1);
  const iterator = engine.iterate(bounds, { snapshot: view.snapshot });
  const keys: Uint8Array[] = [];
  let cost = 0;
  let revisionsLeft = view.revision - revision;
  let changesLeft = 0;
  for await (const chunk of chunksOf(iterator, CHUNK.max, CHUNK.first)) {
    for (const entry of chunk) {
      const change = decodeRevisionLog(engine.location, entry.key, entry.value);
      const { key, head, previousMain, previousSub } = change;
      const changeCount = head?.changeCount ?? 0;
      if (head !== undefined) revisionsLeft -= 1;
      changesLeft += changeCount - 1;
      cost += changeCount + key.length * COST.perByte;
      const expected = cost + (cost / (change.main - revision)) * revisionsLeft;
      if (expected > budget) return { cost: expected };
      if (previousMain !== 0 && previousMain <= revision && isInRange(key, range)) {
        keys.push(historyKey(key, previousMain, previousSub));
      }
    }
  }
  // A log that has lost a record would hide a deleted key, which the scan still finds.
  return revisionsLeft === 0 && changesLeft === 0 ? { keys } : { cost: Infinity };
}

class HistoryScan {
  /** The cost so far, beyond that of looking up the visible versions. */
  waste = 0;
  /** The engine key up to which all visible versions were returned. */
  position: Uint8Array;
  readonly #read: PastRange;
  readonly #end: Uint8Array | undefined;
  #iterator: EngineIterator | undefined;
  #chunkSize: number = CHUNK.first;
  #lastKey: Uint8Array | undefined;
  /** The cost of the versions of `#lastKey` since the last seek. */
  #run = 0;
  #seeksLeft = 0;
  /** The key whose visible version the last seek must find, if it is known to have one. */
  #sought: Uint8Array | undefined;

  constructor(read: PastRange) {
    this.#read = read;
    ({ start: this.position, end: this.#end } = historyBounds(read.range));
  }

  /** Empty only at the end. */
  async next(): Promise<readonly HistoryRecord[]> {
    const { engine, view, revision } = this.#read;
    const { snapshot } = view;
    this.#iterator ??= engine.iterate({ start: this.position, end: this.#end }, { snapshot });
    const chunk = await this.#iterator.next(this.#chunkSize);
    const records: HistoryRecord[] = [];
    let keyCount = 0;
    let hasLongRun = false;
    for (const { key, value } of chunk) {
      const record = decodeHistory(engine.location, key, value);
      if (this.#lastKey && compareBytes(this.#lastKey, record.keyValue.key) !== 0) {
        this.#run = this.#seeksLeft = 0;
        keyCount += 1;
      }
      const isVisible = isVisibleAt(record, revision);
      const waste = isVisible ? 0 : 1 + value.length * COST.perByte;
      this.waste += isVisible ? -COST.lookup : waste;
      this.#run += waste;
      hasLongRun ||= this.#run >= COST.longRun;
      if (isVisible || key === chunk.at(-1)?.key) records.push(record);
      this.#lastKey = record.keyValue.key;
      this.position = key;
    }
    this.#checkSeek(records[0]);
    this.#chunkSize = Math.min(CHUNK.first + keyCount * COST.longRun, CHUNK.max);
    if (hasLongRun) this.#seeksLeft = SEEKS_PER_RUN;
    const last = records.at(-1);
    if (last !== undefined && this.#seeksLeft > 0) await this.#seekPast(last);
    return records;
  }

  async close(): Promise<void> {
    await this.#iterator?.close();
    this.#iterator = undefined;
  }

  /** A seek passes a record with a damaged key without verifying it (S7). */
  #checkSeek(found: HistoryRecord | undefined): void {
    const { engine, revision } = this.#read;
    if (this.#sought === undefined) return;
    if (!found || !isVisibleAt(found, revision) || !equalBytes(found.keyValue.key, this.#sought)) {
      throw corrupt(engine.location, 'a key version is missing from the history');
    }
    this.#sought = undefined;
  }

  /** Uses a new iterator: LevelDB's own seek would skip tombstones on this thread. */
  #seekPast({ keyValue: { key, createRevision, modRevision } }: HistoryRecord): Promise<void> {
    const { revision } = this.#read;
    assert(this.#sought === undefined, 'the last seek was checked');
    const isTooNew = modRevision > revision;
    if (isTooNew && createRevision <= revision) this.#sought = key;
    // Newer versions sort first, and none has revision 0 or the highest sub.
    this.position = historyKey(key, isTooNew ? revision : 0, 0xffff_ffff);
    this.waste += COST.seek;
    this.#seeksLeft -= 1;
    // A second record shows whether the next key has a run at all.
    this.#chunkSize = isTooNew ? 1 : 2;
    this.#lastKey = undefined;
    this.#run = 0;
    return this.close();
  }
}
