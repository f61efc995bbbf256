/** Streams the key versions of a backup, in keelson's format or etcd's, in bounded memory. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { installNativeCrc32 } from '../../base/node';
import type { OnProgress } from '../../store/backup/progress';
import {
  checkSnapshotFile,
  openSnapshotFile,
  readState,
  writeSnapshotFile,
} from '../../store/backup/snapshot-file';
import { isInRange } from '../../store/key-range';
import type { KeyRange, Revision } from '../../store/kv';
import { decodeCurrent, decodeHistory, NAMESPACE } from '../../store/mvcc';
import { SnapshotStreamParser } from '../../store/state';
import { isCompacted, type StoredVersion } from '../../store/version-size';
import { withKeelsonSnapshot, type SnapshotSource } from '../etcd/snapshot/convert';
import { unpacked } from './gzipped-backup';
import { makeScratch } from './offline-member';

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
   * A range's current or superseded versions, in key order and newest first. No chunk is empty, and
   * its bytes share a buffer. Each call reads the file again, and several may run at once.
   */
  versions(part: 'current' | 'history', range: KeyRange): AsyncGenerator<readonly StoredVersion[]>;
}

type BackupFile = Pick<BackupVersions, 'warnings'> & { readonly path: string };

/** Verifies the backup, and runs `use`. gzip and etcd's format are first converted, in `TMPDIR`. */
export async function withBackupVersions<T>(
  source: string,
  {
    skipHashCheck = false,
    onProgress,
  }: { readonly skipHashCheck?: boolean | undefined; readonly onProgress?: OnProgress | undefined },
  use: (backup: BackupVersions) => Promise<T>,
): Promise<T> {
  installNativeCrc32();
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
  // A file is faster to read again than a conversion, and does not depend on its source.
  const toFile = async ({ snapshot, warnings }: SnapshotSource): Promise<BackupFile> => {
    if (typeof snapshot === 'string') return { path: snapshot, warnings };
    const path = join(scratch, 'snapshot');
    await writeSnapshotFile(path, snapshot, counted(snapshot.pieces(), onProgress));
    return { path, warnings };
  };
  const read = async ({ path, warnings }: BackupFile): Promise<T> => {
    const file = await openSnapshotFile(path);
    const { clusterId, applied } = (await checkSnapshotFile(file, onProgress)).header;
    const { revision, compactRevision } = applied;
    const versions: BackupVersions['versions'] = async function* (part, range) {
      const decode = part === 'current' ? decodeCurrent : decodeHistory;
      const parser = new SnapshotStreamParser();
      for await (const piece of readState(file)) {
        const records = [...parser.take(piece)].filter((item) => item.kind === 'record');
        if ((records[0]?.key[0] ?? 0) > NAMESPACE[part]) return;
        const chunk = records
          .filter(({ key }) => key[0] === NAMESPACE[part])
          .map(({ key, value }) => decode(source, key, value))
          .filter(
            (each) => isInRange(each.keyValue.key, range) && !isCompacted(each, compactRevision),
          );
        if (chunk.length > 0) yield chunk;
      }
    };
    return use({
      revision,
      compactRevision,
      clusterId,
      madeMs: file.madeMs,
      warnings: warnings.map(named),
      versions,
    });
  };
  try {
    return await read(await withKeelsonSnapshot(await unpacked(source, copy), options, toFile));
  } catch (error) {
    if (error instanceof CommandError) error.message = named(error.message);
    throw error;
  } finally {
    process.off('exit', remove);
    remove();
  }
}

async function* counted(
  pieces: AsyncIterable<Uint8Array>,
  onProgress?: OnProgress,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const piece of pieces) {
    onProgress?.('sorting', (bytes += piece.length));
    yield piece;
  }
}
