/**
 * Detects a watch that stalls without failing. A check requests the store's current revision and
 * passes once the cache has reached it. This also keeps an idle cache ahead of compaction.
 */
import type { Flow } from '../../base/async/scheduler';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import type { Revision } from '../../store/index';
import type { CacherLimits } from './limits';

export interface WatchdogOptions {
  readonly clock: Clock;
  readonly limits: CacherLimits;
  readonly flow: Flow;
  readonly cache: { readonly revision: Revision };
  readonly requestProgress: () => Promise<Revision>;
  readonly onFresh: () => void;
  readonly onStale: () => void;
}

const STEP_MS = 1_000;

/** Checks a cache periodically until cancelled. */
export function startWatchdog(options: WatchdogOptions): Cancel {
  const stopped = new AbortController();
  void run(options, stopped.signal);
  return () => stopped.abort();
}

async function run(options: WatchdogOptions, signal: AbortSignal): Promise<void> {
  const { clock, limits, flow } = options;
  for (;;) {
    // All caches check at the same instant, so they share a wake-up.
    const waitMs = limits.idleProgressMs - (clock.monotonicMs() % limits.idleProgressMs);
    await delay(clock, waitMs, signal);
    // There may be hundreds. This wait comes first, so that it does not count against the cache.
    await flow.turn();
    const isFresh = await check(options, signal);
    if (signal.aborted) return;
    if (isFresh) options.onFresh();
    else options.onStale();
  }
}

/** Counts steps instead of elapsed time, so a suspended or starved process raises no alarm. */
async function check(options: WatchdogOptions, signal: AbortSignal): Promise<boolean> {
  const { clock, limits, cache } = options;
  let target = Infinity;
  let pending: Promise<void> | undefined;
  const settle = (revision: number): void => {
    // The first response counts: a busy cache may always trail the latest one.
    target = Math.min(target, revision);
    pending = undefined;
  };
  for (let step = 0; step * STEP_MS < limits.staleAfterMs && !signal.aborted; step++) {
    pending ??= options.requestProgress().then(settle, () => settle(Infinity));
    await delay(clock, STEP_MS, signal);
    if (cache.revision >= target) return true;
  }
  return false;
}
