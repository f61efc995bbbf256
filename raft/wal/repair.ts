/**
 * Goes on with what is left of a damaged log (spec: raft 4.5 step 7): for the only member of a
 * cluster, whom nobody can bring up to date. Acknowledged entries may be lost, so it happens on
 * request alone. The log gets a new log id; the old files stay beside it.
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
  /** What is applied, with the configuration there: nothing of it is lost. */
  readonly applied: SnapshotMeta;
}

/** What became of it. */
export interface RepairResult {
  /** Where the old files are now. */
  readonly keptAt: string;
  /** The log goes on after this index. */
  readonly lastIndex: number;
  /** At least so many entries, which were in the log once, are in neither log nor state. */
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
  const keptAt = await freeName(options);
  await disk.rename(directory, keptAt);
  await disk.rename(fresh, directory);
  await disk.syncDirectory('');
  return { keptAt, lastIndex, lostEntries: Math.max(0, report.highest.index - lastIndex) };
}

/** Fills the new log; gives where it ends. */
async function copyLog(wal: Wal, report: LogReport, applied: SnapshotMeta): Promise<number> {
  const { log, highest } = report;
  const commitIndex = Math.max(report.hardState?.commitIndex ?? 0, applied.index) as Index;
  const term = Math.max(highest.term, applied.term, log.termAt(log.lastIndex()) ?? 0) as Term;
  const hardState: HardState = { term, vote: undefined, commitIndex };
  const base = (log.firstIndex() - 1) as Index;
  const baseTerm = log.termAt(base) ?? (0 as Term);
  // What the state machine has is never given up, and entries that continue it are kept.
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

async function freeName({ disk, directory }: RepairOptions): Promise<string> {
  const names = await disk.list('');
  for (let number = 1; ; number++) {
    const name = `${directory}.damaged-${String(number)}`;
    if (!names.includes(name)) return name;
  }
}
