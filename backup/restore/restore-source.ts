/** Decides whose data a restore reads, where etcd and keelson have used one data directory. */
import { join, resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { hasMemberFile, readMemberFile } from '../../setup/data-dir/member-file';
import { etcdPaths, replacedPath } from '../../setup/data-dir/etcd/identity';
import { etcdDigestOf } from '../../setup/data-dir/etcd/other-data';
import { judgeTakeover, type Takeover } from '../etcd/takeover';
import { hasRun } from '../offline/open-member';

/**
 * The directory of the keelson member that `source` stands for; undefined for a snapshot or etcd's
 * data. Runbooks name `member/snap/db` to mean a member's current data, so that counts too (S63).
 */
export async function findMemberDirectory(source: string): Promise<string | undefined> {
  const path = resolve(source);
  const dataDir = path.replace(/\/member(\/snap(\/db)?)?$/, '');
  if (hasMemberFile(path)) return path;
  for (const each of new Set([path, dataDir])) {
    const { directory: usual } = etcdPaths({ dataDir: each });
    const directory = [usual, replacedPath(usual)].find(hasMemberFile);
    if (directory === undefined) continue;
    const digest = await etcdDigestOf(each);
    if (digest === undefined) return directory;
    if (!(await hasRun(directory))) return undefined;
    const stored = readMemberFile(directory);
    if (typeof stored === 'object' && stored.etcdDigest === digest) return directory;
    if (each !== path) return undefined;
    throw new CommandError(
      `Both etcd and keelson have run in ${path}, so either may lack writes of the other. ` +
        `Specify ${directory} or ${join(path, 'member')}.`,
    );
  }
  return undefined;
}

/** Whether restoring `source` into `dataDir` continues the etcd that has stopped there. */
export async function takeoverOf(source: string, dataDir: string): Promise<Takeover> {
  const isOfKeelson = (await findMemberDirectory(source)) !== undefined;
  return isOfKeelson ? 'backup' : judgeTakeover(source, dataDir);
}
