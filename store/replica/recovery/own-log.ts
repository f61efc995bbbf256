/**
 * Ties a sole member's state to its WAL. Two foundings with the same settings have the same IDs, so
 * the state of one would take the entries of the other. No peer would notice.
 */
import { basename, dirname } from 'node:path';
import { bytesId } from '../../../base/encoding/bytes';
import { isHexId } from '../../../base/encoding/hex-id';
import type { Disk } from '../../../base/ports/disk';
import { storeError } from '../../errors';
import type { StateStore } from '../../state';

/** Throws if the state has run with another WAL. Otherwise it notes this one. */
export async function requireOwnLog(disk: Disk, state: StateStore, logId: string): Promise<void> {
  if (state.checks.ownLogId() === logId) return;
  if (await hasOtherLog(disk, state, logId)) {
    throw storeError('STORE_INVALID', describeOtherLog(dirname(dirname(state.location))));
  }
  await state.checks.noteOwnLogId(logId);
  await disk.remove(olderFileOf(state));
}

/** Whether the state has run with another WAL than `logId`. */
export async function hasOtherLog(disk: Disk, state: StateStore, logId: string): Promise<boolean> {
  const noted = state.checks.ownLogId();
  if (noted !== undefined) return noted !== logId;
  const older = bytesId((await disk.readFile(olderFileOf(state))) ?? new Uint8Array());
  // Two random IDs differ in nearly all digits, and a flipped bit changes one.
  const differing = Array.from(older).filter((digit, i) => digit !== logId[i]);
  return isHexId(older) && differing.length > older.length / 2;
}

export function describeOtherLog(directory: string): string {
  return (
    `The folders state and wal in ${directory} are from different stores, as when an earlier ` +
    'copy is put over a new store. Nothing was applied. Move the directory aside, and put a ' +
    'whole copy in its place'
  );
}

/** Where 0.10.0 kept the ID, without a checksum. */
function olderFileOf({ location }: StateStore): string {
  return `state/${basename(location)}/wal-id`;
}
