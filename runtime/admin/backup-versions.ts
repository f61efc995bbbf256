/** Streams the key versions of a backup, in keelson's format or etcd's, in bounded memory. */
import { rmSync } from 'node:fs';
import { installNativeCrc32 } from '../../base/node';
import type { OnProgress } from '../../store/backup/progress';
import { checkSnapshotFile, openSnapshotFile, readState } from '../../store/backup/snapshot-file';
import { isInRange } from '../../store/key-range';
import type { KeyRange, Revision } from '../../store/kv';
import { decodeCurrent, decodeHistory, NAMESPACE } from '../../store/mvcc';
import { SnapshotStreamParser } from '../../store/state';
import { isCompacted, type StoredVersion } from '../../store/version-size';
import { withKeelsonSnapshot } from '../etcd/snapshot/convert';
import { makeScratch } from './offline-member';

/** A verified backup. */
export interface BackupVersions {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly warnings: readonly string[];
  /**
   * A range's current or superseded versions, in key order and newest first. No chunk is empty, and
   * its bytes share a buffer. Each call reads the file again, and several may run at once.
   */
  versions(part: 'current' | 'history', range: KeyRange): AsyncGenerator<readonly StoredVersion[]>;
}

/** Verifies the backup, and runs `use`. etcd's format is first converted, in `TMPDIR`. */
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
  const options = { scratch, skipHashCheck, onProgress, keepsHistory: true, tokenSeed: '' };
  return withKeelsonSnapshot(source, options, async ({ path, warnings }) => {
    const file = await openSnapshotFile(path);
    const { revision, compactRevision } = (await checkSnapshotFile(file, onProgress)).header
      .applied;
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
    return use({ revision, compactRevision, warnings, versions });
  }).finally(() => {
    process.off('exit', remove);
    remove();
  });
}
