/** Repairs the corrupt WAL of a single-member cluster, which has no peer to recover from. */
import { CommandError } from '../../base/failure';
import { inspectLog, repairLog, type Index, type SnapshotMeta, type Term } from '../../raft';
import { StateStore } from '../state';
import { walOptions, type OfflineMember } from './offline-member';

/** Replaces a corrupt WAL with its readable part. Acknowledged entries may be lost. */
export async function repairWal(member: OfflineMember): ReturnType<typeof repairLog> {
  const { disk, location } = member;
  await undoInterruptedRepair(member);
  const report = await inspectLog(disk, 'wal');
  if (report.segments.length === 0) {
    throw new CommandError(`No WAL segments found in ${location}/wal: nothing to repair.`);
  }
  if (report.damage === undefined) {
    throw new CommandError(`No corruption found in ${location}/wal: nothing was changed.`);
  }
  return repairLog({ ...walOptions(member), applied: await readApplied(member) });
}

/** A repair that ended between its two renames left no WAL. Puts the corrupt one back. */
async function undoInterruptedRepair({ disk }: OfflineMember): Promise<void> {
  const names = await disk.list('');
  const kept = names.filter((name) => /^wal\.damaged-\d+$/.test(name));
  const last = kept.sort((a, b) => a.length - b.length).at(-1);
  if (last === undefined || !names.includes('wal.new')) return;
  if ((await disk.list('wal')).length > 0) return;
  await disk.rename(last, 'wal');
  await disk.syncDirectory('');
}

/** The state's applied position and membership, from which the repaired WAL can start. */
async function readApplied(member: OfflineMember): Promise<SnapshotMeta> {
  const { disk, engines, location, clusterId } = member;
  if (!(await disk.list('')).includes('state')) {
    throw new CommandError(
      `Cannot repair ${location}: state/ is missing, so the cluster membership is unknown.`,
    );
  }
  const state = await StateStore.open({ engine: await engines.open(), clusterId });
  const { index, term, confState } = state.applied();
  if (confState.voters.length === 0) {
    throw new CommandError(`Cannot repair ${location}: its state records no cluster membership.`);
  }
  return { index: index as Index, term: term as Term, confState } as SnapshotMeta;
}
