/** Reads the key versions of a backup, in keelson's format or etcd's. Values stay on disk. */
import { closeSync, openSync, readSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { assert } from '../../base/assert';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import type { OnProgress } from '../file/progress';
import type { Restorable } from '../state/restore';
import { checkSnapshotFile, openSnapshotFile } from '../file/snapshot-file';
import { stateOffset, type SnapshotFile } from '../file/snapshot-file';
import type { EngineEntry } from '../../store/engine';
import type { KeyRange, Revision } from '../../store/kv';
import { KeyIndex } from '../../store/mvcc';
import { encodedBytes, ForeignSnapshot, SnapshotCheck } from '../../store/state';
import type { StoredVersion } from '../../store/version-size';
import { withKeelsonSnapshot, type SnapshotSource } from '../etcd/convert';
import { unpacked } from './gzipped-backup';
import { CHUNK, Places, versionsOf, type IndexedBackup } from './indexed-backup';
import { makeScratch } from '../offline/open-member';
import { SpillFile } from '../../base/node/disk/spill-file';

/** A verified backup. */
export interface BackupVersions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  /** `NO_ID` for a backup in etcd's format. */
  readonly clusterId: string;
  /** When it was taken, in milliseconds since 1970; 0 if it does not say. */
  readonly madeMs: number;
  readonly warnings: readonly string[];
  /**
   * A range's current or superseded versions, in key order and newest first. No chunk is empty.
   * Each call reads its values again, and several may run at once.
   */
  versions(part: 'current' | 'history', range: KeyRange): AsyncGenerator<readonly StoredVersion[]>;
}

type Listed = Omit<BackupVersions, 'versions' | 'warnings'> & IndexedBackup;

/** Verifies the backup, and runs `use`. All but today's own format is first copied to `TMPDIR`. */
export async function withBackupVersions<T>(
  source: string,
  {
    skipHashCheck = false,
    onProgress,
  }: { readonly skipHashCheck?: boolean | undefined; readonly onProgress?: OnProgress | undefined },
  use: (backup: BackupVersions) => Promise<T>,
): Promise<T> {
  const scratch = makeScratch();
  const remove = (): void => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  process.once('exit', remove);
  const options = {
    scratch: join(scratch, 'converted'),
    skipHashCheck,
    onProgress,
    keepsHistory: true,
    tokenSeed: '',
  };
  const copy = join(scratch, 'unpacked');
  const named = (text: string): string => text.replaceAll(copy, () => source);
  const spill = new SpillFile();
  let descriptor: number | undefined;
  const list = async ({ snapshot }: SnapshotSource, path: string): Promise<Listed> => {
    if (typeof snapshot !== 'string') return listCopy(snapshot, path, spill, onProgress);
    descriptor = openSync(snapshot, 'r');
    return listFile(await openSnapshotFile(snapshot), descriptor, onProgress);
  };
  try {
    const path = await unpacked(source, copy);
    const backup = await withKeelsonSnapshot(path, options, async (opened) => ({
      ...(await list(opened, path)),
      warnings: opened.warnings().map(named),
    }));
    return await use({ ...backup, versions: (...given) => versionsOf(backup, ...given) });
  } catch (error) {
    if (error instanceof CommandError) error.message = named(error.message);
    throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
    spill.close();
    process.off('exit', remove);
    remove();
  }
}

/** Verifies a file in today's format, whose values are then read in place. */
async function listFile(
  file: SnapshotFile,
  descriptor: number,
  onProgress: OnProgress | undefined,
): Promise<Listed> {
  const check = new SnapshotCheck(file.header, { buildsIndex: true });
  const places = new Places();
  const start = stateOffset(file.header);
  const place = (record: EngineEntry): number =>
    start + check.offset + encodedBytes(record) - record.value.length;
  await checkSnapshotFile(file, onProgress, check, (piece) => {
    check.look(piece, (record) => places.add(record, place));
  });
  const read = (offset: number, length: number): Uint8Array => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, readSync(descriptor, bytes, 0, length, offset));
  };
  return { ...contentOf(check), madeMs: file.madeMs, places, read };
}

/** Copies the changes of a converted backup, which is faster than converting it again. */
async function listCopy(
  snapshot: Restorable,
  path: string,
  spill: SpillFile,
  onProgress: OnProgress | undefined,
): Promise<Listed> {
  const places = new Places();
  const read = spill.read.bind(spill);
  const place = ({ value }: EngineEntry): number => {
    const offset = spill.append(value);
    onProgress?.('indexing', offset);
    return offset;
  };
  if (snapshot instanceof ForeignSnapshot) {
    const index = new KeyIndex();
    let count = 0;
    for (const record of snapshot.records(index)) {
      places.add(record, place);
      if (++count % CHUNK.limit === 0) await setImmediate();
    }
    const { revision, compactRevision, madeMs } = snapshot;
    return { revision, compactRevision, clusterId: NO_ID, madeMs, index, places, read };
  }
  const check = new SnapshotCheck(snapshot.header, { buildsIndex: true });
  for await (const piece of snapshot.pieces()) {
    check.look(piece, (record) => places.add(record, place));
  }
  check.finish();
  return { ...contentOf(check), madeMs: (await openSnapshotFile(path)).madeMs, places, read };
}

function contentOf({ header, index }: SnapshotCheck): Omit<Listed, 'madeMs' | 'places' | 'read'> {
  assert(index !== undefined, 'the check has built an index');
  const { revision, compactRevision } = header.applied;
  return { clusterId: header.clusterId, revision, compactRevision, index };
}
