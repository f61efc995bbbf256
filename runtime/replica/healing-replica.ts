/** `--self-heal` for the replicas of `up` and `serve`, whose identities are in `cluster.json`. */
import { CommandError } from '../../base/failure';
import type { HeldDirectory } from '../../base/node/held-directory';
import { withMembers } from '../cluster/machines/plan';
import { rejectCopy } from '../data-dir/copies';
import {
  dataPaths,
  holdDirectory,
  requireClusterFile,
  updateClusterFile,
} from '../data-dir/data-directory';
import { lacksData, writeMemberFile } from '../data-dir/member-file';
import { enterService } from '../etcd/member/promotion';
import { loadOnce } from '../pki/certificate-reloader';
import { pkiPaths } from '../pki/pki';
import type { ServiceContext } from '../service';
import { startEmpty, type EmptyStartOptions } from './start-empty';
import { sharedPort } from './member-network';
import { isUnusedRestore, setAsideIfReused } from './reused-bundle';
import { startReplica, type RunningReplica, type StartReplicaOptions } from './start-replica';

const RECOVERY =
  'Otherwise stop the cluster, and run keelson snapshot restore with a backup or the directory of a ' +
  'remaining replica, and a new --data-dir';

export interface HealingReplicaOptions extends StartReplicaOptions {
  /** Where the supervisor saves backups. No empty cluster is founded beside them. */
  readonly backupDir?: string;
}

/** Like `startReplica`, but first replaces a member that has lost its data. */
export async function startHealingReplica(
  options: HealingReplicaOptions,
  context: ServiceContext,
): Promise<RunningReplica> {
  if (options.members !== undefined) {
    throw new CommandError('--self-heal cannot be combined with --members, which fixes the IDs.');
  }
  const held = await identifyIfEmpty(options, context);
  const starting = startReplica({ ...options, directoryId: held?.id }, context);
  const service = await starting.finally(() => held?.close());
  const stop = new AbortController();
  // A rejection is a bug, and ends the process.
  void enterService(service.replica, context, stop.signal);
  const close = (): Promise<void> => {
    stop.abort();
    return service.close();
  };
  return { ...service, close };
}

/** Returns the directory for which it has found an identity. The caller closes it. */
async function identifyIfEmpty(
  { dataDir, name, existing, listen, backupDir }: HealingReplicaOptions,
  context: ServiceContext,
): Promise<HeldDirectory | undefined> {
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  const own = cluster.members.find((each) => each.name === name);
  const directory = paths.member(name);
  if (own === undefined || !(lacksData(directory) || isUnusedRestore(directory))) return undefined;
  const hasStarted = own.hasStarted || existing === true;
  // `up` knows a first start. A bundle may be a fresh copy for a machine that has run before.
  if (!hasStarted && cluster.bundleOf === undefined) return undefined;
  rejectCopy(paths, cluster);
  const config = { clusterId: cluster.clusterId, name };
  const pki = pkiPaths(paths.pki);
  const tls = { pair: pki.member(name), authority: pki.storeAuthority.certificate };
  const { network } = sharedPort({ config, tls, listenAddress: listen }, loadOnce);
  if (isUnusedRestore(directory)) {
    await setAsideIfReused({ cluster, own, directory, backupDir, network }, context);
    if (!lacksData(directory)) return undefined;
  }
  const settings: EmptyStartOptions = {
    ...config,
    intent: 'heal',
    members: cluster.members,
    knownClusterId: cluster.clusterId,
    mayFound: !hasStarted && own.joins !== true,
    location: directory,
    recovery: RECOVERY,
    otherFiles: 'rejected',
    backupDir,
  };
  const held = holdDirectory(directory);
  try {
    await startEmpty(held, settings, { ...context, network }, (identity, anchored) => {
      if (identity.kind !== 'added') return;
      const { memberId } = identity;
      const renewed = { ...own, memberId, joins: true };
      updateClusterFile(paths, (file) => {
        const members = file.members.map((each) => (each.name === name ? renewed : each));
        const next = { ...file, members };
        return file.bundleOf === undefined ? next : withMembers(next, identity.members);
      });
      writeMemberFile(anchored, { ...config, memberId });
    });
    return held;
  } catch (error) {
    held.close();
    throw error;
  }
}
