/**
 * Sorts more entries than fit in memory: sorted runs go to a temporary file, and are merged.
 *
 *   entry   u8 keyLength · u32 valueLength · key · value
 */
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { Heap } from 'heap-js';
import { CommandError } from '../../../base/failure';
import type { Disk, DiskFile } from '../../../base/ports/disk';
import type { BboltEntry } from './bbolt-format';

/** Where the temporary file goes. */
export type ScratchDisk = Pick<Disk, 'open' | 'remove' | 'freeBytes'>;

/** The disk is too full for the temporary file, or cannot be written. */
export class NoScratchSpace extends CommandError {}

const HEAD_BYTES = 5;
/** Above the largest entry. */
const RUN_BYTES = 16 * 1024 * 1024;
/** Sorting a run blocks the event loop. */
const RUN_ENTRIES = 50_000;
/** The runs share `all`. Each read costs two thread switches, so small ones are slow. */
const READ_BYTES = { min: 64 * 1024, max: 1024 * 1024, all: 16 * 1024 * 1024 } as const;
const TURN_BYTES = 256 * 1024;
/** A member's log must not run out of space because of a backup. */
const RESERVE_BYTES = 512 * 1024 * 1024;

interface Ordered {
  /** The key in Latin-1, which compares faster than bytes. */
  readonly order: string;
}

const byOrder = (a: Ordered, b: Ordered): number => (a.order < b.order ? -1 : 1);

/** Takes entries with distinct, short keys. A single run needs no disk. */
export class EntrySorter {
  readonly #disk: ScratchDisk;
  readonly #signal: AbortSignal | undefined;
  readonly #unsorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #sorted = Buffer.allocUnsafe(RUN_BYTES);
  readonly #pending: (Ordered & { readonly start: number; readonly end: number })[] = [];
  readonly #runs: { readonly start: number; readonly end: number }[] = [];
  #file: DiskFile | undefined;
  /** The pending entries in order, until the next is added. */
  #lastRun: Buffer | undefined;

  constructor(disk: ScratchDisk, signal?: AbortSignal) {
    this.#disk = disk;
    this.#signal = signal;
  }

  /** One call at a time. */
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

  /** All entries in key order. May be called again. */
  async *entries(): AsyncGenerator<BboltEntry> {
    const heap = new Heap<RunReader>(byOrder);
    // Only the heap refers to a reader, so that a finished one frees its last value.
    const enqueue = async (reader: RunReader): Promise<void> => {
      if (await reader.advance()) heap.push(reader);
    };
    const share = Math.floor(READ_BYTES.all / this.#runs.length);
    const readBytes = Math.min(Math.max(share, READ_BYTES.min), READ_BYTES.max);
    for (const run of this.#runs)
      await enqueue(new RunReader(Buffer.alloc(0), this.#file, { ...run, readBytes }));
    await enqueue(new RunReader((this.#lastRun ??= this.#sortPending())));
    let bytes = 0;
    for (let reader = heap.pop(); reader !== undefined; reader = heap.pop()) {
      const entry = await reader.entry();
      yield entry;
      await enqueue(reader);
      bytes += entry.key.length + entry.value.length;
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

  #sortPending(): Buffer {
    let at = 0;
    for (const { start, end } of this.#pending.toSorted(byOrder)) {
      at += this.#unsorted.copy(this.#sorted, at, start, end);
    }
    return this.#sorted.subarray(0, at);
  }

  async #spill(): Promise<void> {
    const run = this.#sortPending();
    const start = this.#runs.at(-1)?.end ?? 0;
    const end = start + run.length;
    await this.#write(start, run).catch((error: unknown) => {
      const reason = (error as Error).message;
      throw new NoScratchSpace(`Cannot write a temporary file for etcd's format: ${reason}.`);
    });
    this.#runs.push({ start, end });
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

/** Reads a value only when it is due, or the merge could hold a large one of every run. */
class RunReader implements Ordered {
  order = '';
  readonly #file: DiskFile | undefined;
  readonly #end: number;
  readonly #readBytes: number;
  #position: number;
  #block: Buffer;

  /** The run is `block`, followed by a range of `file`. */
  constructor(
    block: Buffer,
    file?: DiskFile,
    { start, end, readBytes } = { start: 0, end: 0, readBytes: 0 },
  ) {
    this.#block = block;
    this.#file = file;
    this.#position = start;
    this.#end = end;
    this.#readBytes = readBytes;
  }

  /** Reads the next key. False at the end. */
  async advance(): Promise<boolean> {
    if (this.#block.length < HEAD_BYTES + 255) await this.#refill(this.#readBytes);
    if (this.#block.length === 0) return false;
    this.order = this.#block.toString('latin1', HEAD_BYTES, HEAD_BYTES + this.#block.readUInt8());
    return true;
  }

  /** Consumes the entry of that key. */
  async entry(): Promise<BboltEntry> {
    const keyEnd = HEAD_BYTES + this.order.length;
    const end = keyEnd + this.#block.readUInt32LE(1);
    if (this.#block.length < end) await this.#refill(Math.max(end, this.#readBytes));
    const block = this.#block;
    this.#block = block.subarray(end);
    return { key: block.subarray(HEAD_BYTES, keyEnd), value: block.subarray(keyEnd, end) };
  }

  async #refill(length: number): Promise<void> {
    if (this.#file === undefined || this.#position === this.#end) return;
    const start = this.#position - this.#block.length;
    this.#position = Math.min(start + length, this.#end);
    const bytes = await this.#file.readAt(start, this.#position - start);
    this.#block = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}
