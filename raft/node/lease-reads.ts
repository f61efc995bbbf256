/**
 * The clock-based half of lease reads (Raft §6.4.1). The core reports the tick at which its lease
 * began (core/lease.ts); this file compares that tick's time with the current time. Ticks alone are
 * not enough: a paused process has not counted them when it resumes, and the first thing it handles
 * may be a read (R84, R92).
 *
 * The index is taken before the clock is checked, so there was no other leader when it was taken.
 * The read is linearized at the check, which follows the request, however long the process pauses
 * before it responds. The caller can check again with `holds` after producing its result.
 */
import type { Clock } from '../../base/ports/clock';
import { mark } from '../../base/mark';
import { leaseTicks, type Index, type RaftSettings, type RawNode } from '../core';

/** The core, clock and settings that {@link LeaseReads} uses. */
export interface LeaseReadsOptions {
  readonly core: Pick<RawNode, 'lease' | 'tickCount'>;
  readonly clock: Clock;
  readonly settings: Pick<RaftSettings, 'electionTimeoutTicks' | 'tickMs' | 'readMode'>;
}

/** Serves a leader's reads without a ReadIndex round while its lease is valid. */
export class LeaseReads {
  readonly #options: LeaseReadsOptions;
  readonly #leaseMs: number;
  /** The time of each recent tick, by tick count, going back at least one lease duration. */
  #ticks: { readonly count: number; readonly ms: number }[] = [];

  constructor(options: LeaseReadsOptions) {
    this.#options = options;
    this.#leaseMs = leaseTicks(options.settings) * options.settings.tickMs;
  }

  /** Records the time of a tick. Call it before sending any message that the tick produced. */
  noteTicks(): void {
    const { core, clock, settings } = this.#options;
    if (settings.readMode !== 'lease') return;
    const ms = clock.monotonicMs();
    this.#ticks.push({ count: core.tickCount, ms });
    if (this.#ticks.length > 2 * settings.electionTimeoutTicks) {
      this.#ticks = this.#ticks.filter((tick) => ms - tick.ms < this.#leaseMs);
    }
  }

  /** A read index for reads that arrived before this call; undefined without a valid lease. */
  readIndex(): Index | undefined {
    const lease = this.#options.core.lease();
    if (lease === undefined) return undefined;
    const since = this.#ticks.find((tick) => tick.count >= lease.sinceTick);
    if (since === undefined) return undefined;
    if (this.#options.clock.monotonicMs() - since.ms < this.#leaseMs) return lease.index;
    mark('lease over by the clock alone');
    return undefined;
  }

  /**
   * Whether the lease is valid. Check it again after producing a result (R84). The process may have
   * been paused in between, and another leader elected.
   */
  get holds(): boolean {
    return this.readIndex() !== undefined;
  }
}
