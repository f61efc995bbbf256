/**
 * Ties a sole member's state to its WAL. Two foundings with the same settings have the same IDs, so
 * the state of one would take the entries of the other. No peer would notice.
 */
import { basename, dirname } from 'node:path';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { isHexId } from '../../../base/encoding/hex-id';
import { isNoSpace } from '../../../base/no-space';
import type { Disk } from '../../../base/ports/disk';
import { storeError } from '../../errors';

/** Among LevelDB's files, so that a new state begins without it. */
const FILE = 'wal-id';

/** Throws if the state has run with another WAL. Otherwise it notes this one. */
export async function requireOwnLog(
  disk: Disk,
  stateLocation: string,
  logId: string,
): Promise<void> {
  const path = `state/${basename(stateLocation)}/${FILE}`;
  const noted = bytesId((await disk.readFile(path)) ?? new Uint8Array());
  if (noted === logId) return;
  if (isHexId(noted)) {
    const directory = dirname(dirname(stateLocation));
    throw storeError(
      'STORE_INVALID',
      `The folders state and wal in ${directory} are from different stores, as when an earlier ` +
        'copy is put over a new store. Nothing was applied. Move the directory aside, and put a ' +
        'whole copy in its place',
    );
  }
  await disk.replaceFile(path, utf8(logId)).catch((error: unknown) => {
    // A full disk must not prevent a start (R67). The next one tries again.
    if (!isNoSpace(error)) throw error;
  });
}

/** Lets the state take any WAL at its next start. A repair may give the WAL a new ID. */
export async function forgetOwnLog(disk: Disk): Promise<void> {
  for (const generation of await disk.list('state')) {
    if (!/^\d+$/.test(generation)) continue;
    await disk.remove(`state/${generation}/${FILE}`);
    await disk.syncDirectory(`state/${generation}`);
  }
}
