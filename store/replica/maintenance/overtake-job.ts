/**
 * Ends a backup, scrub or transfer that keeps a member from recovering (S27, S78). Each pins its
 * revision, and the removal of compacted history stops at the oldest pin.
 */
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarms } from '../../alarm';
import type { StateStore } from '../../state';
import type { ServedState } from '../replica-state';
import type { FillMeter } from './fill-meter';
import type { Job } from './scheduler';

/** How long a `defrag` waits. A backup that merely runs at the same time should not fail. */
const ERASURE_WAIT_MS = 5 * 60_000;

type Readers = Parameters<StateStore['exports']['overtake']>[1];

const ALL_BUT_PEERS: Readers = ['scrub', 'client'];
const ALL: Readers = [...ALL_BUT_PEERS, 'peer'];

/** The dependencies of an {@link OvertakeJob}. */
export interface OvertakeJobOptions {
  readonly memberId: string;
  readonly state: ServedState;
  readonly meter: FillMeter;
  readonly quotaBytes: number;
  readonly alarms: () => Alarms;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Looks at the removal in each step. */
export class OvertakeJob implements Job {
  readonly #options: OvertakeJobOptions;
  /** Since when an erasure has waited for a reader. */
  #erasureHeldMs = Infinity;

  constructor(options: OvertakeJobOptions) {
    this.#options = options;
  }

  async step(): Promise<void> {
    const state = this.#options.state.current;
    if (state.removal.pinnedBytes === 0) {
      this.#erasureHeldMs = Infinity;
      return;
    }
    // A scrub is repeated, and on a busy member it would keep many times the data.
    if (state.removal.pinnedBytes > this.#options.quotaBytes) {
      const cause = 'it keeps more compacted history than the quota';
      this.#end(state, state.retainer.removableBelow, ['scrub'], cause);
    }
    this.#forErasure(state);
    await this.#forAlarm(state);
    await this.#forDisk(state);
  }

  #forErasure(state: StateStore): void {
    const { wanted } = state.retainer.passes;
    if (wanted?.mode !== 'rewrite' || state.compactor.compactDone >= wanted.revision) {
      this.#erasureHeldMs = Infinity;
      return;
    }
    const nowMs = this.#options.clock.monotonicMs();
    this.#erasureHeldMs = Math.min(this.#erasureHeldMs, nowMs);
    const isOver = nowMs - this.#erasureHeldMs >= ERASURE_WAIT_MS;
    this.#end(state, wanted.revision, isOver ? ALL : ['scrub'], 'it keeps a defrag from erasing');
  }

  /** A backup of a full store goes on unless its end would clear the alarm. */
  async #forAlarm(state: StateStore): Promise<void> {
    const { memberId, alarms, meter } = this.#options;
    if (!hasAlarm(alarms(), 'noSpace', memberId)) return;
    const needed = (await meter.measure())?.revisionClearing() ?? 0;
    if (needed > state.retainer.removableBelow) return;
    this.#end(state, needed, ALL, 'it keeps compacted history in a store that is full');
  }

  async #forDisk(state: StateStore): Promise<void> {
    const { reclaimer, tuning } = state;
    const spareBytes = await reclaimer.lastingSpareBytes();
    const bytes = state.removal.pinnedBytes;
    if (spareBytes >= tuning.spareBytes) return;
    if (bytes <= Math.max(spareBytes, tuning.reclaim.spareBytes)) return;
    const cause = `it keeps ${bytes} bytes of compacted history on a disk that is nearly full`;
    // A peer that lacks the state matters more, as long as writes have their share.
    const readers = spareBytes >= 0 ? ALL_BUT_PEERS : ALL;
    this.#end(state, state.retainer.removableBelow, readers, cause);
  }

  #end(state: StateStore, revision: number, readers: Readers, cause: string): void {
    if (state.exports.overtake(revision, readers, cause) === 0) return;
    mark('reader overtaken');
    this.#options.logger.warn('ended a backup, scan or transfer', { cause });
  }
}
