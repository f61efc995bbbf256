/**
 * Creates a cluster from a snapshot: a local data directory, bundles for several machines, or one
 * member at a time.
 */
import { existsSync, readdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { randomHexId } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import { RealClock, realCredentials, systemRandom } from '../../base/node';
import { createLog } from '../../raft';
import type { RevisionSettings } from '../../store/first-revision';
import { walOptions } from '../state/offline-member';
import type { OnProgress } from '../file/progress';
import {
  clusterIdOf,
  planRestore,
  restoreState,
  type NewCluster,
  type RestoredState,
  type RestorePlan,
} from '../state/restore';
import { deferLog, markProvisional } from '../../store/replica';
import { restoreRecordOf } from '../../store/replica/withdrawal/records';
import { LOOPBACK } from '../../setup/settings/cluster-options';
import { buildDirectory } from '../../setup/data-dir/build-directory';
import {
  dataPaths,
  makePrivateDirectory,
  newCluster,
  writeClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../../setup/data-dir/data-directory';
import { writeMemberFile } from '../../setup/data-dir/member-file';
import {
  DEFAULT_TOKEN,
  etcdIdentityOf,
  type BootstrapFlags,
  type EtcdIdentity,
} from '../../setup/data-dir/etcd/identity';
import { etcdDigestOf } from '../../setup/data-dir/etcd/other-data';
import { withKeelsonSnapshot, type ConvertOptions, type SnapshotSource } from '../etcd/convert';
import { bundleDirectory, createAdminDirectory } from '../../setup/machines/admin-directory';
import { planCluster, type MachinesOptions } from '../../setup/machines/plan';
import { readKeptClients, type KeptClients } from './kept-clients';
import {
  addressWarnings,
  originWarnings,
  readKeptMachines,
  withOldNames,
  withSavedCluster,
} from './kept-machines';
import { withMemberSnapshot } from '../save/member-snapshot';
import { withNewStorage, withStoppedMember } from '../offline/open-member';
import { replicasFor } from './replica-count';
import { findMemberDirectory } from './restore-source';

export interface RestoreSettings extends RevisionSettings {
  readonly dataDir: string;
  /** Accepts etcd's database without a matching checksum. */
  readonly skipHashCheck?: boolean;
  /** Larger keys of etcd get a warning. Default: etcd's default. */
  readonly requestBytesMax?: number | undefined;
}

export interface RestoreOptions extends RestoreSettings, Partial<MachinesOptions> {
  /** The number of replicas of a local cluster; unused with `members`. Default: as before. */
  readonly replicas?: number | undefined;
  /** The old directory of `keelson up`, or with `members` of `init`, whose clients are to stay. */
  readonly keepClients?: string;
}

/** What was restored. */
export interface Restored extends RestoredState, Pick<SnapshotSource, 'isFromEtcd'> {
  readonly warnings: readonly string[];
  readonly root: string;
  readonly keys: number;
  readonly revision: number;
}

type MemberIds = Pick<EtcdIdentity, 'clusterId' | 'memberId' | 'members'> &
  Pick<ReturnType<NewCluster['identify']>, 'addedRole'>;

/** A member that is to be restored. */
export interface NewMember extends NewCluster {
  readonly name: string;
  readonly directory: string;
  readonly identify: () => MemberIds;
  /** Whether the first leader is to raise the revision (S97). */
  readonly isProvisional?: boolean;
}

/** A restored cluster, and what its user must know of the kept settings. */
type RestoredCluster = Restored &
  Pick<KeptClients, 'notes' | 'lacksFiles'> & { readonly cluster: ClusterFile };

/** Restores a file into a directory that is empty or not there. */
export async function restoreCluster(
  path: string,
  options: RestoreOptions,
  onProgress?: OnProgress,
): Promise<RestoredCluster> {
  const { members, apiPort, tlsSan, loadBalancer } = options;
  const settings = { path, ...options, tokenSeed: realCredentials().makeSecret(), onProgress };
  if (members !== undefined) return restoreOnMachines({ ...settings, members });
  if ((apiPort ?? tlsSan ?? loadBalancer) === undefined) return restoreLocally(settings);
  throw new CommandError('--api-port, --load-balancer and --tls-san require --members.');
}

type ClusterSettings = RestoreOptions & Parameters<typeof restoreInto>[1];

async function restoreLocally(options: ClusterSettings): Promise<RestoredCluster> {
  const { dataDir, keepClients, onProgress } = options;
  const kept =
    keepClients === undefined
      ? undefined
      : await readKeptClients(keepClients, new RealClock().wallMs());
  const { root } = dataPaths(dataDir);
  const restored = await restoreInto(root, options, async (building, plan, source) => {
    const replicas =
      options.replicas ?? replicasFor(kept?.memberCount || (await source.countMembers()));
    const cluster = {
      ...asStarted(await newCluster(replicas, LOOPBACK, systemRandom().random)),
      ...(kept?.ports && { ports: kept.ports }),
    };
    kept?.writeTo(building);
    writeClusterFile(building, cluster);
    let state: RestoredState | undefined;
    for (const { memberId, name } of cluster.members) {
      const member = knownMember({ ...cluster, memberId, name }, building.member(name));
      state = await writeMember(member, plan, 'now', onProgress);
    }
    return { ...(state as RestoredState), cluster };
  });
  const warnings = [...restored.warnings, ...(kept?.warnings ?? [])];
  return { ...restored, notes: kept?.notes ?? [], lacksFiles: kept?.lacksFiles === true, warnings };
}

async function restoreOnMachines(
  options: ClusterSettings & MachinesOptions,
): Promise<RestoredCluster> {
  const { dataDir, keepClients, onProgress } = options;
  const nowMs = new RealClock().wallMs();
  const kept = keepClients === undefined ? undefined : await readKeptMachines(keepClients, nowMs);
  const clusterId = randomHexId(systemRandom().random);
  const planned = planCluster(clusterId, kept ? withOldNames(options, kept.old) : options);
  const restored = await restoreInto(dataPaths(dataDir).root, options, async (building, plan) => {
    const savedId = clusterIdOf(plan);
    const predecessors = kept && withSavedCluster(kept.predecessors, savedId);
    const addedRole = predecessors && restoreRecordOf(clusterId, predecessors);
    const cluster = { ...asStarted(planned), ...(predecessors && { predecessors }) };
    kept?.writeTo(building);
    await createAdminDirectory(building, cluster, nowMs);
    let state: RestoredState | undefined;
    for (const { memberId, name } of cluster.members) {
      const directory = dataPaths(bundleDirectory(building.root, name)).member(name);
      const member = knownMember({ ...cluster, memberId, name, addedRole }, directory);
      state = await writeMember(member, plan, 'deferred', onProgress);
    }
    return { ...(state as RestoredState), cluster, savedId };
  });
  const ofKept = kept
    ? [
        ...originWarnings(kept, restored.savedId),
        ...kept.warnings,
        ...addressWarnings(kept.old, planned),
      ]
    : [];
  return { ...restored, notes: [], lacksFiles: false, warnings: [...restored.warnings, ...ofKept] };
}

/**
 * Restores one member for `keelson etcd`, beside any files of etcd. The cluster id depends on the
 * restored state, so members that were restored from different data reject each other. Several
 * members have no common time, so by default they leave the revision to their first leader.
 */
export async function restoreMember(
  path: string,
  options: RestoreSettings & BootstrapFlags,
  onProgress?: OnProgress,
): Promise<Restored & { readonly identity: EtcdIdentity; readonly isProvisional: boolean }> {
  const { dataDir, directory, name, members: founders } = etcdIdentityOf(options);
  const { initialClusterToken: token = DEFAULT_TOKEN } = options;
  const isProvisional = founders.length > 1 && options.bumpRevision === undefined;
  const bumpRevision = isProvisional ? 1 : options.bumpRevision;
  const isNew = !existsSync(dataDir);
  const etcdDigest = await etcdDigestOf(dataDir);
  try {
    return await restoreInto(
      directory,
      { path, ...options, bumpRevision, tokenSeed: token, onProgress },
      async ({ root }, plan) => {
        const identify = (): EtcdIdentity => {
          const start = isProvisional ? 'provisional' : plan.revision;
          const initialClusterToken = [token, start, plan.digest()].join(' ');
          return etcdIdentityOf({ ...options, initialClusterToken });
        };
        const memberCount = founders.length;
        const member = { name, directory: root, memberCount, identify, isProvisional };
        const state = await writeMember(member, plan, 'now', onProgress);
        const identity = identify();
        const { clusterId, memberId, members } = identity;
        // It dismisses no old members, which may be a healthy cluster.
        writeMemberFile(root, { clusterId, memberId, name, members, etcdDigest });
        return { ...state, identity, isProvisional };
      },
    );
  } catch (error) {
    const isOwn = isNew && !hasCode(error, 'DIRECTORY_LOST');
    if (isOwn && existsSync(dataDir) && readdirSync(dataDir).length === 0) rmdirSync(dataDir);
    throw error;
  }
}

/** Opens the snapshot, and lets `fill` write the directory that becomes `root`. */
export function restoreInto<T>(
  root: string,
  options: RestoreSettings &
    Pick<ConvertOptions, 'tokenSeed' | 'onProgress'> & {
      readonly path: string;
      readonly requireRoom?: Parameters<typeof buildDirectory>[3];
    },
  fill: (building: DataPaths, plan: RestorePlan, source: SnapshotSource) => Promise<T>,
): Promise<T & Omit<Restored, keyof RestoredState>> {
  const {
    path,
    bumpRevision,
    skipHashCheck = false,
    tokenSeed,
    onProgress,
    requestBytesMax,
  } = options;
  const build = (building: DataPaths): Promise<T & Omit<Restored, keyof RestoredState>> => {
    const scratch = join(building.root, '.converting');
    const keepsHistory = bumpRevision === 0;
    const settings = {
      scratch,
      skipHashCheck,
      keepsHistory,
      tokenSeed,
      onProgress,
      requestBytesMax,
    };
    return withSnapshot(path, settings, async (source) => {
      const { snapshot, isFromEtcd, warnings } = source;
      const plan = await planRestore(snapshot, options, onProgress);
      const filled = await fill(building, plan, source);
      const { keys, revision } = plan;
      return { ...filled, isFromEtcd, warnings: warnings(), root, keys, revision };
    });
  };
  return buildDirectory(root, 'restore', build, options.requireRoom);
}

/** Runs `use` on a keelson snapshot of `source`, which may be a stopped member. */
async function withSnapshot<T>(
  source: string,
  options: ConvertOptions,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const directory = await findMemberDirectory(source);
  if (directory === undefined) return withKeelsonSnapshot(source, options, use);
  const lag = `The data is that of ${directory}. It lacks any writes that did not reach this member.`;
  return withStoppedMember(directory, 'restore', (_member, held) =>
    withMemberSnapshot(held, options, ({ path, warnings }) =>
      withKeelsonSnapshot(path, options, (own) =>
        use({ ...own, warnings: () => [...warnings, lag] }),
      ),
    ),
  );
}

/** A new member whose IDs do not depend on the snapshot. */
export function knownMember(
  identity: MemberIds & Pick<NewMember, 'name'>,
  directory: string,
): NewMember {
  const { name, members } = identity;
  return { name, directory, memberCount: members.length, identify: () => identity };
}

/** Fills a new member's directory from a snapshot. */
export function writeMember(
  member: NewMember,
  plan: RestorePlan,
  log: 'now' | 'deferred',
  onProgress?: OnProgress,
): Promise<RestoredState> {
  const { name, directory } = member;
  makePrivateDirectory(directory);
  return withNewStorage(directory, async (storage) => {
    const state = await restoreState(storage, plan, member, (step, bytes) =>
      onProgress?.(`${step} ${name}`, bytes),
    );
    const { clusterId, memberId } = member.identify();
    if (member.isProvisional === true) await markProvisional(storage.disk, plan.revision);
    const wal = walOptions({ ...storage, clusterId, memberId });
    await (log === 'now' ? createLog(wal, state.position) : deferLog(storage.disk));
    writeMemberFile(directory, { clusterId, memberId, name });
    return state;
  });
}

/** Restored members have their logs: an empty directory from now on is lost data (R66). */
function asStarted(cluster: ClusterFile): ClusterFile {
  return { ...cluster, members: cluster.members.map((each) => ({ ...each, hasStarted: true })) };
}
