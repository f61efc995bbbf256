/** Every bound of the watch cache, with its unit; tests pass smaller ones. */

/** The limits of one resource's watch cache. */
export interface CacherLimits {
  /** The ring of events has room for at least and at most so many (K14). */
  readonly historyEventsMin: number;
  readonly historyEventsMax: number;
  /** Byte limit on past states. Above it, the oldest events are dropped whatever their age. */
  readonly historyBytesMax: number;
  /** The ring doubles when full of events younger than this: the bookmark period plus 15 s. */
  readonly historyFreshMs: number;
  /** For so long after it is filled, a cache loads earlier events if a watch needs them. */
  readonly historyLoadMs: number;
  /** How long a read waits for the cache to reach a revision (K7, K8). */
  readonly freshnessWaitMs: number;
  /** How long a single-object read waits for the cache before it falls back to the store. */
  readonly objectWaitMs: number;
  /** Interval between progress requests while a read waits for a revision (K7). */
  readonly progressPeriodMs: number;
  /** The most events that an exact read undoes. Beyond that, the store serves it (K22). */
  readonly exactUndoEventsMax: number;
  /** A list that began this long ago continues in the store, which may have compacted it (K13). */
  readonly continueCachedMs: number;
  /** A continue token expires at this age, even if the store still has the revision. */
  readonly continueExpiresMs: number;
  /** A watcher with more queued events is slow, and has a grace period to catch up. */
  readonly watcherQueueSoft: number;
  /** A watcher with this many queued events is terminated at once (K20). */
  readonly watcherQueueMax: number;
  /** A watcher whose queued objects exceed this size is terminated at once. */
  readonly watcherQueueBytesMax: number;
  readonly slowWatcherGraceMs: number;
  readonly bookmarkPeriodMs: number;
  /** Interval between freshness checks. Well below the history that compaction keeps. */
  readonly idleProgressMs: number;
  /** A cache whose check has not passed after this long reloads and fails readiness. */
  readonly staleAfterMs: number;
  /** Interval between retries of undecodable values, whose encryption key may be back (K81). */
  readonly decodeAgainMs: number;
  /** Pairs read at a time when the cache is filled. The store's client decodes them in one step. */
  readonly listPageSize: number;
  /** Backoff after store failures: doubles from the minimum to the maximum. */
  readonly retryMsMin: number;
  readonly retryMsMax: number;
}

/** Kubernetes' numbers where it has them. */
export const DEFAULT_CACHER_LIMITS: CacherLimits = {
  historyEventsMin: 100,
  historyEventsMax: 102_400,
  historyBytesMax: 128 * 1024 * 1024,
  historyFreshMs: 75_000,
  historyLoadMs: 120_000,
  freshnessWaitMs: 3_000,
  objectWaitMs: 500,
  progressPeriodMs: 100,
  exactUndoEventsMax: 20_000,
  continueCachedMs: 300_000,
  continueExpiresMs: Infinity,
  watcherQueueSoft: 1_000,
  watcherQueueMax: 10_000,
  watcherQueueBytesMax: 64 * 1024 * 1024,
  slowWatcherGraceMs: 1_000,
  bookmarkPeriodMs: 60_000,
  idleProgressMs: 10_000,
  staleAfterMs: 20_000,
  decodeAgainMs: 5_000,
  listPageSize: 500,
  retryMsMin: 50,
  retryMsMax: 2_000,
};
