/**
 * How much of the applied log is kept for lagging members: a short tail in memory (R40), and a
 * longer one on disk (R113). A member that needs older entries gets a snapshot.
 */
import type { Index } from '../core';
import type { Wal } from '../wal';

/** Bounds of the log that is held in memory and on disk. */
export interface LogRetention {
  /** Applied entries to keep in memory after a release, if the byte limit allows. */
  readonly catchUpEntries: number;
  /** The minimum number of entries worth releasing; smaller releases are mostly overhead. */
  readonly releaseEveryEntries: number;
  /**
   * Above this size the log is released down to two thirds of it, even into the tail. Each entry
   * counts as its data plus 200 bytes.
   */
  readonly releaseEveryBytes: number;
  /**
   * Bytes of released entries to keep on disk, within a quarter of the free space. `auto` is twice
   * the state's size, and at least 64 MiB. Without it, they stay only while a member is catching
   * up.
   */
  readonly retainedBytes?: number | 'auto';
}

/**
 * Keeps 5,000 entries in memory; releases every 10,000, or at 24 MiB down to 16. At 1,600 objects
 * of 3 KB a second, that covers 3 s. A member that is further behind is served from disk.
 */
export const DEFAULT_LOG_RETENTION: LogRetention = {
  catchUpEntries: 5_000,
  releaseEveryEntries: 10_000,
  releaseEveryBytes: 24 * 1024 * 1024,
  retainedBytes: 'auto',
};

/** What an entry costs in memory beside its data. */
const ENTRY_OVERHEAD_BYTES = 200;
/** The newest entries may still be in flight to members, so keep them whatever their size. */
const ENTRIES_MIN = 16;
/** `auto` keeps this multiple of the state: by then a snapshot is cheaper than the entries. */
const STATE_FACTOR = 2;
const AUTO_BYTES_MIN = 64 * 1024 * 1024;

/** The bytes of released log that may stay on disk, if there is space. */
export function budgetOf({ retainedBytes = 0 }: LogRetention, stateBytes: number): number {
  if (retainedBytes !== 'auto') return retainedBytes;
  return Math.max(AUTO_BYTES_MIN, STATE_FACTOR * stateBytes);
}

/**
 * The index up to which the log is to be released from memory now; undefined for not yet. It is
 * never beyond `durableAppliedIndex`: after a power cut the state needs the later entries (R40).
 */
export function releasableIndex(
  log: Pick<Wal['log'], 'firstIndex' | 'lastIndex' | 'dataBytes'>,
  durableAppliedIndex: Index,
  retention: LogRetention,
): Index | undefined {
  const { catchUpEntries, releaseEveryEntries, releaseEveryBytes } = retention;
  const held = log.firstIndex() - 1;
  const count = log.lastIndex() - held;
  if (count === 0) return undefined;
  const byCount = durableAppliedIndex - catchUpEntries;
  let wanted = byCount - held >= releaseEveryEntries ? byCount : held;
  const weight = log.dataBytes + count * ENTRY_OVERHEAD_BYTES;
  if (weight > releaseEveryBytes) {
    // Estimate from the average size: exact sizes need a scan, and the limit is a soft one.
    const surplus = Math.ceil(((weight - (releaseEveryBytes * 2) / 3) / weight) * count);
    wanted = Math.max(wanted, held + surplus);
  }
  const tail = Math.min(catchUpEntries, ENTRIES_MIN);
  const allowed = Math.min(wanted, durableAppliedIndex - tail) as Index;
  return allowed > held ? allowed : undefined;
}
