/**
 * How much of the applied log is kept for lagging members (R40). A member that needs released
 * entries gets a snapshot; keeping a tail avoids that after a short outage. The log is also held in
 * memory, so a byte limit overrides the tail.
 */
import type { Index } from '../core';
import type { Wal } from '../wal';
import type { AnyStateMachine } from './state-machine';

/** Bounds of the log that is held in memory and on disk. */
export interface LogRetention {
  /** Applied entries to keep after a release, if the byte limit allows. */
  readonly catchUpEntries: number;
  /** The minimum number of entries worth releasing; smaller releases are mostly overhead. */
  readonly releaseEveryEntries: number;
  /**
   * Above this size the log is released down to two thirds of it, even into the tail. Each entry
   * counts as its data plus 200 bytes.
   */
  readonly releaseEveryBytes: number;
}

/**
 * Keeps 5,000 entries; releases every 10,000, or at 24 MiB down to 16. At 1,600 objects of 3 KB a
 * second, that covers an outage of 3 s. Limits of 64 and 32 MiB cost a starting member 37 MB more
 * memory, and a snapshot is soon cheaper than that many entries.
 */
export const DEFAULT_LOG_RETENTION: LogRetention = {
  catchUpEntries: 5_000,
  releaseEveryEntries: 10_000,
  releaseEveryBytes: 24 * 1024 * 1024,
};

/** What an entry costs in memory beside its data. */
const ENTRY_OVERHEAD_BYTES = 200;
/** The log may grow to this multiple of `releaseEveryBytes` for active, lagging members. */
const LAGGING_FACTOR = 4;
/** The newest entries may still be in flight to members, so keep them whatever their size. */
const ENTRIES_MIN = 16;

/** The facts about the log that {@link releasableIndex} decides on. */
export interface HeldLog {
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  readonly dataBytes: number;
  /**
   * The log is never released beyond this, whatever its size (R40). After a power failure the state
   * needs the later entries again.
   */
  readonly durableAppliedIndex: Index;
  /** An active member still needs the entries after this; Infinity if none is behind. */
  readonly neededIndex: () => number;
}

/** The index up to which the log is to be released now; undefined for not yet. */
export function releasableIndex(log: HeldLog, retention: LogRetention): Index | undefined {
  const { firstIndex, lastIndex, dataBytes, durableAppliedIndex } = log;
  const { catchUpEntries, releaseEveryEntries, releaseEveryBytes } = retention;
  const count = lastIndex - firstIndex + 1;
  if (count === 0) return undefined;
  const held = firstIndex - 1;
  const byCount = durableAppliedIndex - catchUpEntries;
  let wanted = byCount - held >= releaseEveryEntries ? byCount : held;
  const weight = dataBytes + count * ENTRY_OVERHEAD_BYTES;
  if (weight > releaseEveryBytes) {
    // Estimate from the average size: exact sizes need a scan, and the limit is a soft one.
    const surplus = Math.ceil(((weight - (releaseEveryBytes * 2) / 3) / weight) * count);
    wanted = Math.max(wanted, held + surplus);
  }
  const tail = Math.min(catchUpEntries, ENTRIES_MIN);
  const allowed = Math.min(wanted, durableAppliedIndex - tail) as Index;
  if (allowed < firstIndex) return undefined;
  const neededIndex = log.neededIndex();
  // A snapshot's receiver needs the entries after it, or it would need snapshots forever.
  const isAwaited = weight <= releaseEveryBytes * LAGGING_FACTOR && neededIndex < allowed;
  if (!isAwaited) return allowed;
  // A release copies the remaining entries, so do not release at each step of that member.
  return neededIndex - held >= count / 8 ? (neededIndex as Index) : undefined;
}

/** Releases what {@link releasableIndex} allows, if anything; rejects if the WAL fails. */
export function releaseLog(
  wal: Wal,
  stateMachine: AnyStateMachine,
  retention: LogRetention,
  neededIndex: () => number,
): Promise<void> | undefined {
  const { log } = wal;
  const held: HeldLog = {
    firstIndex: log.firstIndex(),
    lastIndex: log.lastIndex(),
    dataBytes: log.dataBytes,
    durableAppliedIndex: stateMachine.durableAppliedIndex(),
    neededIndex,
  };
  const index = releasableIndex(held, retention);
  return index === undefined ? undefined : wal.releaseUpTo(index);
}
