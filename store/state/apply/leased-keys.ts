/** Describes the keys of a large lease as ranges, without reading their values. */
import { equalBytes, keyAfter } from '../../../base/encoding/bytes';
import type { EngineIterator } from '../../engine';
import { currentKey } from '../../mvcc';
import { iterateCurrent } from '../read/current-column';
import { attachedKeyChunks } from './attached-keys';
import type { StoredState } from './command-source';

/** The keys of a lease: as runs of neighbours in the keyspace, unless those are too many. */
export interface LeasedKeys {
  readonly count: number;
  readonly runs: readonly Run[] | undefined;
}

/** `count` keys from `start` through `last`, with no other key between them. */
interface Run {
  readonly start: Uint8Array;
  last: Uint8Array;
  count: number;
}

/** Finds the runs of a lease, unless there are more than `runsMax`. */
export async function leasedKeys(
  leaseId: string,
  source: StoredState,
  runsMax: number,
): Promise<LeasedKeys> {
  let all: Run | undefined;
  for await (const keys of attachedKeyChunks(source.engine, source.sweeps, leaseId)) {
    for (const key of keys) {
      all ??= { start: key, last: key, count: 0 };
      all.last = key;
      all.count += 1;
    }
  }
  if (all === undefined) return { count: 0, runs: [] };
  // The count index recognizes a single run without touching the tables that hold its values.
  const { count } = await source.ranges.count({ start: all.start, end: keyAfter(all.last) });
  const runs = count === all.count ? [all] : await runsOf(leaseId, source, runsMax);
  return { count: all.count, runs };
}

/** Walks the attachments beside the keyspace. A key between two attached ones ends a run. */
async function runsOf(
  leaseId: string,
  { engine, sweeps, tuning }: StoredState,
  runsMax: number,
): Promise<readonly Run[] | undefined> {
  const neighbours = new KeyFollower((start) =>
    iterateCurrent(engine, sweeps, { start, end: undefined }, { keysOnly: true }),
  );
  const runs: Run[] = [];
  let bytes = 0;
  try {
    for await (const keys of attachedKeyChunks(engine, sweeps, leaseId)) {
      for (const key of keys) {
        const run = runs.at(-1);
        if (run !== undefined && (await neighbours.isNext(key))) {
          run.last = key;
          run.count += 1;
          continue;
        }
        runs.push({ start: key, last: key, count: 1 });
        bytes += 2 * key.length;
        if (runs.length > runsMax || bytes > tuning.batchLimits.bytesMax) return undefined;
        await neighbours.moveAfter(key);
      }
    }
  } finally {
    await neighbours.close();
  }
  return runs;
}

/** Reads the keys after a position, in growing chunks, since most runs are short. */
class KeyFollower {
  readonly #open: (start: Uint8Array) => EngineIterator;
  #iterator: EngineIterator | undefined;
  /** Engine keys, the next one last. */
  #ahead: Uint8Array[] = [];
  #chunkSize = 1;

  constructor(open: (start: Uint8Array) => EngineIterator) {
    this.#open = open;
  }

  async moveAfter(key: Uint8Array): Promise<void> {
    await this.close();
    this.#iterator = this.#open(keyAfter(key));
    this.#ahead = [];
    this.#chunkSize = 1;
  }

  /** Consumes the next key. */
  async isNext(key: Uint8Array): Promise<boolean> {
    if (this.#ahead.length === 0) {
      const chunk = (await this.#iterator?.next(this.#chunkSize)) ?? [];
      this.#ahead = chunk.map((entry) => entry.key).reverse();
      this.#chunkSize = Math.min(4 * this.#chunkSize, 1_000);
    }
    const next = this.#ahead.pop();
    return next !== undefined && equalBytes(next, currentKey(key));
  }

  async close(): Promise<void> {
    await this.#iterator?.close();
  }
}
