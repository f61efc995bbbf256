/**
 * Opens a backup of keelson or etcd for a restore. A file from `etcdctl snapshot save`
 * is etcd's database followed by its SHA-256; a member's `db` has no checksum.
 */
import { closeSync, existsSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { CommandError } from '../../base/failure';
import type { OnProgress } from '../file/progress';
import type { Restorable } from '../state/restore';
import { isEtcdSnapshot, openSnapshotFile, readState } from '../file/snapshot-file';
import { trailingDigest, verifiedDigest } from '../file/snapshot-file';
import { readSnapshotMembers } from '../file/snapshot-members';
import type { Revision } from '../../store/kv';
import { isLegacySnapshot } from '../../store/legacy';
import { ForeignSnapshot, type ForeignChange, type ForeignState } from '../../store/state';
import { inCurrentFormat } from '../offline/current-format';
import { Bbolt, type BboltFile } from './bbolt';
import { checkOrigin, HASH_BYTES } from './etcd-file-check';
import { readEtcdState, type EtcdState } from './etcd-state';
import type { Origin } from './origin';
import { checkStopped, findDatabase } from '../../setup/data-dir/etcd/stopped-etcd';

export interface ConvertOptions {
  /** A directory to create if an earlier release wrote the file. It is removed afterwards. */
  readonly scratch: string;
  readonly skipHashCheck: boolean;
  readonly keepsHistory: boolean;
  /** Part of the token secret, which any of etcd's backups would otherwise reveal. */
  readonly tokenSeed: string;
  readonly onProgress: OnProgress | undefined;
  readonly requestBytesMax?: number | undefined;
}

/** A snapshot, and what the user must know about its source. */
export interface SnapshotSource {
  /** The path of a file in today's format, which is not verified yet, or the content of another. */
  readonly snapshot: string | Restorable;
  readonly isFromEtcd: boolean;
  /** How many members its cluster had, or 0 if it does not tell. */
  readonly countMembers: () => Promise<number>;
  /** Known once the snapshot has been read. */
  readonly warnings: () => readonly string[];
}

const SECTOR_BYTES = 512;

/** Runs `use` on the snapshot in `source`, which is readable until that ends. */
export async function withKeelsonSnapshot<T>(
  source: string,
  options: ConvertOptions,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const isDirectory = existsSync(source) && statSync(source).isDirectory();
  const path = isDirectory ? findDatabase(source) : source;
  if (await isEtcdSnapshot(path)) return withDatabase(path, options, use);
  const file = await openSnapshotFile(path);
  const countMembers = async (): Promise<number> => (await readSnapshotMembers(file)).length;
  const own = { isFromEtcd: false, countMembers, warnings: () => [] };
  if (!isLegacySnapshot(file.header)) return use({ ...own, snapshot: path });
  const digest = await verifiedDigest(file, options.onProgress);
  const pieces = () => counted(readState(file), options.onProgress);
  return inCurrentFormat({ header: file.header, pieces }, options.scratch, (current) =>
    use({ ...own, snapshot: { ...current, digest } }),
  );
}

async function withDatabase<T>(
  path: string,
  options: ConvertOptions,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const { mtimeMs } = statSync(path);
  const origin = await checkOrigin(path, options);
  const doubt = origin === undefined ? await checkSource(path, options) : undefined;
  const descriptor = openSync(path, 'r');
  try {
    const database = { path, descriptor, mtimeMs, origin };
    const isStrict = doubt !== undefined || options.keepsHistory;
    const open = (): EtcdState => readDatabase(database, isStrict, options.tokenSeed);
    const snapshot = new ForeignSnapshot(open, { ...options, madeMs: origin?.madeMs ?? 0 });
    const { alarms, memberCount } = open();
    // keelson lists no members in such a file, but notes their logs.
    const countMembers = () => Promise.resolve(origin?.logs?.length ?? memberCount);
    const warnings = (): string[] => [
      ...(origin === undefined ? alarms : []).map(
        (alarm) => `etcd had the alarm ${alarm}. Alarms are not restored.`,
      ),
      ...snapshot.missingLeases.map((id) => `Lease ${id} is missing, so its keys never expire.`),
      ...snapshot.largeKeys.map(
        (key) =>
          `Key ${key} can be read, but written again only with a higher --max-request-bytes.`,
      ),
      ...(doubt === undefined ? [] : [doubt]),
      ...(origin?.mayBeStale ? [`${path} was saved without a leader, so it may be stale.`] : []),
    ];
    return await use({ snapshot, isFromEtcd: origin === undefined, countMembers, warnings });
  } finally {
    closeSync(descriptor);
  }
}

/** etcd's open database. `mtimeMs` is from before its checksum was verified. */
interface Database {
  readonly path: string;
  readonly descriptor: number;
  readonly mtimeMs: number;
  readonly origin: Origin | undefined;
}

/** Begins one pass. Its errors name the file. */
function readDatabase(
  { path, descriptor, mtimeMs, origin }: Database,
  isStrict: boolean,
  tokenSeed: string,
): EtcdState {
  function* checked(changes: ForeignState['changes']): Generator<ForeignChange> {
    try {
      yield* changes;
    } catch (error) {
      throw explained(path, error);
    }
    if (fstatSync(descriptor).mtimeMs === mtimeMs) return;
    throw new CommandError(`${path} changed while it was read. Stop etcd first.`);
  }
  try {
    const file = fileOf(descriptor, fstatSync(descriptor).size);
    const state = readEtcdState(new Bbolt(file), isStrict, tokenSeed);
    // Once etcd has run on a database, what keelson noted about its leases is out of date.
    const exact = origin && {
      revision: origin.revision as Revision,
      elapsedSeconds: state.notedSeconds,
    };
    const refuse = (what: string): Error => corrupt(path, what);
    return { ...state, ...exact, changes: checked(state.changes), refuse };
  } catch (error) {
    throw explained(path, error);
  }
}

/** Returns a warning, unless the checksum is right. */
async function checkSource(path: string, options: ConvertOptions): Promise<string | undefined> {
  const length = statSync(path).size - HASH_BYTES;
  if (length > 0 && length % SECTOR_BYTES === 0) {
    if ((await trailingDigest(path, length, options.onProgress)) !== undefined) return undefined;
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

async function* counted(
  pieces: AsyncIterable<Uint8Array>,
  onProgress?: OnProgress,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    onProgress?.('converting', (bytes += piece.length));
    yield piece;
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
