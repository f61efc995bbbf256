/**
 * Enforces one member's quota (S27). Over the quota it raises the alarm that makes all members
 * reject growth, and clears it when there is room. LevelDB frees the space of removed records only
 * when it rewrites their files, so this triggers a rewrite when it is worthwhile.
 */
import { backoff } from '../../../base/backoff';
import { hasCode } from '../../../base/error';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import { hasAlarm } from '../../alarm';
import type { ReclaimMode, StateStore } from '../../state';
import type { ServedState } from '../replica-state';
import type { AlarmKeeper } from './alarm-keeper';
import { ErasureJob, type ErasureOptions } from './erasure-job';
import type { Job, Jobs, StepControl } from './scheduler';

/** The quota and dependencies of a {@link SpaceKeeper}. */
export interface SpaceKeeperOptions extends ErasureOptions {
  readonly memberId: string;
  readonly state: ServedState;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly alarms: AlarmKeeper;
  readonly quotaBytes: number;
}

/** The alarm clears below this share of the quota, so that it does not flap. */
const ROOM = 0.9;
/** A full rewrite is worth it once the state is this many times the size of its data. */
const GROWTH = 1.5;
/** `GROWTH` counts only if more than this share was removed. Otherwise there is little to free. */
const BLOAT_SHARE = 0.1;
/**
 * A rewrite is also worth it once this share was removed: LevelDB never merges files that no write
 * touches.
 */
const REMOVED_SHARE = 0.5;
/**
 * A state that stays over the quota is rewritten in full, since a reader may have pinned what was
 * deleted: soon after a compaction, and then at doubling intervals.
 */
const REWRITE_SOON_MS = 2_000;
const REWRITE_INTERVAL_MS = { first: REWRITE_SOON_MS, max: 60_000 };
/** A further rewrite also waits this many times as long as the last took, for large states. */
const REST_FACTOR = 3;
/** The pause before a retry doubles up to this multiple. Each retry may abort a scrub. */
const RETRY_FACTOR_MAX = 32;

/** A pass that is due or running. */
interface Pass {
  readonly mode: ReclaimMode;
  /** Over the quota, or to erase: the pass then aborts a scrub that pins the old files. */
  readonly isUrgent: boolean;
  /** Under the alarm, a pass that may fill the disk is better than none. */
  readonly isForced: boolean;
}

/** A pass that has not finished. */
interface Retry {
  readonly mode: ReclaimMode;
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
  /** The least size on disk since the last pass. */
  #bytesAfterReclaim = Infinity;
  /** As of the last pass. What an earlier run has compacted may not be reclaimed yet. */
  #compactDone = 0;
  /** The state's counters as of the last pass. */
  #removedBytes = 0;
  #rewriteAtMs: number;
  #furtherRewrites = 0;
  #retry: Retry | undefined;

  constructor(options: SpaceKeeperOptions) {
    this.#options = options;
    this.#erasure = new ErasureJob(options);
    this.#rewriteAtMs = options.clock.monotonicMs() + REWRITE_SOON_MS;
  }

  jobs(): Jobs {
    const passJob = (isUrgent: boolean): Job => ({
      isDue: () => typeof this.#pass === 'object' && this.#pass.isUrgent === isUrgent,
      step: (control) => this.#run(this.#pass as Pass, control),
    });
    const quota: Job = { step: ({ signal }) => this.#look(signal) };
    const erasure = this.#erasure;
    return { quota, quotaReclaim: passJob(true), wasteReclaim: passJob(false), erasure };
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { memberId, alarms, quotaBytes } = this.#options;
    const state = this.#options.state.current;
    const isReclaimed = this.#pass === 'ended';
    const diskBytes = await state.sizeBytes();
    if (signal.aborted || state !== this.#options.state.current) return;
    const isUp = hasAlarm(alarms.alarms, 'noSpace', memberId);
    const limit = isUp ? quotaBytes * ROOM : quotaBytes;
    const isFull = Math.min(state.usedBytes(), diskBytes) > limit;
    if (isReclaimed) this.#pass = 'none';
    this.#bytesAfterReclaim = isReclaimed
      ? diskBytes
      : Math.min(this.#bytesAfterReclaim, diskBytes);
    const mode = this.#pass === 'none' ? this.#duePass(diskBytes, { limit, isUp }) : undefined;
    if (mode !== undefined) {
      this.#pass = { mode, isUrgent: diskBytes > limit || mode === 'rewrite', isForced: isUp };
      // A short pass can make the alarm unnecessary. During a long one the state must not grow.
      if (isFull && !isReclaimed) return;
    }
    if (isUp && !isFull) mark('quota raised and cleared');
    alarms.set({ kind: 'noSpace', memberId }, isFull);
  }

  #duePass(
    bytes: number,
    { limit, isUp }: { limit: number; isUp: boolean },
  ): ReclaimMode | undefined {
    const { state, clock, quotaBytes } = this.#options;
    const { compactor, retainer } = state.current;
    const retry = this.#retry;
    const isPostponed =
      retry !== undefined &&
      clock.monotonicMs() < retry.atMs &&
      retry.wanted === retainer.passes.wanted;
    if (isPostponed && !isUp) return undefined;
    const wanted = isPostponed ? undefined : (wantedPassOf(state.current) ?? retry?.mode);
    if (wanted !== undefined) return wanted;
    const isCompacted = compactor.compactDone > this.#compactDone;
    if (isCompacted && (bytes > quotaBytes * ROOM || this.#isWasteful(bytes))) return 'reclaim';
    if (
      Math.min(bytes, state.current.usedBytes()) <= limit ||
      clock.monotonicMs() < this.#rewriteAtMs
    )
      return undefined;
    return isUp ? 'rewrite' : 'reclaim';
  }

  /** Whether a pass is worth its minutes of disk work. New data must not be taken for waste. */
  #isWasteful(bytes: number): boolean {
    const { current } = this.#options.state;
    const heldBytes = current.usedBytes() + current.retainer.size.bytes;
    return bytes > current.tuning.wasteBytesMin && bytes > 2 * heldBytes;
  }

  async #run({ mode, isForced }: Pass, { signal, pause }: StepControl): Promise<void> {
    const { state, clock, logger } = this.#options;
    const startMs = clock.monotonicMs();
    const { compactDone } = state.current.compactor;
    const isFirst = compactDone > this.#compactDone;
    this.#compactDone = compactDone;
    const { retainer, reclaimer, tuning } = state.current;
    const wanted = wantedPassOf(state.current) === mode ? retainer.passes.wanted : undefined;
    if (wanted) retainer.passes.wanted = undefined;
    // Under the alarm, clients wait for this very pass.
    const betweenPieces = isForced ? undefined : () => pause(0, Infinity);
    const obstacle = await obstacleOf(reclaimer.pass(mode, { isForced, pause: betweenPieces }));
    this.#pass = obstacle === undefined ? 'ended' : 'none';
    // A member that stops skips the pieces that would have to wait.
    if (signal.aborted || reclaimer !== state.current.reclaimer) return;
    const endMs = clock.monotonicMs();
    this.#furtherRewrites = isFirst ? 0 : this.#furtherRewrites + 1;
    const intervalMs = backoff(REWRITE_INTERVAL_MS, this.#furtherRewrites);
    const restMs = isFirst ? 0 : REST_FACTOR * (endMs - startMs);
    this.#rewriteAtMs = endMs + Math.max(intervalMs, restMs);
    if (obstacle !== undefined) {
      if (wanted && retainer.passes.wanted?.mode !== 'rewrite') retainer.passes.wanted = wanted;
      if (!this.#retry) logger.warn('postponed the rewrite of the tables', { cause: obstacle });
      const { retryMs } = tuning.reclaim;
      const failures = this.#retry?.failures ?? 0;
      const atMs = endMs + backoff({ first: retryMs, max: RETRY_FACTOR_MAX * retryMs }, failures);
      this.#retry = { mode, atMs, failures: failures + 1, wanted: retainer.passes.wanted };
      return;
    }
    this.#retry = undefined;
    retainer.reclaimed();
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
function wantedPassOf({ retainer, compactor }: StateStore): ReclaimMode | undefined {
  const { wanted } = retainer.passes;
  return wanted && compactor.compactDone >= wanted.revision ? wanted.mode : undefined;
}
