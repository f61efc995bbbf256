/** Bounds the lists that a member reads at a time, since each holds some memory uncounted. */
import type { Call } from '../grpc';

/** Concurrent list reads, each with up to `listBytesMax` uncounted. Further ones are queued. */
const READS_MAX = 32;

/** The read queue of one member. */
export class ReadSlots {
  #reads = 0;
  readonly #line: (() => void)[] = [];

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
