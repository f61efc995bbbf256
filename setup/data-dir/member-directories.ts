/** Finds the members in a directory that a user has named. */
import { dataPaths, readClusterFile } from './data-directory';
import { readMemberFile } from './member-file';
import { etcdPaths } from './etcd/identity';

/** `dataDir` is a member's own directory, that of `keelson etcd`, or that of a cluster. */
export function memberDirectories(dataDir: string): readonly string[] {
  const { directory } = etcdPaths({ dataDir });
  const ofEtcd = readMemberFile(directory);
  if (ofEtcd === 'damaged') return [directory];
  if (typeof ofEtcd === 'object' && ofEtcd.members !== undefined) return [directory];
  const paths = dataPaths(dataDir);
  const cluster = readClusterFile(paths);
  const names =
    cluster?.bundleOf === undefined ? cluster?.members.map(({ name }) => name) : [cluster.bundleOf];
  return names?.map((name) => paths.member(name)) ?? [paths.root];
}
