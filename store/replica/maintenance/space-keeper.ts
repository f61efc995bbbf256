/**
 * Keeps one member within its quota and its memory budget (S27). Beyond either it raises the alarm
 * that makes all members reject growth, and clears it when there is room. It also runs the passes
 * over the files that free the space of removed records.
 */
import { backoff } from '../../../base/backoff';
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import { hasAlarm } from '../../alarm';
import { FILLED, ROOM, type Fill, type ReclaimMode, type StateStore } from '../../state';
import type { ServedState } from '../replica-state';
import type { AlarmKeeper } from './alarm-keeper';
import { ErasureJob, type ErasureOptions } from './erasure-job';
import type { FillMeter } from './fill-meter';
import { isTight, isWasteful, threatensQuota } from './reclaim-rule';
import type { Job, Jobs, StepControl } from './scheduler';

/** The quota and dependencies of a {@link SpaceKeeper}. */
export interface SpaceKeeperOptions extends ErasureOptions {
  readonly memberId: string;
  readonly state: ServedState;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly alarms: AlarmKeeper;
  readonly meter: FillMeter;
  readonly quotaBytes: number;
}

/** The pause before a retry doubles up to this multiple. */
const RETRY_FACTOR_MAX = 32;

/** A pass that is due or running. */
interface Pass {
  readonly mode: ReclaimMode;
  /** Under the alarm, a pass that may fill the disk is better than none. */
  readonly isForced: boolean;
}

/** A pass that has not finished. */
interface Retry extends Pass {
  readonly atMs: number;
  readonly failures: number;
  /** What the retainer wanted then. A newer wish does not wait. */
  readonly wanted: unknown;
}

/** Checks the state's size, also while a pass runs. */
export class SpaceKeeper {
  readonly #options: SpaceKeeperOptions;
  readonly #erasure: ErasureJob;
  #pass: Pass | 'none' | 'ended' = 'none';
  #indexCause: string | undefined;
  #retry: Retry | undefined;

  constructor(options: SpaceKeeperOptions) {
    this.#options = options;
    this.#erasure = new ErasureJob(options);
  }

  /** See `Fill.indexCause`. Undefined without an alarm that some member has raised. */
  get indexCause(): string | undefined {
    return hasAlarm(this.#options.alarms.alarms, 'noSpace') ? this.#indexCause : undefined;
  }

  jobs(): Jobs {
    const reclaim: Job = {
      isDue: () => typeof this.#pass === 'object',
      step: (control) => this.#run(this.#pass as Pass, control),
    };
    const quota: Job = { step: ({ signal }) => this.#look(signal) };
    return { quota, reclaim, erasure: this.#erasure };
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { memberId, state, alarms, meter } = this.#options;
    const { reclaimer, removal, tuning } = state.current;
    const isReclaimed = this.#pass === 'ended';
    const spareBytes = await reclaimer.lastingSpareBytes();
    const fill = await meter.measure();
    if (signal.aborted || fill === undefined) return;
    const isDiskTight = isTight(fill.sizes, spareBytes, tuning);
    const isUp = hasAlarm(alarms.alarms, 'noSpace', memberId);
    const isFull = fill.exceeds(isUp ? ROOM : 1);
    removal.isUrgent = fill.exceeds(FILLED);
    this.#indexCause = fill.indexCause();
    if (isReclaimed) this.#pass = 'none';
    const mode = this.#pass === 'none' ? this.#duePass(fill, { isUp, isDiskTight }) : undefined;
    if (mode !== undefined) {
      this.#pass = { mode, isForced: isUp };
      // A short pass can make the alarm unnecessary. During a long one the state must not grow.
      if (isFull && !isReclaimed && this.#indexCause === undefined) return;
    }
    if (isUp && !isFull) mark('quota raised and cleared');
    alarms.set({ kind: 'noSpace', memberId }, isFull, this.#indexCause);
  }

  #duePass(
    { sizes }: Fill,
    { isUp, isDiskTight }: { isUp: boolean; isDiskTight: boolean },
  ): ReclaimMode | undefined {
    const { state, clock, meter, quotaBytes } = this.#options;
    const { retainer, tuning } = state.current;
    const retry = this.#retry;
    const isPostponed =
      retry !== undefined &&
      clock.monotonicMs() < retry.atMs &&
      retry.wanted === retainer.passes.wanted;
    // Under the alarm, only a pass that was not forced is repeated at once.
    if (isPostponed && (!isUp || retry.isForced)) return undefined;
    const wanted = isPostponed ? undefined : (wantedPassOf(state.current) ?? retry?.mode);
    if (wanted !== undefined) return wanted;
    const waste = { ...sizes, deadBytesMax: meter.deadBytesMax, isDiskTight };
    if (threatensQuota(waste, quotaBytes, isUp ? ROOM * quotaBytes : quotaBytes)) return 'rewrite';
    return isWasteful(waste, tuning) ? 'reclaim' : undefined;
  }

  async #run({ mode, isForced }: Pass, { signal, pause }: StepControl): Promise<void> {
    const { state, clock, logger, meter } = this.#options;
    const { compactor, retainer, reclaimer, tuning } = state.current;
    const { compactDone } = compactor;
    const removedBytes = state.current.removedBytes();
    const wanted = wantedPassOf(state.current) === mode ? retainer.passes.wanted : undefined;
    if (wanted) retainer.passes.wanted = undefined;
    // Under the alarm, clients wait for this very pass.
    const betweenPieces = isForced ? undefined : () => pause(0, Infinity);
    const options = { isForced, pause: betweenPieces, below: compactor.touchedBelow };
    const obstacle = await obstacleOf(reclaimer.pass(mode, options));
    this.#pass = obstacle === undefined ? 'ended' : 'none';
    // A member that stops skips the pieces that would have to wait.
    if (signal.aborted || reclaimer !== state.current.reclaimer) return;
    if (obstacle !== undefined) {
      if (wanted && retainer.passes.wanted?.mode !== 'rewrite') retainer.passes.wanted = wanted;
      if (!this.#retry) logger.warn('postponed the rewrite of the tables', { cause: obstacle });
      const { retryMs } = tuning.reclaim;
      const failures = this.#retry?.failures ?? 0;
      const waitMs = backoff({ first: retryMs, max: RETRY_FACTOR_MAX * retryMs }, failures);
      const atMs = clock.monotonicMs() + waitMs;
      this.#retry = {
        mode,
        isForced,
        atMs,
        failures: failures + 1,
        wanted: retainer.passes.wanted,
      };
      return;
    }
    this.#retry = undefined;
    meter.reclaimed(removedBytes);
    retainer.passes.reclaimed();
    mark('pass over the files');
    if (wanted?.mode === 'rewrite') this.#erasure.rewritten(compactDone);
  }
}

/** Why a pass has not finished; undefined if it has. */
async function obstacleOf(pass: Promise<boolean>): Promise<string | undefined> {
  try {
    return (await pass) ? undefined : 'a merge has run out of disk space or file descriptors';
  } catch (error) {
    if (!hasCode(error, 'STORE_NO_SPACE')) throw error;
    return error.message;
  }
}

/** The pass that the retainer wants, once the records that it is meant to drop are removed. */
function wantedPassOf({ retainer, removal }: StateStore): ReclaimMode | undefined {
  const { wanted } = retainer.passes;
  return wanted && removal.isDoneBelow(wanted.revision) ? wanted.mode : undefined;
}
