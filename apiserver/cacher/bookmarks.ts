/**
 * Schedules a watcher's bookmarks (K15): about every minute, and once shortly before its timeout.
 * Each one first fetches the store's current revision, so that the watch of an idle resource
 * advances too and its position is not compacted away.
 */
import type { Flow } from '../../base/async/scheduler';
import type { Cancel, Clock } from '../../base/ports/clock';
import { LAST_BOOKMARK_MS } from '../storage/index';
import type { CacheWatcher } from './cache-watcher';
import type { FreshnessGate } from './freshness';

/**
 * A watch that resumes this far behind gets a bookmark at once. After another minute without one,
 * its position would be too old to resume a second time.
 */
export const LATE_RESUME_MS = 5_000;

/** Sends bookmarks until cancelled. */
export function startBookmarks(options: {
  readonly watcher: CacheWatcher;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly periodMs: number;
  readonly freshness: Pick<FreshnessGate, 'consistent' | 'recent'>;
  /** Queues a bookmark. It must read the revision then, or later events could get ahead of it. */
  readonly send: () => void;
}): Cancel {
  const { watcher, flow, clock, periodMs, freshness, send } = options;
  const { bookmarks, timeoutMs } = watcher.request;
  if (!bookmarks) return () => undefined;
  let isOver = false;
  let cancelNext: Cancel = () => undefined;
  const sendAfter = (refresh: Promise<boolean>): void => {
    // `refresh` never fails: if the store is unreachable, the revision stays unchanged.
    void refresh.then(async () => {
      // Watches that resumed together after a failover keep their timers in step.
      await flow.shortTurn();
      if (!isOver) send();
    });
  };
  const arm = (): void => {
    cancelNext = clock.after(periodMs, () => {
      // With a request each, 5,000 watches would ask the store 83 times a second.
      sendAfter(freshness.recent());
      arm();
    });
  };
  arm();
  const lastMs = timeoutMs === undefined ? 0 : timeoutMs - LAST_BOOKMARK_MS;
  const cancelLast =
    lastMs > 0 ? clock.after(lastMs, () => sendAfter(freshness.consistent())) : () => undefined;
  return () => {
    isOver = true;
    cancelNext();
    cancelLast();
  };
}
