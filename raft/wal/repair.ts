/**
 * Rebuilds a damaged log from its readable part, for a single-member cluster, which has no peer to
 * recover from. Acknowledged entries may be lost, so it runs only on request. The new log gets a
 * new log id; the old files are kept beside it.
 */
import type { HardState, Index, SnapshotMeta, Term } from '../core';
import { raftError } from '../errors';
import { inspectLog, requireSegments, type LogReport } from './inspect';
import { openWal, type Wal, type WalOptions } from './wal';

/** Where the log is, and what the state machine has. */
export interface RepairOptions extends Pick<
  WalOptions,
  'disk' | 'directory' | 'clusterId' | 'memberId' | 'clock' | 'random' | 'logger' | 'segmentBytes'
> {
  /** The state machine's applied position and configuration; nothing up to it is lost. */
  readonly applied: SnapshotMeta;
}

/** What {@link repairLog} kept and lost. */
export interface RepairResult {
  /** Where the old files are now. */
  readonly keptAt: string;
  /** The last index of the repaired log. */
  readonly lastIndex: number;
  /** A lower bound on the entries that are now in neither the log nor the state. */
  readonly lostEntries: number;
}

/** Replaces the log by its readable part, or by the applied state where that is ahead. */
export async function repairLog(options: RepairOptions): Promise<RepairResult> {
  const { disk, directory, applied } = options;
  if (applied.confState.voters.length !== 1 || applied.confState.learners.length > 0) {
    throw raftError(
      'RAFT_LOG_DAMAGED',
      'WAL repair is only safe in a single-member cluster: this member may have voted, and its ' +
        'peers still have the data. Replace it: keelson member remove, then keelson member add ' +
        'with a new name',
    );
  }
  const report = await inspectLog(disk, directory);
  requireSegments(report, directory);
  const fresh = `${directory}.new`;
  await disk.remove(fresh);
  const wal = await openWal({ ...options, directory: fresh });
  const lastIndex = await copyLog(wal, report, applied);
  await wal.close();
  const keptAt = await unusedDirectoryName(options);
  await disk.rename(directory, keptAt);
  await disk.syncDirectory('');
  await disk.rename(fresh, directory);
  await disk.syncDirectory('');
  return { keptAt, lastIndex, lostEntries: Math.max(0, report.highest.index - lastIndex) };
}

/** Fills the new log; returns its last index. */
async function copyLog(wal: Wal, report: LogReport, applied: SnapshotMeta): Promise<number> {
  const { log, highest } = report;
  const commitIndex = Math.max(report.hardState?.commitIndex ?? 0, applied.index) as Index;
  const term = Math.max(highest.term, applied.term, log.termAt(log.lastIndex()) ?? 0) as Term;
  const hardState: HardState = { term, vote: undefined, commitIndex };
  const base = (log.firstIndex() - 1) as Index;
  const baseTerm = log.termAt(base) ?? (0 as Term);
  // Applied state is always kept, and so are the entries that continue it.
  const isContinued = log.termAt(applied.index) === applied.term;
  if (isContinued && base > 0) {
    await wal.installSnapshot({ ...applied, index: base, term: baseTerm }, hardState);
  }
  if (isContinued) {
    const entries = log.entries((base + 1) as Index, (log.lastIndex() + 1) as Index, Infinity);
    await new Promise<void>((resolve, reject) => {
      void wal.whenFailed.then(reject);
      wal.save({ hardState, entries, mustSync: true, onDurable: resolve });
    });
  } else if (applied.index > 0) {
    await wal.installSnapshot(applied, hardState);
  }
  return wal.log.lastIndex();
}

async function unusedDirectoryName({ disk, directory }: RepairOptions): Promise<string> {
  const names = await disk.list('');
  // Above all others, so that the newest can be found after an interruption.
  const prefix = `${directory}.damaged-`;
  const numbers = names
    .filter((name) => name.startsWith(prefix))
    .map((name) => Number(name.slice(prefix.length)) || 0);
  return `${prefix}${Math.max(0, ...numbers) + 1}`;
}
