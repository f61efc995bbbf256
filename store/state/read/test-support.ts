/** An engine for tests of what reads cost. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { EngineEntry, EngineIterator, KvEngine } from '../../engine';
import { ReadCounter } from '../test-support';

/** LevelDB ends a chunk with the entry that exceeds this size. */
const CHUNK_BYTES = 1024 * 1024;

/** Counts trips as LevelDB takes them. */
export class TripCounter extends ReadCounter {
  trips = 0;
  #turn: Promise<void> | undefined;

  override iterate(...given: Parameters<KvEngine['iterate']>): ReturnType<KvEngine['iterate']> {
    const iterator = super.iterate(...given);
    let isAtEnd = false;
    return {
      close: () => iterator.close(),
      next: async (count) => {
        if (!isAtEnd) await this.#trip();
        const result = await this.chunkOf(iterator, count);
        ({ isAtEnd } = result);
        return result.chunk;
      },
    };
  }

  override async getMany(
    ...[keys]: Parameters<KvEngine['getMany']>
  ): ReturnType<KvEngine['getMany']> {
    const values = super.getMany(keys);
    if (keys.length > 0) await this.#trip();
    return values;
  }

  protected async chunkOf(
    iterator: EngineIterator,
    count: number,
  ): Promise<{ chunk: readonly EngineEntry[]; isAtEnd: boolean }> {
    const chunk = await iterator.next(count);
    return { chunk, isAtEnd: chunk.length < count };
  }

  #trip(): Promise<void> {
    return (this.#turn ??= nextTurn().then(() => {
      this.#turn = undefined;
      this.trips += 1;
    }));
  }
}

/** Also counts the bytes of values, and cuts chunks short as LevelDB does. */
export class ByteCounter extends TripCounter {
  /** The bytes that were returned after each trip. */
  readonly bytesByTrip = new Map<number, number>();
  /** The part of those that `getSync` returned. */
  readonly syncBytesByTrip = new Map<number, number>();

  override getSync(...given: Parameters<KvEngine['getSync']>): ReturnType<KvEngine['getSync']> {
    const value = super.getSync(...given);
    for (const counts of [this.bytesByTrip, this.syncBytesByTrip]) this.#add(counts, value);
    return value;
  }

  override async getMany(
    ...given: Parameters<KvEngine['getMany']>
  ): ReturnType<KvEngine['getMany']> {
    const values = await super.getMany(...given);
    for (const value of values) this.#add(this.bytesByTrip, value);
    return values;
  }

  protected override async chunkOf(
    iterator: EngineIterator,
    count: number,
  ): Promise<{ chunk: readonly EngineEntry[]; isAtEnd: boolean }> {
    const chunk: EngineEntry[] = [];
    for (let bytes = 0; chunk.length < count && bytes <= CHUNK_BYTES;) {
      const [entry] = await iterator.next(1);
      if (entry === undefined) return { chunk, isAtEnd: true };
      chunk.push(entry);
      bytes += entry.value.length;
      this.#add(this.bytesByTrip, entry.value);
    }
    return { chunk, isAtEnd: false };
  }

  #add(counts: Map<number, number>, value: Uint8Array | undefined): void {
    counts.set(this.trips, (counts.get(this.trips) ?? 0) + (value?.length ?? 0));
  }
}
