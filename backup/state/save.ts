/** Saves a snapshot of a running store to a file. */
import { CommandError } from '../../base/failure';
import type { Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import { isStoreError } from '../../store';
import { SnapshotCheck } from '../../store/state';
import { openRemoteSnapshot, type SnapshotReading } from '../../store/wire';
import { backupCheckOf, type BackupCheck } from '../file/backup-check';
import { beforeLastElection, lineageOfReading } from '../file/lineage';
import { writeSnapshotFile, type SnapshotFile } from '../file/snapshot-file';
import type { OnProgress } from '../file/progress';

/** Where to get the snapshot. */
export interface SaveOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly endpoints: readonly string[];
  /** Accept one replica's possibly stale state; works without quorum. */
  readonly serializable: boolean;
  /** The endpoint serves a temporary copy of a closed store. */
  readonly isCopy?: boolean | undefined;
  /** Writes another format than keelson's. */
  readonly write?: typeof writeSnapshotFile;
  readonly onProgress?: OnProgress | undefined;
}

type WriteOptions = Pick<SaveOptions, 'clock' | 'isCopy' | 'onProgress' | 'write'>;

/** A snapshot file whose contents passed all checks. */
export interface CheckedSnapshot {
  readonly file: Pick<SnapshotFile, 'path' | 'bytes' | 'madeMs'>;
  readonly check: BackupCheck;
}

/** The idle timeout. */
const SILENCE_MS = 20_000;

/** Saves a snapshot from the first endpoint that delivers a complete one. */
export async function downloadSnapshot(
  path: string,
  options: SaveOptions,
): Promise<CheckedSnapshot> {
  const reasons: string[] = [];
  // Each attempt starts over, because two replicas' snapshots are at different revisions.
  for (const address of options.endpoints) {
    try {
      return await saveFrom(address, path, options);
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (error.code === 'STORE_AUTH_REFUSED') {
        throw new CommandError(`${error.message}. A snapshot requires a user with the root role.`);
      }
      reasons.push(`${address}: ${error.message}`);
    }
  }
  throw new CommandError(
    `No replica provided a snapshot. ${reasons.join('; ')}. To save a member that has lost its ` +
      'quorum, or serves none, stop it, and run keelson snapshot salvage DIRECTORY FILE.',
  );
}

/** Saves the snapshot of one replica, and fails with that replica's error. */
export async function saveFrom(
  address: string,
  path: string,
  options: Omit<SaveOptions, 'endpoints'>,
): Promise<CheckedSnapshot> {
  const { network, clock, serializable } = options;
  const source = { network, clock, address, serializable, silenceMs: SILENCE_MS };
  return saveReading(await openRemoteSnapshot(source), path, options);
}

/**
 * Saves a snapshot in the process of its member, and closes it. The member has compared the records
 * with its index, and its memory budget has no room for a second one.
 */
export function saveOwnReading(
  reading: SnapshotReading,
  path: string,
  options: WriteOptions,
): Promise<CheckedSnapshot> {
  return saveReading(reading, path, options, (header) => new SnapshotCheck(header));
}

/** Saves an open snapshot, and closes it. */
export async function saveReading(
  reading: SnapshotReading,
  path: string,
  options: WriteOptions,
  checkOf: (header: Uint8Array) => BackupCheck = backupCheckOf,
): Promise<CheckedSnapshot> {
  const { clock, onProgress, write = writeSnapshotFile } = options;
  try {
    const served = lineageOfReading(reading);
    const lineage = served && options.isCopy === true ? beforeLastElection(served) : served;
    const head = { madeMs: clock.wallMs(), header: reading.header, lineage };
    const check = checkOf(reading.header);
    const bytes = await write(path, head, checkedPieces(reading, check, onProgress));
    return { file: { path, bytes, madeMs: head.madeMs }, check };
  } finally {
    reading.close();
  }
}

/** Verifies the stream, so that a corrupt snapshot never gets the final file name. */
export async function* checkedPieces(
  reading: Pick<SnapshotReading, 'next'>,
  check: BackupCheck,
  onProgress?: OnProgress,
): AsyncGenerator<Uint8Array> {
  for (;;) {
    const piece = await reading.next();
    if (piece === undefined) break;
    check.look(piece);
    onProgress?.('saving', check.offset);
    yield piece;
  }
  check.finish();
}
