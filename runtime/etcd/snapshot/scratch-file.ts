/** The temporary file of a sort. */
import { randomUUID } from 'node:crypto';
import { assert } from '../../../base/assert';
import { Serial } from '../../../base/async/serial';
import { CommandError } from '../../../base/failure';
import type { Disk, DiskFile } from '../../../base/ports/disk';

/** Where the temporary file goes. */
export type ScratchDisk = Pick<Disk, 'open' | 'remove' | 'freeBytes'>;

/** The disk is too full for the temporary file, or cannot be written. */
export class NoScratchSpace extends CommandError {}

/** A member's log must not run out of space because of a backup. */
const RESERVE_BYTES = 512 * 1024 * 1024;

/**
 * Runs its calls one at a time, so that they leave the other I/O threads to a member's log. After
 * a failure, every call rejects with it. So a caller need not await a call until it has to.
 */
export class ScratchFile {
  readonly #disk: ScratchDisk;
  readonly #serial = new Serial();
  #file: DiskFile | undefined;
  #isClosed = false;

  constructor(disk: ScratchDisk) {
    this.#disk = disk;
  }

  /** The first write creates the file. `bytes` must not change until it has settled. */
  write(start: number, bytes: Buffer): Promise<void> {
    return this.#serial.run(() =>
      this.#write(start, bytes).catch((error: unknown) => {
        const reason = (error as Error).message;
        throw new NoScratchSpace(`Cannot write a temporary file for etcd's format: ${reason}.`);
      }),
    );
  }

  /** Reads bytes that an earlier call has written, into `spare` if that is given. */
  read(start: number, length: number, spare?: Buffer): Promise<Buffer> {
    return this.#serial.run(async () => {
      const bytes = await this.#opened().readAt(start, length, spare);
      assert(bytes.length === length, 'a temporary file has what was written', { start, length });
      return Buffer.from(bytes.buffer, bytes.byteOffset, length);
    });
  }

  /** Frees the file, and fails the calls that wait. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const idle = this.#serial.idle().catch(() => undefined);
    // A write may be about to create the file.
    if (this.#file === undefined) await idle;
    const file = this.#file;
    this.#file = undefined;
    await Promise.all([file?.close(), idle]);
  }

  async #write(start: number, bytes: Buffer): Promise<void> {
    const size = start + bytes.length;
    // The finished backup often goes to the same disk.
    if ((await this.#disk.freeBytes('')) < size + Math.min(RESERVE_BYTES, 8 * size)) {
      throw new Error("it needs free space of twice the snapshot's size, plus up to 512 MiB");
    }
    if (this.#file === undefined && !this.#isClosed) {
      const name = `.sorting-${randomUUID()}`;
      this.#file = await this.#disk.open(name, { create: true });
      // Without a name, the data cannot outlive a killed process.
      await this.#disk.remove(name);
    }
    await this.#opened().writeAt(start, bytes);
  }

  #opened(): DiskFile {
    if (this.#file === undefined || this.#isClosed) throw new Error('the sort has ended');
    return this.#file;
  }
}
