/** What maintenance runs when. `scheduler.ts` enforces this table, and nothing else decides it. */

/** The background jobs of a store. */
export type JobName =
  | 'quota'
  | 'alarmCompaction'
  | 'comparison'
  | 'release'
  | 'overtake'
  | 'verification'
  | 'compaction'
  | 'reclaim'
  | 'erasure'
  | 'backlog'
  | 'storedIndex'
  | 'idleFlush'
  | 'damageSearch'
  | 'receivedCheck'
  | 'scrub';

/** When a job's step may start. */
export interface JobRule {
  /** From falling due to the step. With 0 no timer is involved, since tests may fake them. */
  readonly delayMs: number;
  /** In place of `delayMs`, before the first step. */
  readonly firstMs?: number;
  /** In place of `delayMs`, after a step that was aborted. Without it, that is a failure. */
  readonly retryMs?: number;
  /** The delay is longer by up to this share, so that members do not all run it together. */
  readonly jitter?: number;
  /** The job does not start while one of these jobs is in a step. */
  readonly waitsFor?: readonly JobName[];
  /** No other job starts in a corrupt state: a merge would spread the damage, and hide it (S7). */
  readonly runsWhenDamaged?: true;
}

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;

/** Highest priority first: jobs that are ready together start in this order. */
export const SCHEDULE: Readonly<Record<JobName, JobRule>> = {
  // These three wait for nothing, or a full or corrupt store would go on accepting writes.
  quota: { delayMs: SECOND_MS },
  alarmCompaction: { delayMs: SECOND_MS },
  comparison: { delayMs: SECOND_MS, runsWhenDamaged: true },
  release: { delayMs: SECOND_MS },
  overtake: { delayMs: SECOND_MS },
  // The engine begins it at the start. A reclaim waits for it, since its links keep old tables.
  verification: { delayMs: 0, retryMs: SECOND_MS },
  compaction: { delayMs: 0 },
  reclaim: { delayMs: 0 },
  erasure: { delayMs: 0 },
  // Reading the whole state would slow the entries that follow a snapshot.
  backlog: { delayMs: 0 },
  storedIndex: { delayMs: 0, waitsFor: ['backlog'] },
  idleFlush: { delayMs: SECOND_MS },
  // After a bad record, it finds the bad blocks, which reads then keep out of (S7).
  damageSearch: { delayMs: 0, retryMs: 5 * SECOND_MS, runsWhenDamaged: true },
  receivedCheck: { delayMs: SECOND_MS, retryMs: 10 * SECOND_MS, waitsFor: ['backlog'] },
  // The first comes soon, since the check at open skips flushed data.
  scrub: { delayMs: 60 * MINUTE_MS, firstMs: 10 * SECOND_MS, retryMs: 5 * MINUTE_MS, jitter: 0.25 },
};
