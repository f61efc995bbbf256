/**
 * A window of in-flight items in index order, limited by count and by bytes. Tracks unacknowledged
 * appends to one follower (R29) and the leader's uncommitted proposals (R30).
 */
import { assert } from '../../base/assert';
import type { Index } from './types';

/** The capacity of an {@link Inflights} window. */
export interface InflightLimits {
  readonly countMax: number;
  readonly bytesMax: number;
}

/** A sliding window by count and bytes. */
export class Inflights {
  readonly #limits: InflightLimits;
  /** Parallel arrays that form a queue starting at #head: each item's last index and size. */
  #indexes: Index[] = [];
  #sizes: number[] = [];
  #head = 0;
  #bytes = 0;

  constructor(limits: InflightLimits) {
    assert(limits.countMax > 0 && limits.bytesMax > 0, 'a window lets something through');
    this.#limits = limits;
  }

  /** The number of items in flight. */
  get count(): number {
    return this.#indexes.length - this.#head;
  }

  /** The total size of the items in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a limit is reached. An empty window admits an item of any size. */
  get isFull(): boolean {
    return this.count >= this.#limits.countMax || this.#bytes >= this.#limits.bytesMax;
  }

  /** Adds an item whose last entry is `index`. The window must not be full. */
  add(index: Index, bytes: number): void {
    assert(!this.isFull, 'nothing is added to a full window', { count: this.count });
    assert((this.#indexes.at(-1) ?? -1) < index || this.count === 0, 'the window is in order', {
      index,
    });
    this.#indexes.push(index);
    this.#sizes.push(bytes);
    this.#bytes += bytes;
  }

  /** Frees the items that end at or below `index`. */
  freeTo(index: Index): void {
    while ((this.#indexes[this.#head] ?? Infinity) <= index) {
      this.#bytes -= this.#sizes[this.#head] as number;
      this.#head += 1;
    }
    const { bytes, count } = this;
    assert(bytes >= 0 && (count > 0 || bytes === 0), 'freed as much as added', { bytes, count });
    if (this.#head > 64 && this.#head * 2 > this.#indexes.length) {
      this.#indexes = this.#indexes.slice(this.#head);
      this.#sizes = this.#sizes.slice(this.#head);
      this.#head = 0;
    }
  }
}
