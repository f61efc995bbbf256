/** Queries each member of a cluster's store for its status. */
import { CommandError } from '../base/failure';
import { RealClock, systemRandom } from '../base/node';
import type { MemberStatus } from '../store';
import { compareFoundings, describeSize } from '../store/founding';
import { clientAddressOf } from '../store/membership';
import { createKvClient, type EndpointStatus } from '../store/wire';
import { fetchBackupStatus } from '../backup/schedule/fetch-status';
import type { BackupStatus } from '../backup/schedule/status';
import { readUpFile } from '../setup/connect/up-file';
import { dataPaths, type ClusterMember } from '../setup/data-dir/data-directory';
import { etcdPaths } from '../setup/data-dir/etcd/identity';
import { hasMemberFile } from '../setup/data-dir/member-file';
import type { StoreOptions } from '../setup/settings/options';
import { withStoreAccess } from './access/command-access';
import type { StoreAccess } from '../setup/connect/store-access';
import { mostRecent } from '../setup/connect/current-members';
import { namedStatus } from '../setup/connect/named-status';

/** The status of every endpoint; an unreachable one is reported, not thrown. */
export interface ClusterStatus {
  /** `member`: the directory is that of a `keelson etcd`. */
  readonly storage: 'keelson' | 'member' | 'etcd';
  readonly responses: readonly EndpointStatus[];
  /** From the data directory or the other members: names the members that are unreachable. */
  readonly members: readonly Pick<ClusterMember, 'name' | 'address'>[];
  /** By address, for the members whose supervisor takes scheduled backups. */
  readonly backups: ReadonlyMap<string, BackupStatus>;
}

/** Queries the replicas, or the external etcd if the cluster runs on one. */
export async function clusterStatus(options: StoreOptions): Promise<ClusterStatus> {
  const clock = new RealClock();
  const { random } = systemRandom();
  const { directory } = etcdPaths(options);
  if (options.endpoints === undefined && hasMemberFile(directory)) {
    const { askPeers } =
      require('../runtime/etcd/member/peer-access') as typeof import('../runtime/etcd/member/peer-access');
    const asked = await askPeers(directory, { clock, random });
    return { storage: 'member', ...asked, backups: new Map() };
  }
  const up =
    options.endpoints === undefined ? readUpFile(dataPaths(options.dataDir).up) : undefined;
  if (up?.storage !== undefined) {
    const { etcdStatus } =
      require('../setup/connect/etcd-status') as typeof import('../setup/connect/etcd-status');
    return {
      storage: 'etcd',
      responses: await etcdStatus(up.storage),
      members: [],
      backups: new Map(),
    };
  }
  return withStoreAccess(options, 'read', replicaStatus);
}

async function replicaStatus(access: StoreAccess): Promise<ClusterStatus> {
  const clock = new RealClock();
  const { random } = systemRandom();
  const { network, endpoints } = access;
  const client = createKvClient({ network, clock, random, endpoints });
  const responses = (await namedStatus(client)).map((each) => withPlainReason(each, access));
  const backups = new Map<string, BackupStatus>();
  const reachable = responses.filter((each) => each.reachable);
  const isUnnamed = access.members.length === 0 && reachable.length < responses.length;
  const lists = await Promise.all(
    (isUnnamed ? reachable : []).map(({ address }) => client.memberListAt(address)),
  );
  client.close();
  rejectDenied(responses);
  const listed = mostRecent(lists)?.members.map((it) => ({ ...it, address: clientAddressOf(it) }));
  await Promise.all(
    reachable.map(async ({ address }) => {
      const status = await fetchBackupStatus(address, access, clock);
      if (status !== undefined) backups.set(address, status);
    }),
  );
  return { storage: 'keelson', responses, members: listed ?? access.members, backups };
}

/** A certificate from the directory's CA without its cluster's name is of another restore. */
function withPlainReason(response: EndpointStatus, { members }: StoreAccess): EndpointStatus {
  // Only a directory lists members, and has the cluster's name verified.
  if (response.reachable || members.length === 0) return response;
  const other = /altnames.*?DNS:peer\.([0-9a-f]{16})/.exec(response.reason)?.[1];
  if (other === undefined) return response;
  const reason =
    `it runs a bundle of another cluster, ${other}, from before or after a restore. ` +
    'Check --data-dir. Only if this cluster is to replace that one, copy its bundle there';
  return { ...response, reason };
}

/** Throws if a member has rejected the login, which would otherwise look like an outage. */
export function rejectDenied(responses: readonly EndpointStatus[]): void {
  for (const each of responses) {
    if (!each.reachable && each.isDenied) throw new CommandError(`${each.reason}. Check --user.`);
  }
}

/** A sentence for each sign that the members do not all belong to one founding of one cluster. */
export function foundingConflicts(responses: readonly EndpointStatus[]): readonly string[] {
  const statuses = responses.flatMap((each) =>
    each.reachable && each.status.role !== 'empty' ? each.status : [],
  );
  const pairs = statuses.flatMap((a, i) =>
    statuses.slice(i + 1).flatMap((b) => conflictOf(a, b) ?? []),
  );
  if (pairs.length > 0) return pairs;
  // A member also meets those that are not listed here.
  return [...new Set(statuses.flatMap(({ founding }) => founding?.conflicts ?? []))];
}

function conflictOf(a: MemberStatus, b: MemberStatus): string | undefined {
  const isOneCluster = a.clusterId === b.clusterId;
  const relation = compareFoundings(a.founding?.logs ?? [], b.founding?.logs ?? []);
  if (isOneCluster && relation !== 'other') return undefined;
  const holding = ({ name, revision, founding }: MemberStatus): string =>
    `${name} is at ${describeSize({ revision, keys: founding?.keys })}`;
  const different = isOneCluster ? 'foundings of this cluster' : 'clusters';
  return `${a.name} and ${b.name} belong to different ${different}: ${holding(a)}, and ${holding(b)}`;
}

/**
 * Whether any member knows a leader, which implies a quorum: a leader without one steps down.
 * Counting the responses would not do, since an unreachable member may or may not be a voter.
 */
export function isServed(responses: readonly EndpointStatus[]): boolean {
  return responses.some((each) => each.reachable && each.status.leaderId !== undefined);
}
