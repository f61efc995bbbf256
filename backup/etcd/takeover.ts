/**
 * Decides whether a restore continues a stopped etcd, and so may keep its revisions (S97). Nothing
 * in a copy of etcd's directory shows that it is the latest. The evidence is the data that etcd has
 * left in the target: the source must have the same history, and all of it.
 */
import { closeSync, existsSync, fstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CommandError } from '../../base/failure';
import { Bbolt } from './bbolt';
import { fileOf } from './convert';
import { mainOf, readEtcdState } from './etcd-state';
import { hasLaterLog } from './etcd-wal';
import {
  databaseIn,
  isLocked,
  spareSegmentOf,
  walOf,
} from '../../setup/data-dir/etcd/stopped-etcd';

/** A `copy` is a directory of etcd without evidence. In a `backup`, no etcd has served. */
export type Takeover = 'takeover' | 'copy' | 'backup';

/** How the source's history relates to that of the target. */
type Relation = 'continues' | 'behind' | 'unrelated';

/** Only a restore writes a Raft snapshot of term 1, since etcd's first election begins term 2. */
const RESTORED_SNAPSHOT = /^0{15}1-([0-9a-f]{16})\.snap$/;

/**
 * Throws if the etcd in `dataDir` has or may get writes that `source` lacks. A raise would drop
 * those, and would part this member from the others, which see no such writes.
 */
export async function judgeTakeover(source: string, dataDir: string): Promise<Takeover> {
  const path = servedDatabase(source);
  if (path === undefined) return 'backup';
  const own = servedDatabase(join(dataDir, 'member'));
  if (own === undefined) return 'copy';
  if (isLocked(own)) throw new CommandError(`etcd is running in ${dataDir}. Stop it first.`);
  const relation = reading(path, (copy) => reading(own, (target) => relationOf(copy, target)));
  if (relation === undefined || relation === 'unrelated') return 'copy';
  // After a crash, the last writes may be only in the WAL.
  const hasCrashed = spareSegmentOf(own) !== undefined;
  const isBehind = relation === 'behind' || (hasCrashed && (await hasLaterLog(own, path)));
  if (!isBehind) return 'takeover';
  throw new CommandError(
    `${source} is older than etcd's data in ${dataDir}, so a restore would lose writes. Restore ` +
      'every member from the directory of the etcd that stopped last. To go back to this copy ' +
      'instead, restore every member with --mark-compacted.',
  );
}

/** The `db` file, if `source` is that or a directory of etcd, and etcd has run there. */
function servedDatabase(source: string): string | undefined {
  if (!existsSync(source)) return undefined;
  const path = statSync(source).isDirectory() ? databaseIn(source) : source;
  if (path === undefined || basename(path) !== 'db') return undefined;
  if (!walOf(path).names.some((name) => name.endsWith('.wal'))) return undefined;
  const [restoredIndex] = readdirSync(dirname(path)).flatMap(
    (name) => RESTORED_SNAPSHOT.exec(name)?.[1] ?? [],
  );
  if (restoredIndex === undefined) return path;
  return (reading(path, appliedIndexOf) ?? 0) > parseInt(restoredIndex, 16) ? path : undefined;
}

/** IDs alone do not suffice: an etcd that starts empty with the same flags gets the same ones. */
function relationOf(source: Bbolt, target: Bbolt): Relation {
  const members = new Set(memberIdsOf(source));
  if (!memberIdsOf(target).some((id) => members.has(id))) return 'unrelated';
  const { revision: sourceRevision } = readEtcdState(source, false, '');
  const { revision, compactRevision } = readEtcdState(target, false, '');
  if (sourceRevision < revision) return 'behind';
  if (revision === 1 && sourceRevision > 1) return 'unrelated';
  const common = source.findLast('key', ({ key }) => mainOf(key) <= revision);
  if (common === undefined) return 'continues';
  const found = target.findLast('key', ({ key }) => key.compare(common.key) <= 0);
  if (found?.key.equals(common.key) === true) {
    return found.value.equals(common.value) ? 'continues' : 'unrelated';
  }
  // Each member removes compacted records at its own pace.
  return mainOf(common.key) <= compactRevision ? 'continues' : 'unrelated';
}

function memberIdsOf(database: Bbolt): string[] {
  return [...database.entries('members')].map(({ key }) => key.toString());
}

function appliedIndexOf(database: Bbolt): number {
  const found = database.findLast('meta', ({ key }) => key.toString() === 'consistent_index');
  return Number(found?.value.readBigUInt64BE() ?? 0);
}

/** Undefined for a damaged database. That is no evidence, and a restore rejects it as a source. */
function reading<T>(path: string, read: (database: Bbolt) => T): T | undefined {
  const descriptor = openSync(path, 'r');
  try {
    return read(new Bbolt(fileOf(descriptor, fstatSync(descriptor).size)));
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
