/** Saves a snapshot of a running store to a file. */
import { CommandError } from '../../base/failure';
import type { Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import { isStoreError } from '..';
import { SnapshotCheck } from '../state';
import { openRemoteSnapshot, type SnapshotReading } from '../wire';
import { writeSnapshotFile, type SnapshotFile } from './snapshot-file';
import type { OnProgress } from './progress';

/** Where to get the snapshot. */
export interface SaveOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly endpoints: readonly string[];
  /** Accept one replica's possibly stale state; works without quorum. */
  readonly serializable: boolean;
  readonly onProgress?: OnProgress | undefined;
}

/** A snapshot file whose contents passed all checks. */
export interface CheckedSnapshot {
  readonly file: Pick<SnapshotFile, 'path' | 'bytes' | 'madeMs'>;
  readonly check: SnapshotCheck;
}

/** A replica confirms what it gives with the leader first, through an election if it has to. */
const SILENCE_MS = 20_000;

/** Saves the state of the store as a file. */
export async function downloadSnapshot(
  path: string,
  options: SaveOptions,
): Promise<CheckedSnapshot> {
  const reasons: string[] = [];
  // One after the other, each from the begin: two replicas' snapshots are of two moments.
  for (const address of options.endpoints) {
    try {
      return await saveFrom(address, path, options);
    } catch (error) {
      if (!isStoreError(error)) throw error;
      reasons.push(`${address}: ${error.message}`);
    }
  }
  throw new CommandError(
    `No replica provided a snapshot. ${reasons.join('; ')}` +
      (options.serializable
        ? ''
        : ". If the cluster has lost quorum, --serializable saves one replica's possibly " +
          'stale state.'),
  );
}

async function saveFrom(
  address: string,
  path: string,
  { network, clock, serializable, onProgress }: SaveOptions,
): Promise<CheckedSnapshot> {
  const options = { network, clock, address, serializable, silenceMs: SILENCE_MS };
  const reading = await openRemoteSnapshot(options);
  try {
    const head = { madeMs: clock.wallMs(), header: reading.header };
    const check = new SnapshotCheck(reading.header);
    const bytes = await writeSnapshotFile(path, head, checkedPieces(reading, check, onProgress));
    return { file: { path, bytes, madeMs: head.madeMs }, check };
  } finally {
    reading.close();
  }
}

/** What arrives is checked before the file gets its name. */
async function* checkedPieces(
  reading: SnapshotReading,
  check: SnapshotCheck,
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
