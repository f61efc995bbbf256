/** Reads a range of a sort's temporary file in order, one block ahead. */
import type { ScratchFile } from './scratch-file';

const EMPTY = Buffer.alloc(0);

/** A range of a file, and the size of a read. */
export interface FilePart {
  readonly file: Pick<ScratchFile, 'read'>;
  readonly start: number;
  readonly end: number;
  readonly readBytes: number;
}

/** It reads nothing before its first `fill`. */
export class PartReader {
  readonly #part: FilePart | undefined;
  /** What is loaded, of which `#taken` bytes of the first block are used up. */
  readonly #blocks: Buffer[] = [];
  #taken = 0;
  #loadedBytes = 0;
  /** Where the bytes begin that are not loaded. */
  #position = 0;
  /** The block at `#position`, if it has been requested. */
  #ahead: Promise<Buffer> | undefined;

  constructor(source: Buffer | FilePart) {
    if (Buffer.isBuffer(source)) this.#load(source);
    else {
      this.#part = source;
      this.#position = source.start;
    }
  }

  /** Whether some of the next `length` bytes are still in the file. */
  lacks(length: number): boolean {
    return length > this.#loadedBytes && this.#position < (this.#part?.end ?? 0);
  }

  /** Loads at least the next `length` bytes, or all that are left. */
  async fill(length: number): Promise<void> {
    while (this.lacks(length)) {
      this.#load(await (this.#ahead ?? this.#read(length - this.#loadedBytes)));
      this.#ahead = undefined;
    }
    if (this.lacks(Infinity)) this.#ahead ??= this.#read(0);
  }

  /** The next `length` bytes, or all that are loaded. They stay valid. */
  take(length: number): Buffer {
    const first = this.#takeOfBlock(length);
    if (first.length === length) return first;
    const parts = [first];
    for (let left = length - first.length; left > 0 && this.#loadedBytes > 0;) {
      const part = this.#takeOfBlock(left);
      parts.push(part);
      left -= part.length;
    }
    return Buffer.concat(parts);
  }

  #takeOfBlock(lengthMax: number): Buffer {
    const block = this.#blocks[0] ?? EMPTY;
    const bytes = block.subarray(this.#taken, this.#taken + lengthMax);
    this.#taken += bytes.length;
    this.#loadedBytes -= bytes.length;
    if (this.#taken === block.length) {
      this.#blocks.shift();
      this.#taken = 0;
    }
    return bytes;
  }

  #load(block: Buffer): void {
    this.#blocks.push(block);
    this.#loadedBytes += block.length;
    this.#position += block.length;
  }

  #read(lengthMin: number): Promise<Buffer> {
    const { file, end, readBytes } = this.#part as FilePart;
    const length = Math.min(Math.max(lengthMin, readBytes), end - this.#position);
    return file.read(this.#position, length);
  }
}
