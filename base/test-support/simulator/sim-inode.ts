/** A simulated file's content: what readers see, and what survives a power cut. */
import { copyBytes } from '../../encoding/bytes';

/** The unit of atomic writes. */
export const SECTOR_BYTES = 512;

/** A range of bytes. */
export interface ByteSpan {
  readonly from: number;
  readonly to: number;
}

/** Bytes that grow at the end without being copied each time. */
class GrowingBytes {
  #bytes = new Uint8Array(0);
  length = 0;

  get view(): Uint8Array {
    return this.#bytes.subarray(0, this.length);
  }

  /** Truncates, or extends with zeros. */
  resize(length: number): void {
    if (length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(length, this.#bytes.length * 2));
      grown.set(this.view);
      this.#bytes = grown;
    } else if (length > this.length) {
      this.#bytes.fill(0, this.length, length);
    }
    this.length = length;
  }

  set(bytes: Uint8Array, offset: number): void {
    if (offset + bytes.length > this.length) this.resize(offset + bytes.length);
    this.#bytes.set(bytes, offset);
  }
}

/** A file: its content now, and the sectors that no sync has covered yet. */
export class Inode {
  readonly #current = new GrowingBytes();
  readonly #durable = new GrowingBytes();
  readonly #dirty = new Set<number>();
  /** The range of the last write, which no later write proves to have been durable. */
  lastWrite: ByteSpan = { from: 0, to: 0 };
  /** The start of the last write whose first sector is durable. */
  #durableFrom = 0;

  /** A file that holds `bytes` durably. */
  static of(bytes: Uint8Array): Inode {
    const inode = new Inode();
    inode.#current.set(bytes, 0);
    inode.#durable.set(bytes, 0);
    return inode;
  }

  /** What readers see: not a copy. */
  get current(): Uint8Array {
    return this.#current.view;
  }

  get length(): number {
    return this.#current.length;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    this.#current.set(bytes, offset);
    const last = Math.floor((end - 1) / SECTOR_BYTES);
    for (let s = Math.floor(offset / SECTOR_BYTES); s <= last; s++) this.#dirty.add(s);
    this.lastWrite = { from: offset, to: end };
  }

  truncate(length: number): void {
    this.#current.resize(length);
    for (const sector of this.#dirty) {
      if (sector * SECTOR_BYTES >= length) this.#dirty.delete(sector);
    }
  }

  /** Makes all content durable. */
  sync(): void {
    for (const sector of this.#dirty) this.#keep(sector);
    this.#dirty.clear();
    if (this.#durable.length > this.#current.length) this.#durable.resize(this.#current.length);
  }

  /** Marks the pages clean without writing them, as Linux may after a failed sync. */
  forgetDirty(): void {
    this.#dirty.clear();
  }

  /** Simulates a power cut. `isKept` decides whether each unsynced sector survives. */
  powerCut(isKept: () => boolean): void {
    for (const sector of this.#dirty) {
      if (isKept()) this.#keep(sector);
    }
    this.#dirty.clear();
    // A write that has lost its first sector may not prove that the one before was durable.
    this.lastWrite = { ...this.lastWrite, from: this.#durableFrom };
    this.#current.resize(0);
    this.#current.set(this.#durable.view, 0);
  }

  /** Damage at rest: changes `length` bytes, on the disk and in memory alike. */
  damage(offset: number, length: number, change: (bytes: Uint8Array) => void): void {
    for (const { view } of [this.#current, this.#durable]) {
      const part = view.subarray(offset, offset + length);
      if (part.length > 0) change(part);
    }
  }

  /** A copy of what readers see. */
  copy(): Uint8Array {
    return copyBytes(this.current);
  }

  #keep(sector: number): void {
    const from = sector * SECTOR_BYTES;
    if (from === this.lastWrite.from) this.#durableFrom = from;
    this.#durable.set(this.#current.view.subarray(from, from + SECTOR_BYTES), from);
  }
}
