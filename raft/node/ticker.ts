/**
 * Ticks from the monotonic clock (R11), several per timer where the core allows it, and detection
 * of stalls (R92).
 *
 * A timer that is late by a tick or more means that this process was stalled or had no CPU. A
 * leader's overdue heartbeats then leave at once. The ticks follow when pending input has been
 * read, and most of them are dropped: members that share a machine are starved together, so
 * silence says little about the others. Dropping all but one would turn a timeout of 20 ticks into
 * 40 waits for the CPU, however long those take. So an eighth of the time always counts.
 */
import { assert } from '../../base/assert';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { RawNode } from '../core';
import type { RaftNodeOptions } from './options';

export interface TickerOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** A gap of this length is logged. No gap counts for more than half of it. */
  readonly stallMs: number;
  readonly logger: Logger;
  /** Decides how many ticks one timer covers. Default: one. */
  readonly core?: Pick<RawNode, 'tickStride' | 'ticksUntilDue'>;
  /** A tick has passed, and pending input has been read. */
  readonly onTick: () => void;
  /** Reports ticks that have passed and will not be delivered. */
  readonly onMissed: (ticks: number) => void;
}

/** The ticker options that follow from a node's. A stall is half an election timeout. */
export function tickerTiming({
  clock,
  logger,
  settings,
}: RaftNodeOptions): Pick<TickerOptions, 'clock' | 'logger' | 'tickMs' | 'stallMs'> {
  const { tickMs, electionTimeoutTicks } = settings;
  return { clock, logger, tickMs, stallMs: (electionTimeoutTicks * tickMs) / 2 };
}

/** The factor by which late timers may stretch a timeout. */
const STRETCH_MAX = 8;

/** Calls `onTick` as time passes. */
export class Ticker {
  readonly #options: TickerOptions;
  #dueMs: number;
  /** The ticks that the pending timer covers; 0 while they are being delivered. */
  #stride = 0;
  #cancel: Cancel | undefined;
  #isStopped = false;

  constructor(options: TickerOptions) {
    assert(options.tickMs > 0, 'a ticker ticks');
    this.#options = options;
    this.#dueMs = options.clock.monotonicMs();
    this.#arm();
  }

  /**
   * Restarts the timer if the core now needs ticks more often. The time slept so far is dropped:
   * it must not count towards a timeout that has only just begun.
   */
  adjust(): void {
    const { core, clock } = this.#options;
    if (core === undefined || core.tickStride >= this.#stride) return;
    this.#cancel?.();
    this.#dueMs = clock.monotonicMs();
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  #arm(): void {
    if (this.#isStopped) return;
    const { clock, core, tickMs } = this.#options;
    this.#stride = core === undefined ? 1 : Math.min(core.tickStride, core.ticksUntilDue);
    this.#dueMs += this.#stride * tickMs;
    this.#cancel = clock.after(Math.max(0, this.#dueMs - clock.monotonicMs()), () => this.#fire());
  }

  #fire(): void {
    const { clock, tickMs, stallMs, logger, onMissed } = this.#options;
    const stride = this.#stride;
    this.#stride = 0;
    const lateMs = clock.monotonicMs() - this.#dueMs;
    const lateTicks = Math.floor(lateMs / tickMs);
    if (lateTicks <= 0) {
      this.#deliver(stride);
      return;
    }
    this.#dueMs += lateTicks * tickMs;
    const elapsed = stride + lateTicks;
    const least = Math.ceil(Math.min(elapsed / STRETCH_MAX, stallMs / tickMs / 2));
    const counted = Math.max(least, stride - lateTicks);
    // Armed first, because `onMissed` may stop the ticker.
    this.#cancel = clock.after(0, () => {
      // The input that was read meanwhile may have ended a quiet period.
      const allowed = Math.max(least, this.#options.core?.tickStride ?? 1);
      this.#deliver(Math.min(counted, allowed));
    });
    if (lateMs >= stallMs) {
      mark('event loop stalled');
      logger.warn('the event loop was stalled', { ms: Math.round(lateMs) });
    }
    onMissed(elapsed - counted);
  }

  #deliver(ticks: number): void {
    for (let i = 0; i < ticks && !this.#isStopped; i++) this.#options.onTick();
    this.#arm();
  }
}
