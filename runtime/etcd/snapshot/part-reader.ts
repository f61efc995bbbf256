/** Reads a range of a sort's temporary file in order, one block ahead. */
import { assert } from '../../../base/assert';
import type { ScratchFile } from './scratch-file';

/** A range of a file, and the size of a read. */
export interface FilePart {
  readonly file: Pick<ScratchFile, 'read'>;
  readonly start: number;
  readonly end: number;
  readonly readBytes: number;
  /**
   * Used blocks of that size, which several readers may share. A block lives long enough to reach
   * V8's old generation, so new ones would cause full collections.
   */
  readonly spares: Buffer[];
}

/** A reader of a file reads nothing before its first `fill`. */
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

  /** The bytes that `take` can give. */
  get loadedBytes(): number {
    return this.#loadedBytes;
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

  /** Copies the next bytes to `target`, and returns it. They must be loaded. */
  take(target: Buffer): Buffer {
    assert(target.length <= this.#loadedBytes, 'only loaded bytes are taken');
    this.#loadedBytes -= target.length;
    for (let at = 0; at < target.length;) {
      const block = this.#blocks[0] as Buffer;
      const copied = block.copy(target, at, this.#taken);
      at += copied;
      this.#taken += copied;
      if (this.#taken < block.length) break;
      this.#blocks.shift();
      this.#taken = 0;
      if (block.length === this.#part?.readBytes) this.#part.spares.push(block);
    }
    return target;
  }

  #load(block: Buffer): void {
    this.#blocks.push(block);
    this.#loadedBytes += block.length;
    this.#position += block.length;
  }

  #read(lengthMin: number): Promise<Buffer> {
    const { file, end, readBytes, spares } = this.#part as FilePart;
    const length = Math.min(Math.max(lengthMin, readBytes), end - this.#position);
    return file.read(this.#position, length, length === readBytes ? spares.pop() : undefined);
  }
}
