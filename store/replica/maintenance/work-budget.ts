/**
 * The time that background work may take from clients (S77). Each job has its own rate. A piece of
 * work that ends while a client's request is in flight also costs a pause. All jobs queue for these
 * pauses, so together they take half of the time at most.
 */
import { mark } from '../../../base/mark';
import { delay, type Clock } from '../../../base/ports/clock';
import type { StoreTuning } from '../../tuning';

/** Reads the next piece of a stream; undefined at its end. */
type Next<Arguments extends unknown[]> = (...given: Arguments) => Promise<Uint8Array | undefined>;

/** A byte of files counts for less: they are only copied, and a member is missing meanwhile. */
const FILE_BYTE_SHARE = 1 / 16;

/** The budget of one store. */
export class WorkBudget {
  readonly #clock: Clock;
  readonly #limits: StoreTuning['budget'];
  readonly #isBusy: () => boolean;
  /** When the pauses that are owed so far end. */
  #paidAtMs = 0;

  constructor(clock: Clock, limits: StoreTuning['budget'], isBusy: () => boolean) {
    this.#clock = clock;
    this.#limits = limits;
    this.#isBusy = isBusy;
  }

  /** The pause after a piece of work that began at `startMs`. Without its size, pass Infinity. */
  pauseMsAfter(startMs: number, bytes: number): number {
    if (bytes === 0 || !this.#isBusy()) return 0;
    const { pausePerWork, bytesPerSecondMin, pauseMsMax } = this.#limits;
    const nowMs = this.#clock.monotonicMs();
    // On a busy member, most of a piece's time is spent waiting for turns of the event loop.
    const msMax = Math.min(pauseMsMax, (1_000 * bytes) / bytesPerSecondMin);
    const ms = Math.min(pausePerWork * (nowMs - startMs), msMax);
    if (ms === 0) return 0;
    mark('background work yielded');
    this.#paidAtMs = Math.max(this.#paidAtMs, nowMs) + ms;
    return this.#paidAtMs - nowMs;
  }

  /** Charges a stream that a client or a peer pulls. Its work includes what the caller does. */
  paced<Arguments extends unknown[]>(
    next: Next<Arguments>,
    content: 'records' | 'files' = 'records',
  ): Next<Arguments> {
    const share = content === 'files' ? FILE_BYTE_SHARE : 1;
    let startMs = 0;
    let bytes = 0;
    return async (...given) => {
      const ms = this.pauseMsAfter(startMs, bytes);
      if (ms > 0) await delay(this.#clock, ms);
      startMs = this.#clock.monotonicMs();
      const piece = await next(...given);
      bytes = share * (piece?.length ?? 0);
      return piece;
    };
  }
}
