/** Describes the keys of a large lease as ranges, without reading their values. */
import { equalBytes, keyAfter } from '../../../base/encoding/bytes';
import type { EngineIterator } from '../../engine';
import { currentKey } from '../../mvcc';
import { iterateCurrent } from '../read/current-column';
import { attachedKeyChunks } from './attached-keys';
import type { FetchSource } from './fetch-read-set';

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

/** Walks the attachments beside the keyspace. A key between two attached ones ends a run. */
export async function leasedKeys(
  leaseId: string,
  { engine, sweeps, limits }: FetchSource,
  runsMax: number,
): Promise<LeasedKeys> {
  const neighbours = new KeyFollower((start) =>
    iterateCurrent(engine, sweeps, { start, end: undefined }, { keysOnly: true }),
  );
  const runs: Run[] = [];
  let [count, bytes] = [0, 0];
  const fits = (): boolean => runs.length <= runsMax && bytes <= limits.bytesMax;
  try {
    for await (const keys of attachedKeyChunks(engine, sweeps, leaseId)) {
      count += keys.length;
      for (const key of keys) {
        if (!fits()) break;
        const run = runs.at(-1);
        if (run !== undefined && (await neighbours.isNext(key))) {
          run.last = key;
          run.count += 1;
          continue;
        }
        runs.push({ start: key, last: key, count: 1 });
        bytes += 2 * key.length;
        await neighbours.moveAfter(key);
      }
    }
  } finally {
    await neighbours.close();
  }
  return { count, runs: fits() ? runs : undefined };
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
