/** Tells the directory of an etcd that has served from a backup in the form of such a directory. */
import { closeSync, existsSync, fstatSync, openSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { Bbolt } from './bbolt';
import { fileOf } from './convert';
import { databaseIn, walOf } from './stopped-etcd';

/** Only a restore writes a Raft snapshot of term 1, since etcd's first election begins term 2. */
const RESTORED_SNAPSHOT = /^0{15}1-([0-9a-f]{16})\.snap$/;

/** Whether `source` is a directory of etcd, or its `db` file, in which etcd has run. */
export function hasEtcdServed(source: string): boolean {
  if (!existsSync(source)) return false;
  const path = statSync(source).isDirectory() ? databaseIn(source) : source;
  if (path === undefined || basename(path) !== 'db') return false;
  if (!walOf(path).names.some((name) => name.endsWith('.wal'))) return false;
  const [restoredIndex] = readdirSync(dirname(path)).flatMap(
    (name) => RESTORED_SNAPSHOT.exec(name)?.[1] ?? [],
  );
  return restoredIndex === undefined || appliedIndexOf(path) > parseInt(restoredIndex, 16);
}

/** 0 for a damaged database, which the restore then rejects. */
function appliedIndexOf(path: string): number {
  const descriptor = openSync(path, 'r');
  try {
    const database = new Bbolt(fileOf(descriptor, fstatSync(descriptor).size));
    for (const { key, value } of database.entries('meta')) {
      if (Buffer.from(key).toString() !== 'consistent_index') continue;
      return Number(Buffer.from(value).readBigUInt64BE());
    }
    return 0;
  } catch (error) {
    if (error instanceof RangeError) return 0;
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
