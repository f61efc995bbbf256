/**
 * Gets, lists and counts at the latest or an older revision. Each reads one consistent view,
 * concurrently with writes.
 */
import { keyAfter } from '../../../base/encoding/bytes';
import { allowsSync, type KvEngine } from '../../engine';
import type {
  CountResult,
  GetResult,
  KeyRange,
  KeyValue,
  ListResult,
  Revision,
  Selection,
} from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  checkReadRevision,
  decodeHistory,
  historyBounds,
  META_KEYS,
  pairPicker,
  type WantedPairs,
} from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { fetchCurrent, readCurrent } from './current-column';
import type { Walk } from './current-stream';
import type { KeyCounter } from './key-counter';
import type { ChangeIndex } from './past/change-index';
import { versionsFrom } from './past/past-range';
import { canReverse, walkRange } from './range-walk';
import type { ReadView, ViewSource } from './read-view';
import type { Traced } from '../../load/request-trace';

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
  readonly engine: KvEngine;
  readonly views: ViewSource;
  readonly counter: KeyCounter;
  readonly changes: ChangeIndex;
  readonly tuning: StoreTuning;
}

const LATEST = 0 as Revision;

/** Reads from point-in-time views of the state. */
export class RangeReader {
  /** How much a caller handles between two calls of {@link pause}. */
  readonly turnBytes: number;
  readonly #engine: KvEngine;
  readonly #views: ViewSource;
  readonly #counter: KeyCounter;
  readonly #changes: ChangeIndex;
  #lastLargeRead: Promise<unknown> = Promise.resolve();

  constructor({ engine, views, counter, changes, tuning }: RangeReaderOptions) {
    this.turnBytes = tuning.turnBytes;
    this.#engine = engine;
    this.#views = views;
    this.#counter = counter;
    this.#changes = changes;
  }

  /** Runs reads with very large results one at a time, which bounds their memory. */
  alone<T>(read: () => Promise<T>): Promise<T> {
    const result = this.#lastLargeRead.then(read);
    this.#lastLargeRead = result.then(ignore, ignore);
    return result;
  }

  /** Gives the event loop a turn, by a trip to the engine's threads. */
  async pause(): Promise<void> {
    await this.#views.use(() => this.#engine.getMany([META_KEYS.schema]));
  }

  /** One key. */
  async get(key: Uint8Array, revision = LATEST): Promise<GetResult> {
    const view = this.#views.acquire();
    try {
      check(revision, view);
      const sweeps = view.sweeps.asOf(revision);
      const record = allowsSync(this.#engine, view.snapshot)
        ? readCurrent(this.#engine, sweeps, key, view.snapshot)
        : await fetchCurrent(this.#engine, sweeps, key, view.snapshot);
      const current = record?.keyValue;
      const isLatest = revision === 0 || revision === view.revision;
      if (isLatest || (current !== undefined && current.modRevision <= revision)) {
        return { revision: view.revision, keyValue: current };
      }
      return { revision: view.revision, keyValue: await this.#past(key, revision, view) };
    } finally {
      view.release();
    }
  }

  /** Pairs of a range. */
  async list(range: KeyRange, read: RangeRead = {}): Promise<ListResult> {
    const { revision = LATEST, limit = 0, withCount = false } = read;
    const view = this.#views.acquire();
    try {
      check(revision, view);
      const plan = withCount ? this.#counter.plan(range, revision) : undefined;
      const walk = this.#walkOf(view, range, revision);
      // A walk from the end needs no sorting, and so can stop at the limit.
      const reverse = isReversal(read.selection) && canReverse(walk);
      const wanted: WantedPairs = reverse
        ? {
            limit,
            keysOnly: read.keysOnly === true,
            bytesMax: read.bytesMax ?? STORE_LIMITS.listBytesMax,
          }
        : read;
      const { selection } = wanted;
      // Fetch no more than the limit needs, where that is known.
      const chunkSize = limit > 0 && selection === undefined ? limit + 1 : undefined;
      const takesAll = selection === undefined && read.keysOnly !== true;
      const expectedBytes = takesAll ? read.bytesMax : undefined;
      const picker = pairPicker({ bytesMax: STORE_LIMITS.listBytesMax, ...wanted });
      let count = 0;
      const isWhole = await walkRange(
        { ...walk, chunkSize, expectedBytes, reverse },
        (keyValue) => {
          count += 1;
          return picker.take(keyValue);
        },
      );
      if (read.trace !== undefined) read.trace.keysScanned += count;
      if (plan !== undefined && !isWhole) count = await this.#counter.count(walk, plan);
      const counted = plan === undefined ? undefined : count;
      return { revision: view.revision, ...picker.finish(), count: counted };
    } finally {
      view.release();
    }
  }

  /** Passes each pair of a range to `take`, and holds none. False if `take` stopped the walk. */
  async walk(
    range: KeyRange,
    revision: Revision,
    take: (keyValue: KeyValue) => boolean,
  ): Promise<boolean> {
    const view = this.#views.acquire();
    try {
      check(revision, view);
      return await walkRange(this.#walkOf(view, range, revision), take);
    } finally {
      view.release();
    }
  }

  /** The number of keys of a range. */
  async count(range: KeyRange, revision = LATEST): Promise<CountResult> {
    const view = this.#views.acquire();
    try {
      check(revision, view);
      const plan = this.#counter.plan(range, revision);
      const count = await this.#counter.count(this.#walkOf(view, range, revision), plan);
      return { revision: view.revision, count };
    } finally {
      view.release();
    }
  }

  #walkOf(view: ReadView, range: KeyRange, revision: Revision): Walk {
    return {
      engine: this.#engine,
      view,
      range,
      revision,
      known: this.#counter.knownKeys(range),
      keySet: this.#counter.keySet,
      changes: this.#changes,
      newerView: () => this.#fastView(revision),
    };
  }

  #fastView(revision: Revision): ReadView | undefined {
    const view = this.#views.acquire();
    const isReadable = checkReadRevision(revision, view) === undefined;
    if (isReadable && !view.snapshot.isIteratorBacked) return view;
    view.release();
    return undefined;
  }

  /** The key's newest version of at most `revision`, if it was still there at `revision`. */
  async #past(key: Uint8Array, revision: Revision, view: ReadView): Promise<KeyValue | undefined> {
    const start = versionsFrom(key, revision);
    const { end } = historyBounds({ start: key, end: keyAfter(key) });
    const { snapshot } = view;
    const iterator = this.#engine.iterate({ start, end }, { snapshot });
    try {
      const [entry] = await iterator.next(1);
      if (entry === undefined) return undefined;
      const record = decodeHistory(this.#engine.location, entry.key, entry.value);
      return record.supersededMain > revision ? record.keyValue : undefined;
    } finally {
      await iterator.close();
    }
  }
}

/** Whether a selection only turns the key order round. */
function isReversal({ sortBy = 'key', order, ...bounds }: Selection = {}): boolean {
  return sortBy === 'key' && order === 'descending' && Object.values(bounds).every((at) => !at);
}

function ignore(): undefined {
  return undefined;
}

function check(revision: Revision, view: ReadView): void {
  const failure = checkReadRevision(revision, view);
  if (failure !== undefined) throw failure;
}
