/** Keeps a backup from filling the disk of the store that it saves (S78). */
import { stat, statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CommandError } from '../../../base/failure';
import { writeSnapshotFile } from '../../../store/backup/snapshot-file';

const MIB = 1024 * 1024;
/** What a member's writes need: its next flush, and the share that background work leaves. */
const RESERVE_BYTES = 48 * MIB;
/** A small backup has to leave less, so that it still succeeds on a small disk. */
const RESERVE_PER_BYTE = 8;

/** The free bytes on the file system of a path. */
export type FreeBytes = (path: string) => Promise<number>;

/** Writes snapshot files, and fails for one that takes the last space beside `dataDirectory`. */
export function leavingRoom(
  dataDirectory: string,
  freeBytes: FreeBytes = realFreeBytes,
): typeof writeSnapshotFile {
  return async (path, head, pieces) => {
    const directory = dirname(path);
    const [data, target] = await Promise.all([stat(dataDirectory), stat(directory)]);
    async function* checked(): AsyncGenerator<Uint8Array> {
      let bytes = 0;
      for await (const piece of pieces) {
        bytes += piece.length;
        const reserveBytes = Math.min(RESERVE_BYTES, RESERVE_PER_BYTE * bytes);
        if (bytes > MIB && (await freeBytes(directory)) < piece.length + reserveBytes) {
          throw new CommandError(
            "The backup would fill the disk of the store's data. Free space, or use another disk.",
          );
        }
        yield piece;
      }
    }
    return writeSnapshotFile(path, head, data.dev === target.dev ? checked() : pieces);
  };
}

async function realFreeBytes(path: string): Promise<number> {
  const { blocks, bavail, bsize } = await statfs(path);
  // Some file systems report no size.
  return blocks === 0 ? Infinity : bavail * bsize;
}
