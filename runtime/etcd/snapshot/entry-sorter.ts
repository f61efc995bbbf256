/**
 * Sorts more entries than fit in memory: sorted runs go to a temporary file, and are merged.
 *
 *   run     the heads of its entries · their values
 *   head    u8 keyLength · u32 valueLength · key
 */
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { Heap } from '../../../base/bundled/heap-js';
import { CommandError } from '../../../base/failure';
import type { Disk, DiskFile } from '../../../base/ports/disk';
import type { BboltEntry } from './bbolt-format';
import type { Purpose } from './bbolt-writer';

/** Where the temporary file goes. */
export type ScratchDisk = Pick<Disk, 'open' | 'remove' | 'freeBytes'>;

/** The disk is too full for the temporary file, or cannot be written. */
export class NoScratchSpace extends CommandError {}

const EMPTY = Buffer.alloc(0);
const HEAD_BYTES = 5;
const HEAD_BYTES_MAX = HEAD_BYTES + 255;
/** The size limit of a sorted run. It exceeds the largest entry. */
const RUN_BYTES = 16 * 1024 * 1024;
/** Sorting a run blocks the event loop. */
const RUN_ENTRIES = 50_000;
/** The runs share `all`. Each read costs two thread switches, so small ones are slow. */
const READ_BYTES = {
  min: 64 * 1024,
  max: 1024 * 1024,
  all: 16 * 1024 * 1024,
  heads: 16 * 1024,
} as const;
const TURN_BYTES = 256 * 1024;
/** A member's log must not run out of space because of a backup. */
const RESERVE_BYTES = 512 * 1024 * 1024;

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
  readonly #disk: ScratchDisk;
  readonly #signal: AbortSignal | undefined;
  readonly #unsorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #sorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #pending: (Ordered & { readonly start: number; readonly end: number })[] = [];
  readonly #runs: { readonly start: number; readonly middle: number; readonly end: number }[] = [];
  #file: DiskFile | undefined;
  /** The pending entries in order, until the next is added. */
  #lastRun: SortedRun | undefined;

  constructor(disk: ScratchDisk, signal?: AbortSignal) {
    this.#disk = disk;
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
  async *entries(purpose: Purpose): AsyncGenerator<BboltEntry> {
    const heap = new Heap<RunReader>(byOrder);
    const share = Math.floor(READ_BYTES.all / this.#runs.length);
    const readBytes = Math.min(Math.max(share, READ_BYTES.min), READ_BYTES.max);
    for (const { start, middle, end } of this.#runs) {
      const heads = new PartReader(EMPTY, this.#file, start, middle, READ_BYTES.heads);
      await heads.fill(HEAD_BYTES_MAX);
      heap.push(new RunReader(heads, new PartReader(EMPTY, this.#file, middle, end, readBytes)));
    }
    const { bytes: last, middle } = (this.#lastRun ??= this.#sortPending());
    if (last.length > 0) {
      const heads = new PartReader(last.subarray(0, middle));
      heap.push(new RunReader(heads, new PartReader(last.subarray(middle))));
    }
    let bytes = 0;
    // Only the heap refers to a reader, so that a finished one frees its last value.
    for (let reader = heap.pop(); reader !== undefined; reader = heap.pop()) {
      const { heads, values, key, valueBytes } = reader;
      const isRead = purpose === 'write';
      // Not earlier, or the merge could hold a large value of every run.
      if (isRead && values.lacks(valueBytes)) await values.fill(valueBytes);
      const value = isRead ? values.take(valueBytes) : this.#unsorted.subarray(0, valueBytes);
      yield { key, value };
      if (heads.lacks(HEAD_BYTES_MAX)) await heads.fill(HEAD_BYTES_MAX);
      if (reader.advance()) heap.push(reader);
      bytes += key.length + valueBytes;
      if (bytes < TURN_BYTES) continue;
      bytes = 0;
      await setImmediate();
      this.#signal?.throwIfAborted();
    }
  }

  /** Frees the temporary file. Idempotent. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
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
    const { bytes: run, middle } = this.#sortPending();
    const start = this.#runs.at(-1)?.end ?? 0;
    const end = start + run.length;
    await this.#write(start, run).catch((error: unknown) => {
      const reason = (error as Error).message;
      throw new NoScratchSpace(`Cannot write a temporary file for etcd's format: ${reason}.`);
    });
    this.#runs.push({ start, middle: start + middle, end });
    this.#pending.length = 0;
  }

  async #write(start: number, run: Buffer): Promise<void> {
    const size = start + run.length;
    // The finished backup often goes to the same disk.
    if ((await this.#disk.freeBytes('')) < size + Math.min(RESERVE_BYTES, 8 * size)) {
      throw new Error("it needs free space of twice the snapshot's size, plus up to 512 MiB");
    }
    if (this.#file === undefined) {
      const name = `.sorting-${randomUUID()}`;
      this.#file = await this.#disk.open(name, { create: true });
      // Without a name, the data cannot outlive a killed process.
      await this.#disk.remove(name);
    }
    await this.#file.writeAt(start, run);
  }
}

/** A position in a run: the key and the value's length of its next entry. */
class RunReader implements Ordered {
  readonly heads: PartReader;
  readonly values: PartReader;
  order = '';
  key: Buffer = EMPTY;
  valueBytes = 0;

  /** The first head must be in memory. */
  constructor(heads: PartReader, values: PartReader) {
    this.heads = heads;
    this.values = values;
    this.advance();
  }

  /** Takes the next head, which must be in memory. False at the end. */
  advance(): boolean {
    const lengths = this.heads.take(HEAD_BYTES);
    if (lengths.length === 0) return false;
    this.key = this.heads.take(lengths.readUInt8());
    this.order = this.key.toString('latin1');
    this.valueBytes = lengths.readUInt32LE(1);
    return true;
  }
}

/** Reads the heads or the values of a run. */
class PartReader {
  readonly #file: DiskFile | undefined;
  readonly #end: number;
  readonly #readBytes: number;
  #position: number;
  #block: Buffer;
  #taken = 0;

  /** The part is `block`, followed by a range of `file`. */
  constructor(block: Buffer, file?: DiskFile, start = 0, end = 0, readBytes = 0) {
    this.#block = block;
    this.#file = file;
    this.#position = start;
    this.#end = end;
    this.#readBytes = readBytes;
  }

  /** Whether some of the next `length` bytes are still in the file. */
  lacks(length: number): boolean {
    return this.#taken + length > this.#block.length && this.#position < this.#end;
  }

  /** Loads at least the next `length` bytes, or all that are left. */
  async fill(length: number): Promise<void> {
    if (this.#file === undefined) return;
    const start = this.#position - (this.#block.length - this.#taken);
    this.#position = Math.min(start + Math.max(length, this.#readBytes), this.#end);
    const bytes = await this.#file.readAt(start, this.#position - start);
    this.#block = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#taken = 0;
  }

  take(length: number): Buffer {
    return this.#block.subarray(this.#taken, (this.#taken += length));
  }
}
