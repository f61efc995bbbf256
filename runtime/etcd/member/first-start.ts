/** Decides who a member is: from its directory if that has data, else from its settings. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import { buildingPath } from '../../data-dir/build-directory';
import { makePrivateDirectory } from '../../data-dir/data-directory';
import { checkMemberFile, readMemberFile, type MemberFile } from '../../data-dir/member-file';
import type { ReplicaPorts } from '../../replica/ports';
import type { ServiceContext } from '../../service';
import { DEFAULT_NAME, etcdIdentityOf, etcdPaths, type BootstrapFlags } from './identity';
import { joinedIdentity } from './join';

/** The settings that count only at a member's first start, besides its directory. */
export interface Bootstrap extends BootstrapFlags {
  /** `--initial-cluster-state=existing`. */
  readonly isExisting: boolean;
  /** The discovery flags that are set. */
  readonly discovery: readonly string[];
}

/** Returns the content of `member.json`, which it writes at the first start. */
export async function establishIdentity(
  bootstrap: Bootstrap,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<MemberFile> {
  const { dataDir, directory } = etcdPaths(bootstrap);
  const stored = readMemberFile(directory);
  if (stored === 'damaged') {
    throw new CommandError(
      `${join(directory, 'member.json')} is corrupt: restore it from a backup.`,
    );
  }
  if (stored !== 'missing') {
    context.logger.info('found data, so the initial-* settings are ignored', { directory });
    return stored;
  }
  rejectOtherData(dataDir, bootstrap);
  if (bootstrap.discovery.length > 0) {
    throw new CommandError(
      `A member cannot honour ${bootstrap.discovery.join(', ')}. List the members in --initial-cluster.`,
    );
  }
  const listed = etcdIdentityOf(bootstrap);
  const { clusterId, memberId, name, members } = listed;
  const identity = bootstrap.isExisting
    ? await joinedIdentity(listed, ports, context)
    : { clusterId, memberId, name, members };
  makePrivateDirectory(directory);
  checkMemberFile(directory, identity, false);
  return identity;
}

/** To clients, an empty store in place of the old one would look as if all keys were deleted. */
function rejectOtherData(dataDir: string, bootstrap: Bootstrap): void {
  const restoring = buildingPath(etcdPaths(bootstrap).directory, 'restore');
  if (existsSync(restoring)) {
    throw new CommandError(
      `${restoring} exists, so a restore is running or was interrupted. Wait for it, or delete ` +
        'that directory and restore again.',
    );
  }
  if (existsSync(join(dataDir, 'member'))) {
    throw new CommandError(
      `${dataDir} holds etcd's data, and keelson does not start empty over it. Stop etcd. In a ` +
        'cluster, restore all members from one snapshot file, as docs/replacing-etcd.md describes. ' +
        `To convert this directory, run \`${restoreCommand(dataDir, bootstrap)}\`.`,
    );
  }
  if (['cluster.json', 'member.json'].some((file) => existsSync(join(dataDir, file)))) {
    throw new CommandError(
      `${dataDir} belongs to keelson up, serve or replica. Use that command, or another --data-dir.`,
    );
  }
}

function restoreCommand(dataDir: string, bootstrap: Bootstrap): string {
  const flags = {
    'data-dir': dataDir,
    name: bootstrap.name ?? DEFAULT_NAME,
    'initial-cluster': bootstrap.initialCluster,
    'initial-cluster-token': bootstrap.initialClusterToken,
    'initial-advertise-peer-urls': bootstrap.initialAdvertisePeerUrls,
  };
  const given = Object.entries(flags).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
  const words = ['keelson', 'snapshot', 'restore', dataDir, '--skip-hash-check', ...given];
  return words.map(quoteForShell).join(' ');
}
