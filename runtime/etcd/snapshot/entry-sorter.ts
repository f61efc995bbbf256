/**
 * Sorts more entries than fit in memory: sorted runs go to a temporary file, and are merged.
 *
 *   run     the heads of its entries · their values
 *   head    u8 keyLength · u32 valueLength · key
 */
import { setImmediate } from 'node:timers/promises';
import { Heap } from '../../../base/bundled/heap-js';
import type { BboltEntry } from './bbolt-format';
import type { Purpose } from './bbolt-writer';
import { PartReader } from './part-reader';
import { ScratchFile, type ScratchDisk } from './scratch-file';

const EMPTY = Buffer.alloc(0);
const HEAD_BYTES = 5;
const HEAD_BYTES_MAX = HEAD_BYTES + 255;
/** The size limit of a sorted run. It exceeds the largest entry. */
const RUN_BYTES = 16 * 1024 * 1024;
/** Sorting a run blocks the event loop. */
const RUN_ENTRIES = 50_000;
/** The runs share `all`, and read as much again ahead. Each read costs two thread switches. */
const READ_BYTES = {
  min: 64 * 1024,
  max: 1024 * 1024,
  all: 16 * 1024 * 1024,
  heads: 16 * 1024,
} as const;
/** What is merged in one turn of the event loop. */
const BATCH = { bytes: 256 * 1024, entries: 1_000 } as const;

interface Ordered {
  /** The key in Latin-1, which compares faster than bytes. */
  readonly order: string;
}

interface SortedRun {
  readonly bytes: Buffer;
  /** Where the values begin. */
  readonly middle: number;
}

const byOrder = (a: Ordered, b: Ordered): number => (a.order < b.order ? -1 : 1);

/** Takes entries with distinct, short keys. A single run needs no disk. */
export class EntrySorter {
  readonly #file: ScratchFile;
  readonly #signal: AbortSignal | undefined;
  readonly #unsorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #sorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #pending: (Ordered & { readonly start: number; readonly end: number })[] = [];
  readonly #runs: { readonly start: number; readonly middle: number; readonly end: number }[] = [];
  /** The write of the last run, from `#sorted`. The next run is collected meanwhile. */
  #writing: Promise<void> | undefined;
  /** The pending entries in order, until the next is added. */
  #lastRun: SortedRun | undefined;

  constructor(disk: ScratchDisk, signal?: AbortSignal) {
    this.#file = new ScratchFile(disk);
    this.#signal = signal;
  }

  /** Copies the entry. One call at a time. */
  async add(key: Buffer, value: Uint8Array): Promise<void> {
    const length = HEAD_BYTES + key.length + value.length;
    let start = this.#pending.at(-1)?.end ?? 0;
    if (start + length > RUN_BYTES || this.#pending.length === RUN_ENTRIES) {
      await this.#spill();
      start = 0;
    }
    this.#unsorted.writeUInt8(key.length, start);
    this.#unsorted.writeUInt32LE(value.length, start + 1);
    this.#unsorted.set(key, start + HEAD_BYTES);
    this.#unsorted.set(value, start + HEAD_BYTES + key.length);
    this.#lastRun = undefined;
    this.#pending.push({ order: key.toString('latin1'), start, end: start + length });
  }

  /** All entries in key order. May be called again. To `measure`, it reads no value. */
  async *batches(purpose: Purpose): AsyncGenerator<readonly BboltEntry[]> {
    const isRead = purpose === 'write';
    const share = Math.floor(READ_BYTES.all / this.#runs.length);
    const readBytes = Math.min(Math.max(share, READ_BYTES.min), READ_BYTES.max);
    // A turn completes one read, so larger batches would catch up with the reads ahead.
    const batchBytes = isRead ? Math.min(BATCH.bytes, readBytes) : Infinity;
    const heap = await this.#openRuns(readBytes);
    const allocate = slabsOf(BATCH.bytes);
    const batch: BboltEntry[] = [];
    let bytes = 0;
    for (let reader = heap.peek(); reader !== undefined; reader = heap.peek()) {
      const { heads, values, key, valueBytes } = reader;
      // Not earlier, or the merge could hold a large value of every run.
      if (isRead && values.lacks(valueBytes)) await values.fill(valueBytes);
      const value = isRead
        ? values.take(allocate(valueBytes))
        : this.#unsorted.subarray(0, valueBytes);
      batch.push({ key, value });
      if (heads.lacks(HEAD_BYTES_MAX)) await heads.fill(HEAD_BYTES_MAX);
      if (reader.advance()) heap.replace(reader);
      else heap.pop();
      bytes += key.length + valueBytes;
      if (bytes < batchBytes && batch.length < BATCH.entries) continue;
      yield batch.splice(0);
      bytes = 0;
      await setImmediate();
      this.#signal?.throwIfAborted();
    }
    yield batch;
  }

  /** Frees the temporary file. Idempotent. */
  close(): Promise<void> {
    return this.#file.close();
  }

  async #openRuns(readBytes: number): Promise<Heap<RunReader>> {
    await this.#writing;
    const heap = new Heap<RunReader>(byOrder);
    const ofHeads = { file: this.#file, readBytes: READ_BYTES.heads, spares: [] };
    const ofValues = { file: this.#file, readBytes, spares: [] };
    for (const { start, middle, end } of this.#runs) {
      const heads = new PartReader({ ...ofHeads, start, end: middle });
      await heads.fill(HEAD_BYTES_MAX);
      heap.push(new RunReader(heads, new PartReader({ ...ofValues, start: middle, end })));
    }
    const { bytes: last, middle } = (this.#lastRun ??= this.#sortPending());
    if (last.length > 0) {
      const heads = new PartReader(last.subarray(0, middle));
      heap.push(new RunReader(heads, new PartReader(last.subarray(middle))));
    }
    return heap;
  }

  #sortPending(): SortedRun {
    const middle = this.#pending.reduce((sum, { order }) => sum + HEAD_BYTES + order.length, 0);
    let headAt = 0;
    let valueAt = middle;
    for (const { order, start, end } of this.#pending.toSorted(byOrder)) {
      const keyEnd = start + HEAD_BYTES + order.length;
      headAt += this.#unsorted.copy(this.#sorted, headAt, start, keyEnd);
      valueAt += this.#unsorted.copy(this.#sorted, valueAt, keyEnd, end);
    }
    return { bytes: this.#sorted.subarray(0, valueAt), middle };
  }

  async #spill(): Promise<void> {
    await this.#writing;
    const { bytes: run, middle } = this.#sortPending();
    const start = this.#runs.at(-1)?.end ?? 0;
    this.#writing = this.#file.write(start, run);
    this.#runs.push({ start, middle: start + middle, end: start + run.length });
    this.#pending.length = 0;
  }
}

/** Allocates uninitialized buffers, many from one block of memory. */
function slabsOf(slabBytes: number): (length: number) => Buffer {
  let slab = EMPTY;
  let used = 0;
  return (length) => {
    if (used + length > slab.length) {
      slab = Buffer.allocUnsafeSlow(Math.max(length, slabBytes));
      used = 0;
    }
    return slab.subarray(used, (used += length));
  };
}

/** A position in a run: the key and the value's length of its next entry. */
class RunReader implements Ordered {
  readonly heads: PartReader;
  readonly values: PartReader;
  order = '';
  key: Buffer = EMPTY;
  valueBytes = 0;
  readonly #lengths = Buffer.alloc(HEAD_BYTES);

  /** The first head must be in memory. */
  constructor(heads: PartReader, values: PartReader) {
    this.heads = heads;
    this.values = values;
    this.advance();
  }

  /** Takes the next head, which must be in memory. False at the end. */
  advance(): boolean {
    if (this.heads.loadedBytes === 0) return false;
    const lengths = this.heads.take(this.#lengths);
    this.key = this.heads.take(Buffer.allocUnsafe(lengths.readUInt8()));
    this.order = this.key.toString('latin1');
    this.valueBytes = lengths.readUInt32LE(1);
    return true;
  }
}
