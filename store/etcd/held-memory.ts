/**
 * Bounds the memory that a member holds for all etcd API clients together: partial requests, ranges
 * being read, and unsent responses. Otherwise a few clients that request everything and never read
 * could exhaust the member's memory.
 */
import { memoryBudget } from '../memory-budget';
import type { Call, HeldBytes } from './grpc';
import { refusal } from './refusals';

/** The part of the budget that bursts may fill: 32 MiB of the default. */
const BURST_SHARE = 1 / 16;
/** Concurrent list reads, each with up to `listBytesMax` uncounted. Further ones are queued. */
const READS_MAX = 32;

/** The memory budget and read queue of one member. */
export class HeldMemory implements HeldBytes {
  readonly #bytesMax: number;
  #bytes = 0;
  #reads = 0;
  readonly #line: (() => void)[] = [];

  constructor(bytesMax = memoryBudget().etcdClientBytes) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  get isNearlyEmpty(): boolean {
    return this.#bytes < this.#bytesMax * BURST_SHARE;
  }

  /** 0 if it is full. */
  get bytesLeft(): number {
    return Math.max(0, this.#bytesMax - this.#bytes);
  }

  hold(bytes: number): void {
    this.#bytes += bytes;
  }

  take(bytes: number): void {
    if (this.#bytes + bytes > this.#bytesMax) throw refusal('tooManyRequests');
    this.#bytes += bytes;
  }

  /** Runs `read` once a slot is free, unless the call was aborted. It may free its slot early. */
  async inTurn<T>(
    call: Pick<Call<never>, 'signal'>,
    read: (freeSlot: () => void) => Promise<T>,
  ): Promise<T> {
    if (this.#reads < READS_MAX) this.#reads += 1;
    else await new Promise<void>((resolve) => this.#line.push(resolve));
    let hasSlot = true;
    const freeSlot = (): void => {
      if (!hasSlot) return;
      hasSlot = false;
      // Pass the slot directly to the next waiter.
      const next = this.#line.shift();
      if (next === undefined) this.#reads -= 1;
      else next();
    };
    try {
      call.signal.throwIfAborted();
      return await read(freeSlot);
    } finally {
      freeSlot();
    }
  }
}
