/**
 * Gets, lists and counts at the latest or an older revision. Each reads one consistent view,
 * concurrently with writes.
 */
import { runSteps } from '../../../base/async/steps';
import type { CountResult, GetResult, KeyRange, KeyValue, ListResult } from '../../kv';
import type { Revision, Selection } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import type { Traced } from '../../load/request-trace';
import { candidatesOf, checkReadRevision, pairPicker, picksByValue } from '../../mvcc';
import type { Candidates, IndexReader, WantedPairs } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { walkRange, walkRecords, type Take, type WalkSource } from './range-walk';
import type { ReadView, ViewSource } from './read-view';
import type { RecordReader } from './record-reader';

export interface RangeRead extends WantedPairs, Traced {
  /**
   * 0 for the latest. Fails with `STORE_COMPACTED` below the compact revision, and with
   * `STORE_FUTURE_REVISION` above the current one.
   */
  readonly revision?: Revision;
  readonly withCount?: boolean;
}

/** The parts of a state that it reads. */
export interface RangeReaderOptions {
  readonly views: ViewSource;
  readonly index: IndexReader;
  readonly records: RecordReader;
  readonly tuning: StoreTuning;
}

const LATEST = 0 as Revision;

/** Reads from point-in-time views of the state. */
export class RangeReader {
  /** How much a caller handles between two calls of {@link pause}. */
  readonly turnBytes: number;
  readonly #views: ViewSource;
  readonly #source: WalkSource;
  #lastLargeRead: Promise<unknown> = Promise.resolve();

  constructor({ views, index, records, tuning }: RangeReaderOptions) {
    this.turnBytes = tuning.turnBytes;
    this.#views = views;
    this.#source = { index, records, tuning };
  }

  /** Runs reads with very large results one at a time, which bounds their memory. */
  alone<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#lastLargeRead.then(read);
    this.#lastLargeRead = result.then(ignore, ignore);
    return result;
  }

  /** Gives the event loop a turn, by a trip to the engine's threads. */
  async pause(): Promise<void> {
    await this.#views.use(() => this.#source.records.pause());
  }

  /** One key. With `keysOnly`, the value may be left out. */
  async get(key: Uint8Array, revision = LATEST, keysOnly = false): Promise<GetResult> {
    const { index, records } = this.#source;
    const view = this.#views.acquire();
    try {
      const version = index.find(key, revisionIn(view, revision));
      const known = keysOnly ? version?.pair : undefined;
      const read = known ?? (version && runSteps(records.one(version)));
      return { revision: view.revision, keyValue: read instanceof Promise ? await read : read };
    } finally {
      view.release();
    }
  }

  /** Pairs of a range. */
  list(range: KeyRange, read: RangeRead = {}): Promise<ListResult> {
    return this.#views.use(async (view) => {
      const { limit = 0, keysOnly = false, bytesMax = STORE_LIMITS.listBytesMax } = read;
      const revision = revisionIn(view, read.revision ?? LATEST);
      // A walk from the end needs no sorting, and so can stop at the limit.
      const reverse = isReversal(read.selection);
      const wanted: WantedPairs = reverse ? { limit, keysOnly, bytesMax } : { ...read, bytesMax };
      const picker = pairPicker(wanted);
      const takesFirst = wanted.selection === undefined;
      const walk = {
        range,
        revision,
        reverse,
        candidates: candidatesOf(wanted),
        keysOnly: !picksByValue(wanted),
        expectedPairs: takesFirst && limit > 0 ? limit + 1 : undefined,
        expectedBytes: takesFirst && !keysOnly ? bytesMax : undefined,
      };
      let count = 0;
      const isWhole = await (walk.keysOnly
        ? walkRange(this.#source, walk, (pair) => ++count > 0 && picker.take(pair))
        : walkRecords(this.#source, walk, (record) => ++count > 0 && picker.takeRecord(record)));
      if (read.trace !== undefined) read.trace.keysScanned += count;
      const sawAll = isWhole && walk.candidates === undefined;
      if (read.withCount === true && !sawAll) count = this.#source.index.count(range, revision);
      const picked = picker.finish();
      const lacksValues = walk.keysOnly && !keysOnly;
      const keyValues = lacksValues
        ? await this.#withValues(picked.keyValues, revision)
        : picked.keyValues;
      const counted = read.withCount === true ? count : undefined;
      return { revision: view.revision, ...picked, keyValues, count: counted };
    });
  }

  /** Passes each pair of a range to `take`, and holds none. False if `take` stopped the walk. */
  walk(
    range: KeyRange,
    revision: Revision,
    take: Take,
    keysOnly = false,
    candidates?: Candidates,
  ): Promise<boolean> {
    return this.#views.use((view) =>
      walkRange(
        this.#source,
        { range, revision: revisionIn(view, revision), keysOnly, candidates },
        take,
      ),
    );
  }

  /** The number of keys of a range. */
  count(range: KeyRange, revision = LATEST): Promise<CountResult> {
    return this.#views.use((view) => {
      const count = this.#source.index.count(range, revisionIn(view, revision));
      return Promise.resolve({ revision: view.revision, count });
    });
  }

  #withValues(pairs: readonly KeyValue[], revision: Revision): Promise<readonly KeyValue[]> {
    const { index, records } = this.#source;
    return records.read(pairs.flatMap(({ key }) => index.find(key, revision) ?? []));
  }
}

/** Whether a selection only turns the key order round. */
function isReversal({ sortBy = 'key', order, ...bounds }: Selection = {}): boolean {
  return sortBy === 'key' && order === 'descending' && Object.values(bounds).every((at) => !at);
}

function ignore(): undefined {
  return undefined;
}

/** The revision to read at. Throws if the view lacks it. */
function revisionIn(view: ReadView, revision: Revision): Revision {
  const failure = checkReadRevision(revision, view);
  if (failure !== undefined) throw failure;
  return revision === LATEST ? view.revision : revision;
}
