/** `keelson snapshot save` and `inspect`: backups of a store that runs. */
import { installNativeCrc32, RealClock } from '../../../base/node';
import { isStoreError } from '../../../store/errors';
import { SnapshotCheck } from '../../../store/state';
import { openRemoteSnapshot, type SnapshotReading } from '../../../store/wire';
import { CommandError } from '../../../base/failure';
import type { StoreFlags } from '../../flags/flags';
import {
  checkSnapshotFile,
  openSnapshotFile,
  writeSnapshotFile,
} from '../../../store/backup/snapshot-file';
import { openStoreAccess, type StoreAccess } from '../../../runtime/store-access';

/** The form of the answer. */
export interface SnapshotOutputFlags {
  readonly output: 'text' | 'json';
}

/** The flags of `keelson snapshot save`. */
export interface SnapshotSaveFlags extends StoreFlags, SnapshotOutputFlags {
  readonly serializable?: boolean;
}

/** What `-o json` prints of a snapshot. */
export interface SnapshotSummary {
  readonly file: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly bytes: number;
  /** ISO 8601. */
  readonly made: string;
  readonly clusterId: string;
}

/** A replica confirms what it gives with the leader first, through an election if it has to. */
const SILENCE_MS = 20_000;

/** Saves the state of the store as a file. */
export async function runSnapshotSave(path: string, flags: SnapshotSaveFlags): Promise<void> {
  installNativeCrc32();
  const access = openStoreAccess(flags);
  const reasons: string[] = [];
  // One after the other, each from the begin: two replicas' snapshots are of two moments.
  for (const address of access.endpoints) {
    try {
      print(await saveFrom(access, address, path, flags), flags, 'saved');
      return;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      reasons.push(`${address}: ${error.message}`);
    }
  }
  throw new CommandError(
    `Cannot save a snapshot as no replica gave one. ${reasons.join('; ')}` +
      (flags.serializable === true
        ? ''
        : '. Without a majority --serializable saves what one replica has, perhaps old.'),
  );
}

/** Checks a file and prints what it holds. */
export async function runSnapshotInspect(path: string, flags: SnapshotOutputFlags): Promise<void> {
  installNativeCrc32();
  const file = await openSnapshotFile(path);
  print(summaryOf(file, await checkSnapshotFile(file)), flags, 'is whole');
}

async function saveFrom(
  { network }: StoreAccess,
  address: string,
  path: string,
  { serializable = false }: SnapshotSaveFlags,
): Promise<SnapshotSummary> {
  const clock = new RealClock();
  const options = { network, clock, address, serializable, silenceMs: SILENCE_MS };
  const reading = await openRemoteSnapshot(options);
  try {
    const head = { madeMs: clock.wallMs(), header: reading.header };
    const check = new SnapshotCheck(reading.header);
    const bytes = await writeSnapshotFile(path, head, checkedPieces(reading, check));
    return summaryOf({ path, bytes, ...head }, check);
  } finally {
    reading.close();
  }
}

/** What arrives is checked before the file gets its name. */
async function* checkedPieces(
  reading: SnapshotReading,
  check: SnapshotCheck,
): AsyncGenerator<Uint8Array> {
  for (;;) {
    const piece = await reading.next();
    if (piece === undefined) break;
    check.look(piece);
    yield piece;
  }
  check.finish();
}

function summaryOf(
  { path, bytes, madeMs }: { readonly path: string; readonly bytes: number; madeMs: number },
  { header, keys }: SnapshotCheck,
): SnapshotSummary {
  const { revision, compactRevision } = header.applied;
  const made = new Date(madeMs).toISOString();
  const { clusterId } = header;
  return { file: path, revision, compactRevision, keys, bytes, made, clusterId };
}

function print(summary: SnapshotSummary, { output }: SnapshotOutputFlags, what: string): void {
  const { file, revision, keys, bytes, made, clusterId } = summary;
  process.stdout.write(
    output === 'json'
      ? `${JSON.stringify(summary, undefined, 2)}\n`
      : `${file} ${what}: revision ${revision}, ${keys} keys, ${bytes} bytes, ` +
          `made ${made}, of cluster ${clusterId}\n`,
  );
}
