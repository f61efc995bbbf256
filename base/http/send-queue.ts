/**
 * Response chunks that wait for their client. A chunk queued several times is held and counted
 * once, since a thousand watches of one client get the same events.
 */
import { EMPTY_BYTES } from '../encoding/bytes';

/** The overhead of one queue slot. */
const PLACE_BYTES = 64;
/** Sent slots are compacted only after this many, since compacting copies the array. */
const LEFT_MAX = 1_024;

/** The front of a queue. */
export interface Batch {
  readonly chunks: readonly Uint8Array[];
  readonly bytes: number;
  /** Nothing is queued behind it. */
  readonly isAll: boolean;
}

/** A FIFO queue of chunks that tracks the memory they hold. */
export class SendQueue {
  #pieces: Uint8Array[] = [];
  /** How often each piece is queued. Most responses are one piece, and never need it. */
  #counts: Map<Uint8Array, number> | undefined;
  #first = 0;
  #heldBytes = 0;
  /** How much of the first piece has been sent. */
  #offset = 0;

  /** The memory held, which may be less than the bytes left to send. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get length(): number {
    return this.#pieces.length - this.#first;
  }

  /** Returns the next `bytesMax` unsent bytes, or all, without removing them. */
  peek(bytesMax: number): Batch {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    let isAll = true;
    for (let at = this.#first; isAll && at < this.#pieces.length; at++) {
      const piece = this.#pieces[at] ?? EMPTY_BYTES;
      const start = at === this.#first ? this.#offset : 0;
      const length = Math.min(piece.length - start, bytesMax - bytes);
      if (length === piece.length) chunks.push(piece);
      else if (length > 0) chunks.push(piece.subarray(start, start + length));
      bytes += length;
      isAll = start + length === piece.length;
    }
    return { chunks, bytes, isAll };
  }

  /** Removes bytes that have been sent. `onRemoved` gets each piece that they complete. */
  advance(bytes: number, onRemoved?: (piece: Uint8Array) => void): void {
    let left = this.#offset + bytes;
    let piece = this.#pieces[this.#first];
    while (piece !== undefined && piece.length <= left) {
      left -= piece.length;
      this.shift();
      onRemoved?.(piece);
      piece = this.#pieces[this.#first];
    }
    if (piece !== undefined) this.#offset = left;
  }

  push(piece: Uint8Array): void {
    const waiting = this.#pieces[this.#first];
    if (waiting !== undefined) this.#counts ??= new Map([[waiting, 1]]);
    const count = this.#counts?.get(piece) ?? 0;
    this.#counts?.set(piece, count + 1);
    this.#heldBytes += PLACE_BYTES + (count === 0 ? piece.length : 0);
    this.#pieces.push(piece);
  }

  /** Removes the first chunk. */
  shift(): void {
    const piece = this.#pieces[this.#first];
    if (piece === undefined) return;
    const count = this.#counts?.get(piece) ?? 0;
    if (count > 1) this.#counts?.set(piece, count - 1);
    else this.#counts?.delete(piece);
    this.#heldBytes -= PLACE_BYTES + (count > 1 ? 0 : piece.length);
    this.#pieces[this.#first++] = EMPTY_BYTES;
    this.#offset = 0;
    if (this.#first === this.#pieces.length || this.#first === LEFT_MAX) {
      this.#pieces = this.#pieces.slice(this.#first);
      this.#first = 0;
    }
  }

  clear(): void {
    this.#pieces = [];
    this.#counts = undefined;
    this.#first = this.#heldBytes = this.#offset = 0;
  }
}
