/** Advances a cluster's clock from timer to timer, and lets the controllers finish at each. */
import { ApiError } from '../../../apiserver/machinery/status';
import { formatTime } from '../../../apiserver/machinery/time';
import type { ClusterClock } from './cluster-clock';

/** The most steps that one advance may take. A run of a CronJob is one step of about 20 writes. */
export const STEPS_MAX = 500;

export interface AdvanceParts {
  readonly clock: ClusterClock;
  /** Resolves with false if the controllers do not become idle in time. */
  readonly idle: () => Promise<boolean>;
  /** Stops the advance, which then rejects with the reason. */
  readonly signal: AbortSignal;
}

/**
 * Resolves when `ms` have passed in the cluster and all that was due in them is done. If it
 * rejects, the clock stays where it got to, and nothing before that time was skipped.
 */
export async function advance({ clock, idle, signal }: AdvanceParts, ms: number): Promise<void> {
  // Real time passes meanwhile, and counts towards the target.
  const targetMs = clock.monotonicMs() + ms;
  let steps = 0;
  for (;;) {
    const isIdle = await idle();
    signal.throwIfAborted();
    if (!isIdle) throw stopped(clock, 'the controllers did not become idle');
    const dueMs = clock.nextDueMs;
    if (dueMs === undefined || dueMs > targetMs) break;
    if (steps === STEPS_MAX) {
      throw stopped(
        clock,
        `one advance runs at most ${STEPS_MAX} steps, such as runs of a CronJob`,
      );
    }
    if (runSecond(clock, { dueMs, targetMs })) steps += 1;
  }
  clock.jumpTo(targetMs);
}

/**
 * One step: the next timer, and the others within its second of wall time, which no timestamp could
 * tell apart. Thousands of Pods thus restart in one step. Returns false if only TTLs ended.
 */
function runSecond(
  clock: ClusterClock,
  { dueMs, targetMs }: { readonly dueMs: number; readonly targetMs: number },
): boolean {
  // The extra millisecond covers the rounding of the wall time that a delay was computed from.
  let hasRunScheduled = clock.jumpTo(dueMs + 1);
  const endMs = Math.min(targetMs, clock.monotonicMs() + 998 - (clock.wallMs() % 1_000));
  for (let next = clock.nextDueMs; next !== undefined && next <= endMs; next = clock.nextDueMs) {
    if (clock.jumpTo(next + 1)) hasRunScheduled = true;
  }
  return hasRunScheduled;
}

function stopped(clock: ClusterClock, why: string): ApiError {
  const message = `the clock stopped at ${formatTime(clock.wallMs())}: ${why}. Advance it again to go on.`;
  return new ApiError({ code: 422, reason: 'Invalid', message });
}
