/** An engine for tests of what reads cost. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { EngineEntry, EngineIterator, EngineSnapshot, KvEngine } from '../../engine';
import { ReadCounter } from '../test-support';

/** LevelDB ends a chunk with the entry that exceeds this size. */
const CHUNK_BYTES = 1024 * 1024;

/** Counts trips as LevelDB takes them. An iterator-backed snapshot serves one key at a time. */
export class TripCounter extends ReadCounter {
  trips = 0;
  openSnapshots = 0;
  /** The entries that were returned without their values. */
  bareKeys = 0;
  /** The trip in which a flush makes all open snapshots iterator-backed. */
  flushTrip = Infinity;
  #flushes = 0;
  #turn: Promise<void> | undefined;
  #serial: Promise<void> = Promise.resolve();

  override snapshot(): EngineSnapshot {
    const snapshot = super.snapshot();
    const close = snapshot.close.bind(snapshot);
    const flushes = this.#flushes;
    this.openSnapshots += 1;
    return Object.defineProperties(snapshot, {
      isIteratorBacked: { get: () => this.#flushes > flushes },
      close: {
        value: () => {
          this.openSnapshots -= 1;
          close();
        },
      },
    });
  }

  override iterate(...given: Parameters<KvEngine['iterate']>): ReturnType<KvEngine['iterate']> {
    const iterator = super.iterate(...given);
    const isSerial = given[1]?.snapshot?.isIteratorBacked === true;
    let isAtEnd = false;
    return {
      close: () => iterator.close(),
      next: async (count) => {
        if (!isAtEnd) await (isSerial ? this.#tripAlone() : this.#trip());
        const result = await this.chunkOf(iterator, count);
        ({ isAtEnd } = result);
        if (given[1]?.keysOnly) this.bareKeys += result.chunk.length;
        return result.chunk;
      },
    };
  }

  override async getMany(
    ...[keys, options]: Parameters<KvEngine['getMany']>
  ): ReturnType<KvEngine['getMany']> {
    const values = super.getMany(keys, options);
    if (options?.snapshot?.isIteratorBacked) await Promise.all(keys.map(() => this.#tripAlone()));
    else if (keys.length > 0) await this.#trip();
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
      if (++this.trips === this.flushTrip) this.#flushes += 1;
    }));
  }

  #tripAlone(): Promise<void> {
    return (this.#serial = this.#serial.then(() => this.#trip()));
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
