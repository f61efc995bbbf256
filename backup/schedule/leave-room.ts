/**
 * Keeps a backup from filling the disk of the store that it saves (S78). Device numbers do not show
 * which directories share their free space: btrfs subvolumes, ZFS datasets and overlays differ in
 * them. So a backup ends when its own directory and one of the store are both short of space.
 */
import { dirname } from 'node:path';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node/errors';
import { freeBytesAt, freeBytesElsewhere } from '../../base/node/disk/free-bytes';
import { writeSnapshotFile } from '../file/snapshot-file';

const MIB = 1024 * 1024;
/** What a member's writes need: its next flush, and the share that background work leaves. */
const RESERVE_BYTES_MAX = 48 * MIB;
/** A small backup has to leave less, so that it still succeeds on a small disk. */
const RESERVE_PER_BYTE = 8;
/** Many small backups fill a disk too. */
const RESERVE_BYTES_MIN = 8 * MIB;

/** Measures the free bytes on the file system of a path. */
export interface FreeBytes {
  readonly ofStore: typeof freeBytesAt;
  readonly ofBackups: typeof freeBytesElsewhere;
}

/** Writes snapshot files, and fails for one that takes the last space of a `dataDirectories`. */
export function leavingRoom(
  dataDirectories: readonly string[],
  freeBytes: FreeBytes = { ofStore: freeBytesAt, ofBackups: freeBytesElsewhere },
): typeof writeSnapshotFile {
  const freeIn = (directory: string): number => {
    try {
      return freeBytes.ofStore(directory);
    } catch (error) {
      // The member runs on another machine, or has been removed.
      if (systemCode(error) === 'ENOENT') return Infinity;
      throw error;
    }
  };
  return (path, head, pieces) => {
    async function* checked(): AsyncGenerator<Uint8Array> {
      let bytes = 0;
      for await (const piece of pieces) {
        bytes += piece.length;
        const neededBytes = piece.length + reserveFor(bytes);
        const tight = dataDirectories.find((each) => freeIn(each) < neededBytes);
        if (tight !== undefined && (await freeBytes.ofBackups(dirname(path))) < neededBytes) {
          throw new CommandError(
            "The backup would fill the disk of the store's data. Free space, or use another disk.",
          );
        }
        yield piece;
      }
    }
    return writeSnapshotFile(path, head, checked());
  };
}

function reserveFor(bytes: number): number {
  return Math.min(RESERVE_BYTES_MAX, Math.max(RESERVE_BYTES_MIN, RESERVE_PER_BYTE * bytes));
}
