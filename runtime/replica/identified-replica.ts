/** Starts a replica of `keelson replica`, `up` or `serve`, after its first start if it is empty. */
import { CommandError } from '../../base/failure';
import { RAFT_PROFILES } from '../../raft';
import { redialMsOf } from '../../raft/identity';
import type { MemberAddress } from '../../store/membership';
import type { FirstIdentity } from '../../store/replica';
import { withMembers } from '../../setup/machines/plan';
import {
  dataPaths,
  requireClusterFile,
  updateClusterFile,
  type ClusterFile,
  type ClusterMember,
} from '../../setup/data-dir/data-directory';
import { instanceId } from '../../setup/data-dir/copies';
import { hasHadLog, REPLICA_STEPS } from '../../setup/data-dir/lost-data';
import { lacksData, writeMemberFile } from '../../setup/data-dir/member-file';
import { enterService } from '../../store/replica/membership/promotion';
import type { FirstStart } from '../member/start-store-member';
import { loadOnce } from '../../setup/pki/certificate-reloader';
import type { ServiceContext } from '../service';
import { membershipOf } from './member-identity';
import { sharedPort } from './member-network';
import { isUnusedRestore, rejectIfReused, setAsideIfReused } from './reused-bundle';
import {
  explainListenFailure,
  startReplica,
  type RunningReplica,
  type StartReplicaOptions,
} from './start-replica';
import { askAsServer, WAITING_WEB, type WaitingServer } from './waiting-probes';

const ADD = 'Check the addresses of the members. To add this one, run keelson member add.';

/** A member of `cluster.json`. */
interface ListedMember {
  readonly cluster: ClusterFile;
  readonly own: ClusterMember;
}

/** Like `startReplica`, but a member without data first asks its peers (S68). */
export async function startIdentifiedReplica(
  given: StartReplicaOptions,
  context: ServiceContext,
): Promise<RunningReplica> {
  if (given.selfHeal === true && given.members !== undefined) {
    throw new CommandError('--self-heal cannot be combined with --members, which fixes the IDs.');
  }
  const listed = listedMember(given);
  const options = {
    ...given,
    existing: given.existing === true || listed?.own.hasStarted === true,
    backupOwnerId: listed && instanceId(listed.cluster),
  };
  const service = await startReplica(options, context, await planFirst(options, listed, context));
  if (options.selfHeal !== true) return service;
  const stop = new AbortController();
  // A rejection is a bug, and ends the process.
  void enterService(service.replica, context, stop.signal);
  const close = (): Promise<void> => {
    stop.abort();
    return service.close();
  };
  return { ...service, close };
}

/** Undefined if flags name the members. */
function listedMember({ dataDir, name, ...flags }: StartReplicaOptions): ListedMember | undefined {
  if ((flags.members ?? flags.clusterId) !== undefined) return undefined;
  const cluster = requireClusterFile(dataPaths(dataDir));
  const own = cluster.members.find((each) => each.name === name);
  return own && { cluster, own };
}

/** Undefined if the member has data, or its peers cannot help. */
async function planFirst(
  options: StartReplicaOptions,
  listed: ListedMember | undefined,
  context: ServiceContext,
): Promise<FirstStart | undefined> {
  const { selfHeal = false, listen: listenAddress, metricsListen, backupDir } = options;
  const { config, directory, tls, redirects } = membershipOf(options);
  const isBundle = listed?.cluster.bundleOf !== undefined;
  const isRestored = (selfHeal || isBundle) && isUnusedRestore(directory);
  if (!isRestored && !lacksData(directory)) return undefined;
  const existing = options.existing === true || (!isRestored && hasHadLog(directory));
  // The directory of `up` knows all members, and whether each has started. A bundle may be a copy.
  const isUp = listed !== undefined && !isBundle;
  const isHealing = selfHeal && (existing || !isUp);
  const mayFound = !existing && config.isJoining !== true;
  if (!isRestored && !isHealing && !mayFound) return undefined;
  const port = { config, tls, redirects, listenAddress, web: WAITING_WEB, logger: context.logger };
  const ports = sharedPort(port, loadOnce);
  const { network } = ports;
  if (isRestored && listed !== undefined) {
    const member = { ...listed, directory, backupDir, network };
    if (selfHeal) await setAsideIfReused(member, context);
    else await rejectIfReused(member, replaceRemedy(config, listed), context);
    if (!selfHeal || !lacksData(directory)) return undefined;
  }
  const settings: WaitingServer['options'] = {
    intent: isHealing ? 'heal' : 'found',
    name: config.name,
    members: config.peers,
    clusterId: config.clusterId,
    knownClusterId: config.clusterId,
    mayFound,
    listenMs: isUp ? 0 : redialMsOf(RAFT_PROFILES[options.profile]),
    location: directory,
    remedies: { replace: () => replaceRemedy(config, listed), add: ADD, adopt: ADD },
  };
  const store: WaitingServer['store'] = (identity, anchored) => {
    if (identity.kind === 'added') storeHealed(options, identity, anchored);
  };
  const server = { ports, metricsListen, backupDir, options: settings, store };
  return (ask) => askAsServer(ask, server, context).catch(explainListenFailure);
}

function replaceRemedy(member: MemberAddress, listed: ListedMember | undefined): string {
  const byHand = REPLICA_STEPS.replace(member);
  return listed === undefined ? byHand : `${byHand} Or start it with --self-heal.`;
}

function storeHealed(
  { dataDir, name }: StartReplicaOptions,
  { clusterId, memberId, members: current }: FirstIdentity & { kind: 'added' },
  anchored: string,
): void {
  updateClusterFile(dataPaths(dataDir), (file) => {
    const members = file.members.map((each) =>
      each.name === name ? { ...each, memberId, joins: true } : each,
    );
    const next = { ...file, members };
    return file.bundleOf === undefined ? next : withMembers(next, current);
  });
  writeMemberFile(anchored, { clusterId, memberId, name, phase: 'new' });
}
