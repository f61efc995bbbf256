/**
 * Tells whether a backup is of the running store. A cluster ID is not enough: etcd's format has
 * none, and a store that is founded again may get the same. But a key's revisions say what an
 * earlier backup of the same store must have.
 */
import { bytesId, compareBytes, EMPTY_BYTES, equalBytes } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import type { KeyRange, KeyValue, Kv, Revision } from '../../store';
import { iterateRange } from '../../store/client';
import type { BackupVersions } from '../../backup/read/backup-versions';
import type { Removal } from './deletions';
import { isForbidden } from './forbidden';
import type { Survey } from './survey';

/** `own`: they have a version in common. `foreign`: they contradict each other. */
export type Kinship = 'own' | 'foreign' | 'unknown';

/** The running store. */
export interface Relative {
  /** The store with its retained history. */
  readonly pastKv: Pick<Kv, 'list' | 'currentRevision'>;
  readonly found: Survey;
  /** The range of the survey. */
  readonly range: KeyRange;
}

/** Compares all keys, or those of the survey's range if the user may not read all. */
export async function kinshipOf(backup: BackupVersions, store: Relative): Promise<Kinship> {
  if (backup.revision > (await store.pastKv.currentRevision())) return 'foreign';
  try {
    return await compare(backup, store, { start: EMPTY_BYTES, end: undefined });
  } catch (error) {
    if (!isForbidden(error) && !hasCode(error, 'STORE_COMPACTED')) throw error;
    return compare(backup, store, store.range);
  }
}

/** Compares the backup's last keys with the store's at that revision, or the next that it has. */
async function compare(
  backup: BackupVersions,
  { pastKv, found }: Relative,
  range: KeyRange,
): Promise<Kinship> {
  const revision = Math.max(backup.revision, Math.min(found.from, found.to)) as Revision;
  const live = iterateRange(pastKv, range, { revision });
  const deleted = deletedAfter(backup.revision, found);
  let isOwn = false;
  for await (const [saved, later] of paired(lastKeysOf(backup, range), live)) {
    const existed = later !== undefined && later.createRevision <= backup.revision;
    if (saved === undefined) {
      if (existed) return 'foreign';
      continue;
    }
    if (existed ? !isVersionOf(saved, later, backup.revision) : revision === backup.revision) {
      return 'foreign';
    }
    const removal = deleted.get(bytesId(saved.key));
    if (removal !== undefined && !fits(saved, removal, backup.revision)) return 'foreign';
    deleted.delete(bytesId(saved.key));
    isOwn ||= existed && later.modRevision === saved.modRevision;
  }
  if (deleted.size > 0) return 'foreign';
  return isOwn ? 'own' : 'unknown';
}

/** The removals of the keys that existed at a revision. */
function deletedAfter(revision: number, { deletions }: Survey): Map<string, Removal> {
  const existed = (it: Removal): boolean => it.createRevision <= revision && revision < it.revision;
  return new Map(deletions.flatMap((it) => it.removals.filter(existed)).map((it) => [it.id, it]));
}

/** Whether a key can have been `saved` at a revision, given the revisions that it had later. */
function fits(
  saved: KeyValue,
  later: Pick<Removal, 'createRevision' | 'modRevision'>,
  revision: number,
): boolean {
  if (saved.createRevision !== later.createRevision) return false;
  return later.modRevision > revision || later.modRevision === saved.modRevision;
}

/** Like {@link fits}, for a key whose value and count of versions are known too. */
function isVersionOf(saved: KeyValue, later: KeyValue, revision: number): boolean {
  if (!fits(saved, later, revision)) return false;
  if (later.modRevision > revision) return later.version > saved.version;
  return equalBytes(saved.value, later.value);
}

async function* lastKeysOf(
  backup: BackupVersions,
  range: KeyRange,
): AsyncGenerator<KeyValue, void> {
  for await (const chunk of backup.versions('current', range)) {
    for (const { keyValue } of chunk) yield keyValue;
  }
}

/** Each key of two sorted lists, with its pair in either. */
async function* paired(
  left: AsyncGenerator<KeyValue, void>,
  right: AsyncIterable<KeyValue>,
): AsyncGenerator<readonly [KeyValue | undefined, KeyValue | undefined]> {
  try {
    let next = await left.next();
    for await (const pair of right) {
      for (; !next.done && compareBytes(next.value.key, pair.key) < 0; next = await left.next()) {
        yield [next.value, undefined];
      }
      const same = !next.done && equalBytes(next.value.key, pair.key) ? next.value : undefined;
      yield [same, pair];
      if (same !== undefined) next = await left.next();
    }
    for (; !next.done; next = await left.next()) yield [next.value, undefined];
  } finally {
    await left.return();
  }
}
