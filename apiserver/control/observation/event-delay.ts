/** Delays the events of one watch, without losing or reordering any. */
import { Condition } from '../../../base/async/condition';
import { BoundedQueue } from '../../../base/async/bounded-queue';
import type { Clock } from '../../../base/ports/clock';
import type { StorageWatchEvent } from '../../storage';

/** Beyond this backlog the watch ends after what is queued, like that of any slow client. */
const BACKLOG_EVENTS_MAX = 10_000;

interface Arrival {
  readonly event: StorageWatchEvent;
  readonly atMs: number;
}

/** The delays on one watch. The longest applies. */
export class EventDelay {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #delays = new Set<{ readonly ms: number }>();
  readonly #changed = new Condition();
  #withheld: StorageWatchEvent | undefined;

  /** `signal` aborts when the watch ends. */
  constructor(clock: Clock, signal: AbortSignal) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** The oldest event that is not due yet. */
  get withheld(): StorageWatchEvent | undefined {
    return this.#withheld;
  }

  /** Adds a delay, which may be `Infinity`. The result removes it. */
  add(ms: number): () => void {
    const delay = { ms };
    this.#delays.add(delay);
    return () => {
      this.#delays.delete(delay);
      this.#changed.notify();
    };
  }

  /** Yields `first` and then `rest`. Reads ahead, so that the delays of a burst do not add up. */
  async *apply(
    first: StorageWatchEvent,
    rest: AsyncIterator<StorageWatchEvent>,
  ): AsyncGenerator<StorageWatchEvent> {
    const backlog = new BoundedQueue<Arrival>({ capacity: BACKLOG_EVENTS_MAX });
    backlog.push({ event: first, atMs: this.#clock.monotonicMs() });
    this.#readAhead(rest, backlog).then(
      () => backlog.end(),
      (error: unknown) => backlog.end(error as Error),
    );
    for await (const { event, atMs } of backlog) {
      this.#withheld = event;
      await this.#untilDue(atMs);
      this.#withheld = undefined;
      if (this.#signal.aborted) return;
      yield event;
    }
  }

  async #readAhead(
    events: AsyncIterator<StorageWatchEvent>,
    backlog: BoundedQueue<Arrival>,
  ): Promise<void> {
    for await (const event of { [Symbol.asyncIterator]: () => events }) {
      if (!backlog.push({ event, atMs: this.#clock.monotonicMs() })) return;
    }
  }

  async #untilDue(arrivedMs: number): Promise<void> {
    const clock = this.#clock;
    while (!this.#signal.aborted) {
      const delayMs = this.#longestMs();
      const ms = arrivedMs + delayMs - clock.monotonicMs();
      if (ms <= 0) return;
      const timeout = ms === Infinity ? undefined : { clock, ms };
      await this.#changed.until(() => this.#longestMs() !== delayMs, this.#signal, timeout);
    }
  }

  #longestMs(): number {
    return Math.max(0, ...[...this.#delays].map(({ ms }) => ms));
  }
}
