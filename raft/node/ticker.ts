/**
 * Ticks from the monotonic clock (R11), and notice of stalls (R92).
 *
 * A timer that is late by a tick or more says that the event loop stood still, or that others had
 * the processor. Then two things are told, one after the other:
 *
 *   at once ................ the ticks that were missed, for what this member owes to others: a
 *                            leader's heartbeat is late already
 *   when all is read that
 *   arrived meanwhile ...... one tick. What this member missed says nothing about the others: the
 *                            missed ticks, counted before the heartbeats that lie unread, would
 *                            begin an election or end a leadership on stale knowledge. Nor are they
 *                            made up after them: where the members share a machine, whoever should
 *                            have spoken was starved in the same moments
 *
 * So a member that gets a turn every 50 ms only is patient in proportion. That costs a longer
 * fail-over on a starved machine, where an election would cost more.
 */
import { assert } from '../../base/assert';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';

/** How a ticker runs. */
export interface TickerOptions {
  readonly clock: Clock;
  readonly tickMs: number;
  /** A gap of this much is worth a line of the log. */
  readonly stallMs: number;
  readonly logger: Logger;
  /** A tick has passed, and all that had arrived is read. */
  readonly onTick: () => void;
  /** So many ticks will not be told, besides the one that follows. */
  readonly onMissed: (ticks: number) => void;
}

/** Calls `onTick` as time passes. */
export class Ticker {
  readonly #options: TickerOptions;
  #dueMs: number;
  #cancel: Cancel | undefined;

  constructor(options: TickerOptions) {
    assert(options.tickMs > 0, 'a ticker ticks');
    this.#options = options;
    this.#dueMs = options.clock.monotonicMs() + options.tickMs;
    this.#arm();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #arm(): void {
    const { clock } = this.#options;
    const waitMs = Math.max(0, this.#dueMs - clock.monotonicMs());
    this.#cancel = clock.after(waitMs, () => this.#fire());
  }

  #fire(): void {
    const { clock, tickMs, stallMs, logger, onMissed } = this.#options;
    const lateMs = clock.monotonicMs() - this.#dueMs;
    const missed = Math.max(0, Math.floor(lateMs / tickMs));
    if (missed === 0) {
      this.#tick();
      return;
    }
    this.#dueMs += missed * tickMs;
    // Armed first: whoever is told may stop the ticker.
    this.#cancel = clock.after(0, () => this.#tick());
    if (lateMs >= stallMs) {
      mark('event loop stalled');
      logger.warn('the event loop was stalled', { ms: Math.round(lateMs) });
    }
    onMissed(missed);
  }

  #tick(): void {
    this.#dueMs += this.#options.tickMs;
    this.#arm();
    this.#options.onTick();
  }
}
