/** Keeps a command's bytes for reading in any order: in memory, and beyond that in `TMPDIR`. */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert } from '../../assert';
import { copyBytes } from '../../encoding/bytes';
import { CommandError } from '../../failure';

const MEMORY_BYTES = 16 * 1024 * 1024;

/** A temporary file. Its calls block, since a thread switch costs far more than a small read. */
export class SpillFile {
  /** What follows the file. */
  #tail: Buffer;
  #tailBytes = 0;
  #descriptor: number | undefined;
  #fileBytes = 0;

  constructor(memoryBytes = MEMORY_BYTES) {
    this.#tail = Buffer.allocUnsafe(memoryBytes);
  }

  /** Copies `bytes`, and returns their offset. */
  append(bytes: Uint8Array): number {
    if (this.#tailBytes + bytes.length > this.#tail.length) this.#spill();
    if (bytes.length > this.#tail.length) this.#tail = Buffer.allocUnsafe(bytes.length);
    const offset = this.#fileBytes + this.#tailBytes;
    this.#tail.set(bytes, this.#tailBytes);
    this.#tailBytes += bytes.length;
    return offset;
  }

  /** A copy of what one call has appended. */
  read(offset: number, length: number): Uint8Array {
    const start = offset - this.#fileBytes;
    if (start >= 0) return copyBytes(this.#tail.subarray(start, start + length));
    assert(this.#descriptor !== undefined, 'a file is read before it is closed');
    const bytes = Buffer.allocUnsafe(length);
    const found = readSync(this.#descriptor, bytes, 0, length, offset);
    assert(found === length, 'a temporary file has what was written', { offset, length });
    return bytes;
  }

  /** Frees the file. Idempotent. */
  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #spill(): void {
    try {
      if (this.#descriptor === undefined) {
        const path = join(tmpdir(), `keelson-${randomUUID()}`);
        this.#descriptor = openSync(path, 'wx+', 0o600);
        // Without a name, the data cannot outlive a killed process.
        rmSync(path);
      }
      writeFileSync(this.#descriptor, this.#tail.subarray(0, this.#tailBytes));
    } catch (error) {
      throw new CommandError(
        `Cannot write a temporary file in ${tmpdir()}: ${(error as Error).message}. Free space, ` +
          'or set TMPDIR.',
      );
    }
    this.#fileBytes += this.#tailBytes;
    this.#tailBytes = 0;
  }
}
