/** Reads a file on this thread, for a caller that cannot wait. */
import { closeSync, openSync, readSync } from 'node:fs';

/** An open file. Its owner closes it. */
export class SyncReader {
  readonly #fd: number;

  constructor(path: string) {
    this.#fd = openSync(path, 'r');
  }

  /** Up to `length` bytes, fewer only at the end of the file. They are in `spare` if they fit. */
  readAt(offset: number, length: number, spare: Uint8Array): Uint8Array {
    const buffer = length <= spare.length ? spare : new Uint8Array(length);
    let filled = 0;
    for (let read = -1; read !== 0 && filled < length; filled += read) {
      read = readSync(this.#fd, buffer, filled, length - filled, offset + filled);
    }
    return buffer.subarray(0, filled);
  }

  close(): void {
    closeSync(this.#fd);
  }
}
