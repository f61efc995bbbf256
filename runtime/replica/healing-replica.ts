/** `--self-heal` for the replicas of `up` and `serve`, whose identities are in `cluster.json`. */
import { CommandError } from '../../base/failure';
import { RealDisk } from '../../base/node';
import { selfHeal } from '../../store/replica';
import { withMembers } from '../cluster/machines/plan';
import { rejectCopy } from '../data-dir/copies';
import {
  dataPaths,
  makePrivateDirectory,
  requireClusterFile,
  updateClusterFile,
} from '../data-dir/data-directory';
import { checkMemberDirectory, lacksData, writeMemberFile } from '../data-dir/member-file';
import { enterService } from '../etcd/member/promotion';
import { loadOnce } from '../pki/certificate-reloader';
import { pkiPaths } from '../pki/pki';
import type { ServiceContext } from '../service';
import { sharedPort } from './member-network';
import { startReplica, type RunningReplica, type StartReplicaOptions } from './start-replica';

const RECOVERY =
  'Stop the cluster, and run keelson snapshot restore with a backup or the directory of a ' +
  'remaining replica, and a new --data-dir';

/** Like `startReplica`, but first replaces a member that has lost its data. */
export async function startHealingReplica(
  options: StartReplicaOptions,
  context: ServiceContext,
): Promise<RunningReplica> {
  if (options.members !== undefined) {
    throw new CommandError('--self-heal cannot be combined with --members, which fixes the IDs.');
  }
  await replaceIfEmpty(options, context);
  const service = await startReplica(options, context);
  const stop = new AbortController();
  // A rejection is a bug, and ends the process.
  void enterService(service.replica, context, stop.signal);
  const close = (): Promise<void> => {
    stop.abort();
    return service.close();
  };
  return { ...service, close };
}

async function replaceIfEmpty(
  { dataDir, name, existing, listen }: StartReplicaOptions,
  context: ServiceContext,
): Promise<void> {
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  const own = cluster.members.find((each) => each.name === name);
  const directory = paths.member(name);
  if (own === undefined || !lacksData(directory)) return;
  const hasStarted = own.hasStarted || existing === true;
  // `up` knows a first start. A bundle may be a fresh copy for a machine that has run before.
  if (!hasStarted && cluster.bundleOf === undefined) return;
  rejectCopy(paths, cluster);
  makePrivateDirectory(directory);
  checkMemberDirectory(directory, 'rejected');
  const config = { clusterId: cluster.clusterId, name };
  const pki = pkiPaths(paths.pki);
  const tls = { pair: pki.member(name), authority: pki.storeAuthority.certificate };
  const { network } = sharedPort({ config, tls, listenAddress: listen }, loadOnce);
  const others = cluster.members.flatMap((each) => (each === own ? [] : each.address));
  const mayFound = !hasStarted && own.joins !== true;
  const empty = { ...config, address: own.address, others, mayFound, recovery: RECOVERY };
  const outcome = await selfHeal(empty, { ...context, network, disk: new RealDisk(directory) });
  if (outcome === 'founder') return;
  const { memberId } = outcome;
  const renewed = { ...own, memberId, joins: true };
  updateClusterFile(paths, (file) => {
    const next = { ...file, members: file.members.map((it) => (it.name === name ? renewed : it)) };
    return file.bundleOf === undefined ? next : withMembers(next, outcome.members);
  });
  writeMemberFile(directory, { ...config, memberId });
}
