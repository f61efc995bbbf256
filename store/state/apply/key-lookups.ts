/**
 * The engine lookups of an apply. They are synchronous, which is fastest while the tables are in
 * the page cache. Otherwise a batch would wait for the disk once for each key, with the event loop
 * blocked. So after a few slow lookups, the engine's threads read the next keys side by side. That
 * only fills caches: no result depends on it.
 */
import { inParallel } from '../../../base/async/in-parallel';
import { bytesId } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { CommandBody } from '../../command';
import type { KvEngine } from '../../engine';
import type { Operation } from '../../kv';
import { currentKey, type CurrentRecord, type SweepQueue } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import { readCurrent } from '../read/current-column';
import type { StateEntry } from './batch-result';

/** What decompressing, copying and verifying a large value adds, generously. */
const BYTES_PER_MS = 64 * 1024;
/** How many fast lookups outweigh a slow one. Many, because prefetched keys are fast too. */
const SLOW_WEIGHT = 16;
/** Prefetching starts at three slow lookups: one or two may have met a garbage collection. */
const COLDNESS_MIN = 3 * SLOW_WEIGHT;
const COLDNESS_MAX = 128 * SLOW_WEIGHT;
/** Parallel reads of a prefetch. Each is short, so with four threads a sync waits for only two. */
const READS_AT_ONCE = 8;
const STOPPED_CLOCK: Pick<Clock, 'monotonicMs'> = { monotonicMs: () => 0 };

/** Looks up current records, and notices when that waits for the disk. */
export class KeyLookups {
  readonly #engine: KvEngine;
  readonly #sweeps: () => SweepQueue;
  readonly #limits: StoreTuning['prefetch'];
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Rises with slow lookups, and falls with fast ones. */
  #coldness = 0;
  #prefetchedIndex = 0;

  constructor(
    engine: KvEngine,
    sweeps: () => SweepQueue,
    limits: StoreTuning['prefetch'],
    clock = STOPPED_CLOCK,
  ) {
    this.#limits = limits;
    this.#engine = engine;
    this.#sweeps = sweeps;
    this.#clock = clock;
  }

  read(key: Uint8Array): CurrentRecord | undefined {
    const startMs = this.#clock.monotonicMs();
    const record = readCurrent(this.#engine, this.#sweeps(), key);
    const limitMs = this.#limits.slowMs + (record?.engineValue.length ?? 0) / BYTES_PER_MS;
    const change = this.#clock.monotonicMs() - startMs >= limitMs ? SLOW_WEIGHT : -1;
    this.#coldness = Math.min(COLDNESS_MAX, Math.max(0, this.#coldness + change));
    return record;
  }

  /** Counts a key that needed no lookup, or a store with few busy keys would prefetch forever. */
  skip(): void {
    if (this.#coldness > 0) this.#coldness -= 1;
  }

  /** Whether to call {@link prefetch} before this entry is evaluated. */
  needsPrefetch({ index }: StateEntry): boolean {
    return this.#isCold && index > this.#prefetchedIndex;
  }

  /** Reads the keys of leading entries. */
  async prefetch(entries: readonly StateEntry[]): Promise<void> {
    const keys = new Map<string, Uint8Array>();
    for (const { index, command } of entries) {
      if (keys.size >= this.#limits.keys) break;
      for (const key of command ? singleKeysOf(command) : []) keys.set(bytesId(key), key);
      this.#prefetchedIndex = index;
    }
    await this.#prefetch(keys.values());
  }

  /** Looks up keys in order, until `take` returns false. Resolves with whether it took all. */
  async readEach(
    keys: readonly Uint8Array[],
    take: (record: CurrentRecord | undefined) => boolean,
  ): Promise<boolean> {
    let prefetched = 0;
    for (const [i, key] of keys.entries()) {
      if (this.#isCold && i >= prefetched) {
        prefetched = i + this.#limits.keys;
        await this.#prefetch(keys.slice(i, prefetched));
      }
      if (!take(this.read(key))) return false;
    }
    return true;
  }

  get #isCold(): boolean {
    return this.#coldness >= COLDNESS_MIN || this.#engine.isVerifying === true;
  }

  /** A read that fails is left for the lookup to report. */
  async #prefetch(keys: Iterable<Uint8Array>): Promise<void> {
    mark('keys prefetched');
    let bytes = 0;
    await inParallel(keys, READS_AT_ONCE, async (key) => {
      if (bytes >= this.#limits.bytes) return;
      const engineKey = this.#sweeps().shadowKeyOf(key) ?? currentKey(key);
      const [value] = await this.#engine.getMany([engineKey]).catch(() => []);
      bytes += value?.length ?? 0;
    });
  }
}

/** The single keys that a command names. Ranges are read on the engine's threads anyway. */
function singleKeysOf(step: CommandBody | Operation): readonly Uint8Array[] {
  if (step.kind === 'put') return [step.key];
  if (step.kind !== 'txn') return 'range' in step && 'key' in step.range ? [step.range.key] : [];
  const { compare, success, failure } = step.txn;
  const compared = compare.flatMap(({ range }) => ('key' in range ? [range.key] : []));
  return [...compared, ...[...success, ...failure].flatMap(singleKeysOf)];
}
