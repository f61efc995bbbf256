/**
 * Response chunks that wait for their client. A chunk queued several times is held and counted
 * once, since a thousand watches of one client get the same events.
 */
import { EMPTY_BYTES } from '../encoding/bytes';

/** The overhead of one queue slot. */
const PLACE_BYTES = 64;
/** Sent slots are compacted only after this many, since compacting copies the array. */
const LEFT_MAX = 1_024;

/** A FIFO queue of chunks that tracks the memory they hold. */
export class SendQueue {
  #pieces: Uint8Array[] = [];
  /** How often each piece is queued. Most responses are one piece, and never need it. */
  #counts: Map<Uint8Array, number> | undefined;
  #first = 0;
  #heldBytes = 0;

  /** The memory held, which may be less than the bytes left to send. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get length(): number {
    return this.#pieces.length - this.#first;
  }

  /** Returns the first pieces, up to the one that reaches `bytes`, without removing them. */
  peek(bytes: number): Uint8Array[] {
    let end = this.#first;
    for (let left = bytes; left > 0 && end < this.#pieces.length; end++) {
      left -= this.#pieces[end]?.length ?? 0;
    }
    return this.#pieces.slice(this.#first, end);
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
    if (this.#first === this.#pieces.length || this.#first === LEFT_MAX) {
      this.#pieces = this.#pieces.slice(this.#first);
      this.#first = 0;
    }
  }

  clear(): void {
    this.#pieces = [];
    this.#counts = undefined;
    this.#first = this.#heldBytes = 0;
  }
}
