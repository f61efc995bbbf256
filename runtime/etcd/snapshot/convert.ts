/**
 * Reads etcd's database as a keelson snapshot. A file from `etcdctl snapshot save` is the database
 * followed by its SHA-256; a member's `db` has no checksum.
 */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import type { OnProgress } from '../../../store/backup/progress';
import type { StreamedSnapshot } from '../../../store/backup/restore';
import { isEtcdSnapshot } from '../../../store/backup/snapshot-file';
import type { KvEngine } from '../../../store/engine';
import { openLevelEngine } from '../../../store/engine/level/level-engine';
import { buildSnapshot, type BuiltSnapshot, type ForeignChange } from '../../../store/state';
import { makePrivateDirectory } from '../../data-dir/data-directory';
import { Bbolt, type BboltFile } from './bbolt';
import { checkOrigin, HASH_BYTES, hasRightChecksum } from './etcd-file-check';
import { readEtcdState } from './etcd-state';
import type { Origin } from './origin';
import { checkStopped, findDatabase } from './stopped-etcd';

export interface ConvertOptions {
  /** A directory to create for temporary files. It is removed afterwards. */
  readonly scratch: string;
  readonly skipHashCheck: boolean;
  readonly keepsHistory: boolean;
  /** Part of the token secret, which any of etcd's backups would otherwise reveal. */
  readonly tokenSeed: string;
  readonly onProgress: OnProgress | undefined;
  readonly requestBytesMax?: number | undefined;
}

/** A keelson snapshot, and what the user must know about its source. */
export interface SnapshotSource {
  /** The path of keelson's file, or the content of etcd's. Neither has its records verified. */
  readonly snapshot: string | StreamedSnapshot;
  readonly isFromEtcd: boolean;
  readonly warnings: readonly string[];
}

const SECTOR_BYTES = 512;

/** Runs `use` on the snapshot in `source`. That of etcd's database is readable until it ends. */
export async function withKeelsonSnapshot<T>(
  source: string,
  options: ConvertOptions,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const isDirectory = existsSync(source) && statSync(source).isDirectory();
  const path = isDirectory ? findDatabase(source) : source;
  if (!(await isEtcdSnapshot(path)))
    return use({ snapshot: path, isFromEtcd: false, warnings: [] });
  const { mtimeMs } = statSync(path);
  const origin = await checkOrigin(path, options);
  const doubt = origin === undefined ? await checkSource(path, options) : undefined;
  return withWorkspace(path, options.scratch, async (workspace) => {
    const isUnverified = doubt !== undefined;
    const { header, keys, pieces, warnings } = await convert(
      workspace,
      { isUnverified, origin },
      options,
    ).catch((error: unknown) => {
      throw explained(path, error);
    });
    async function* checkedPieces(): AsyncGenerator<Uint8Array> {
      try {
        yield* pieces();
      } catch (error) {
        throw explained(path, error);
      }
      if (isUnverified && statSync(path).mtimeMs !== mtimeMs) {
        throw new CommandError(`${path} changed while it was read. Stop etcd first.`);
      }
    }
    if (doubt !== undefined) warnings.push(doubt);
    if (origin?.mayBeStale === true)
      warnings.push(`${path} was saved without a leader, so it may be stale.`);
    // Equal sources must give equal snapshots, from which members derive their cluster id.
    const snapshot = { madeMs: origin?.madeMs ?? 0, header, keys, pieces: checkedPieces };
    return use({ snapshot, isFromEtcd: origin === undefined, warnings });
  });
}

/** etcd's open database, and an empty engine that sorts its changes. */
interface Workspace {
  readonly file: BboltFile;
  readonly engine: KvEngine;
}

async function withWorkspace<T>(
  path: string,
  scratch: string,
  use: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const descriptor = openSync(path, 'r');
  try {
    makePrivateDirectory(scratch);
    const file = fileOf(descriptor, statSync(path).size);
    const directory = join(scratch, 'state');
    const engine = await openLevelEngine({ directory, isCompressed: false });
    return await use({ file, engine }).finally(() => engine.close());
  } finally {
    closeSync(descriptor);
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Returns a warning, unless the checksum is right. */
async function checkSource(path: string, options: ConvertOptions): Promise<string | undefined> {
  const length = statSync(path).size - HASH_BYTES;
  if (length > 0 && length % SECTOR_BYTES === 0) {
    if (await hasRightChecksum(path, length, options.onProgress)) return undefined;
    const mismatch = 'SHA-256 checksum mismatch';
    if (!options.skipHashCheck) throw corrupt(path, mismatch);
    return `${path} is corrupt (${mismatch}), so restored keys and values may be wrong.`;
  }
  if (!options.skipHashCheck) {
    throw new CommandError(
      `etcd snapshot ${path} has no checksum: it is truncated, or was copied from a data ` +
        'directory. Use a file written by etcdctl snapshot save, or add --skip-hash-check to ' +
        "restore a stopped member's database.",
    );
  }
  const crash = checkStopped(path) ? '' : ', and the last writes before a crash or a live copy';
  return (
    `${path} has no checksum, so damaged keys and values go unnoticed. It lacks any writes that ` +
    `other members accepted after this one stopped${crash}.`
  );
}

async function convert(
  { file, engine }: Workspace,
  { isUnverified, origin }: { readonly isUnverified: boolean; readonly origin: Origin | undefined },
  { keepsHistory, tokenSeed, onProgress, requestBytesMax }: ConvertOptions,
): Promise<BuiltSnapshot & { readonly warnings: string[] }> {
  const state = readEtcdState(new Bbolt(file), isUnverified || keepsHistory, tokenSeed);
  // Once etcd has run on a database, what keelson noted about its leases is out of date.
  const exact = origin && { revision: origin.revision, elapsedSeconds: state.notedSeconds };
  const built = await buildSnapshot(
    { ...state, ...exact, changes: countedChanges(state.changes, onProgress) },
    engine,
    keepsHistory,
    requestBytesMax,
  );
  const warnings = [
    ...(origin === undefined ? state.alarms : []).map(
      (alarm) => `etcd had the alarm ${alarm}. Alarms are not restored.`,
    ),
    ...built.missingLeases.map((id) => `Lease ${id} is missing, so its keys never expire.`),
    ...built.largeKeys.map(
      (key) => `Key ${key} can be read, but written again only with a higher --max-request-bytes.`,
    ),
  ];
  return { ...built, warnings };
}

function* countedChanges(
  changes: Iterable<ForeignChange>,
  onProgress?: OnProgress,
): Generator<ForeignChange> {
  let bytes = 0;
  for (const change of changes) {
    onProgress?.('converting', (bytes += change.key.length + (change.pair?.value.length ?? 0)));
    yield change;
  }
}

/** An open database, for `Bbolt`. */
export function fileOf(descriptor: number, size: number): BboltFile {
  const read = (target: Uint8Array, offset: number): void => {
    const found = readSync(descriptor, target, 0, target.length, offset);
    if (found < target.length) throw new RangeError('it is truncated');
  };
  return { size, read };
}

/** The readers of etcd's database report corruption as a `RangeError`. */
function explained(path: string, error: unknown): unknown {
  return error instanceof RangeError ? corrupt(path, error.message) : error;
}

function corrupt(path: string, what: string): CommandError {
  return new CommandError(
    `etcd snapshot ${path} is corrupt: ${what}. Use another copy, or an older snapshot.`,
  );
}
