/**
 * Reads by lease (Raft §6.4.1): the half that has a clock. The core names the tick with which its
 * lease began (core/lease.ts); here the time of that tick is compared with the time now. Ticks
 * alone would not do: a process that was stopped has not counted them yet when it goes on, and the
 * first thing it sees may be a read (R84, R92).
 *
 * The index is taken first, then the clock is looked at: so nobody else led when it was taken, and
 * however long the process sleeps between the look and the answer, the read took place at the look,
 * which was after the question. Whoever produces an answer from it may look again with `holds`.
 */
import type { Clock } from '../../base/ports/clock';
import { mark } from '../../base/mark';
import { leaseTicks, type Index, type RaftSettings, type RawNode } from '../core';

/** What it works on. */
export interface LeaseReadsOptions {
  readonly core: Pick<RawNode, 'lease' | 'tickCount'>;
  readonly clock: Clock;
  readonly settings: Pick<RaftSettings, 'electionTimeoutTicks' | 'tickMs' | 'readMode'>;
}

/** Answers reads of a leader without a round, while its lease lasts. */
export class LeaseReads {
  readonly #options: LeaseReadsOptions;
  readonly #leaseMs: number;
  /** When ticks were given, by the count after them; as far back as a lease can reach. */
  #ticks: { readonly count: number; readonly ms: number }[] = [];

  constructor(options: LeaseReadsOptions) {
    this.#options = options;
    this.#leaseMs = leaseTicks(options.settings) * options.settings.tickMs;
  }

  /** Ticks were given to the core just now, and nothing that it said since has left. */
  noteTicks(): void {
    const { core, clock, settings } = this.#options;
    if (settings.readMode !== 'lease') return;
    const ms = clock.monotonicMs();
    this.#ticks.push({ count: core.tickCount, ms });
    if (this.#ticks.length > 2 * settings.electionTimeoutTicks) {
      this.#ticks = this.#ticks.filter((tick) => ms - tick.ms < this.#leaseMs);
    }
  }

  /** An index for reads that were asked before the call; undefined without a lease. */
  readIndex(): Index | undefined {
    const lease = this.#options.core.lease();
    if (lease === undefined) return undefined;
    const since = this.#ticks.find((tick) => tick.count >= lease.sinceTick);
    if (since === undefined) return undefined;
    if (this.#options.clock.monotonicMs() - since.ms < this.#leaseMs) return lease.index;
    mark('lease over by the clock alone');
    return undefined;
  }

  /** Whether the lease lasts: to be asked again after an answer was produced (R84). */
  get holds(): boolean {
    return this.readIndex() !== undefined;
  }
}
