/** Holds the pages of etcd's file until its first pages, which name the last one, can be sent. */
import { randomUUID } from 'node:crypto';
import { assert } from '../../base/assert';
import { Serial } from '../../base/async/serial';
import { copyBytes } from '../../base/encoding/bytes';
import { CommandError } from '../../base/failure';
import { pacedWriteback, WRITEBACK_BYTES } from '../../base/files/writeback';
import type { Disk, DiskFile } from '../../base/ports/disk';

/** Where the temporary file goes. */
export type ScratchDisk = Pick<Disk, 'open' | 'remove' | 'freeBytes'>;

/** The disk is too full for the temporary file, or cannot be written. */
export class NoScratchSpace extends CommandError {}

/** A small store needs no disk. */
const MEMORY_BYTES = 16 * 1024 * 1024;
/** A member's log must not run out of space because of a backup. */
const RESERVE_BYTES = 512 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;

/**
 * Bytes that are written once and then read in order. It has one read or write in flight, which
 * leaves the other I/O threads to a member's log. After a failure, every call rejects with it.
 */
export class Spool {
  readonly #disk: ScratchDisk;
  readonly #serial = new Serial();
  /** What precedes the file. */
  readonly #first: Uint8Array[] = [];
  readonly #written = pacedWriteback(() => this.#opened().sync());
  #bytes = 0;
  #file: DiskFile | undefined;
  #fileBytes = 0;
  #isClosed = false;
  #closed: Promise<void> | undefined;

  constructor(disk: ScratchDisk) {
    this.#disk = disk;
  }

  /** Waits only for the write before. `bytes` must not change until the next call has resolved. */
  async append(bytes: Uint8Array): Promise<void> {
    this.#bytes += bytes.length;
    if (this.#bytes <= MEMORY_BYTES) {
      this.#first.push(copyBytes(bytes));
      return;
    }
    await this.#serial.idle();
    const start = this.#fileBytes;
    this.#fileBytes += bytes.length;
    void this.#serial.run(() =>
      this.#write(start, bytes).catch((error: unknown) => {
        const reason = (error as Error).message;
        throw new NoScratchSpace(`Cannot write a temporary file for etcd's format: ${reason}.`);
      }),
    );
  }

  /** Waits for the last write, and returns all that was appended. It is read one piece ahead. */
  async finish(): Promise<AsyncIterable<Uint8Array>> {
    await this.#serial.idle();
    return this.#pieces();
  }

  /** Frees the file, and fails the calls that wait. Idempotent. */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    this.#first.length = 0;
    // A write may be about to create the file.
    await this.#serial.idle().catch(() => undefined);
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) await shrink(file).finally(() => file.close());
  }

  async *#pieces(): AsyncGenerator<Uint8Array> {
    let next = this.#read(0);
    yield* this.#first;
    assert(!this.#isClosed, 'a spool is read before it is closed');
    for (let start = READ_BYTES; next !== undefined; start += READ_BYTES) {
      const piece = await next;
      next = this.#read(start);
      yield piece;
    }
  }

  /** Undefined at the end. */
  #read(start: number): Promise<Uint8Array> | undefined {
    const length = Math.min(READ_BYTES, this.#fileBytes - start);
    if (length <= 0) return undefined;
    return this.#serial.run(async () => {
      const bytes = await this.#opened().readAt(start, length);
      assert(bytes.length === length, 'a temporary file has what was written', { start, length });
      return bytes;
    });
  }

  async #write(start: number, bytes: Uint8Array): Promise<void> {
    const size = start + bytes.length;
    // The finished backup often goes to the same disk.
    if ((await this.#disk.freeBytes('')) < size + Math.min(RESERVE_BYTES, 8 * size)) {
      throw new Error("it needs free space of twice the snapshot's size, plus up to 512 MiB");
    }
    if (this.#file === undefined && !this.#isClosed) {
      const name = `.spool-${randomUUID()}`;
      this.#file = await this.#disk.open(name, { create: true });
      // Without a name, the data cannot outlive a killed process.
      await this.#disk.remove(name);
    }
    await this.#opened().writeAt(start, bytes);
    await this.#written(bytes.length);
  }

  #opened(): DiskFile {
    if (this.#file === undefined || this.#isClosed) throw new Error('the download has ended');
    return this.#file;
  }
}

/** A file system that discards freed blocks would hold other syncs while it frees all at once. */
async function shrink(file: DiskFile): Promise<void> {
  for (let bytes = await file.size(); bytes > WRITEBACK_BYTES; bytes -= WRITEBACK_BYTES) {
    await file.truncate(bytes - WRITEBACK_BYTES);
  }
}
