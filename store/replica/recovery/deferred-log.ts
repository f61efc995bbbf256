/**
 * A restored member that is copied to its machine creates its log there, at its first start. A
 * second copy then has another log ID, and peers reject it (R66). With the same ID it could rejoin
 * without the votes and the acknowledged entries of the first.
 */
import type { Disk } from '../../../base/ports/disk';
import { createLog, readLogExtent, type SnapshotMeta } from '../../../raft';
import { readRecord } from '../../../raft/identity/record';
import { IDENTITY, openIdentity } from '../records/identity';

/** Where every restored state begins. */
const RESTORED_INDEX = 1;

/** Permits the next start to create the log of a restored state. */
export async function deferLog(disk: Disk): Promise<void> {
  const identity = await openIdentity({ disk });
  await identity.update({ phase: 'restored' });
}

/** Whether a state is restored and has never run, so that it may lack a log. */
export async function isLogDeferred(disk: Disk, appliedIndex: number): Promise<boolean> {
  if (appliedIndex !== RESTORED_INDEX) return false;
  const record = await readRecord(IDENTITY, disk);
  return record !== 'damaged' && record.phase === 'restored';
}

/** Creates the log if it was deferred. Can be repeated until the member's phase has changed. */
export async function createDeferredLog(
  options: Parameters<typeof createLog>[0],
  applied: SnapshotMeta,
): Promise<void> {
  const { disk, directory } = options;
  if (!(await isLogDeferred(disk, applied.index))) return;
  await disk.makeDirectory(directory);
  const log = await readLogExtent(options);
  if (log === undefined || log.lastIndex === 0) await createLog(options, applied);
}
