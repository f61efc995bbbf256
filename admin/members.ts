/**
 * Membership changes (Raft §4). For a supervised cluster they also update `cluster.json` and the
 * certificates; the supervisor follows that file to start and stop processes. For a cluster on
 * several machines they update the admin directory and its bundles.
 */
import { randomHexId } from '../base/encoding/hex-id';
import { CommandError } from '../base/failure';
import { RealClock, systemRandom } from '../base/node';
import { delay } from '../base/ports/clock';
import { isStoreError, type MemberInfo, type MemberList } from '../store';
import { createKvClient, type AbortableKvClient } from '../store/wire';
import { LOOPBACK } from '../setup/settings/cluster-options';
import { redirectsOf } from '../setup/data-dir/copies';
import {
  checkMemberName,
  dataPaths,
  freeAddress,
  readClusterFile,
  requireClusterFile,
  updateClusterFile,
  type ClusterMember,
} from '../setup/data-dir/data-directory';
import { bundleDirectory, checkAuthorities } from '../setup/machines/admin-directory';
import { recordChange, type MembershipChange } from '../setup/machines/membership';
import { checkMember } from '../setup/machines/plan';
import { withdrawUnnamed } from '../setup/machines/unnamed-certificates';
import type { StoreOptions } from '../setup/settings/options';
import { ensureMemberCertificate } from '../setup/pki/pki';
import { openStoreAccess } from '../setup/connect/store-access';
import { currentMembers } from '../setup/connect/current-members';
import { rejectSuccessor } from './successor';

const BUSY_RETRY_MS = 100;
const BUSY_TIMEOUT_MS = 10_000;
const CAUGHT_UP_POLL_MS = 200;

/** Lists the members, with their replication progress if the leader responds. */
export function listMembers(options: StoreOptions): Promise<MemberList> {
  return withClient(options, (_client, current) => current());
}

/** What is needed to start a member that was added. */
export interface AddedMember {
  readonly list: MemberList;
  readonly clusterId: string;
  readonly hasBundle: boolean;
}

/** Adds a learner: it gets a snapshot, and no vote until it is promoted. */
export async function addMember(
  name: string,
  options: StoreOptions & { readonly address?: string },
): Promise<AddedMember> {
  // What can fail on this machine fails before the cluster knows the member.
  if (options.endpoints === undefined) checkMemberName(name);
  const layout = layoutOf(options);
  if (layout === 'machines') await checkMachine(name, options);
  return withClient(options, async (client, current) => {
    const { clusterId } = await client.status();
    const wanted = await newMember(name, options, await current());
    if (layout === 'local') await makeCertificate(options.dataDir, wanted);
    const list = await untilFree(() => client.memberAdd(wanted));
    if (layout === 'local') noteAdded(options.dataDir, wanted);
    if (layout === 'machines') await noteMachine(options, { kind: 'add', name, list });
    return { list, clusterId, hasBundle: layout === 'machines' };
  });
}

/** Gives a learner its vote. `onWait` gets the reason for each retry. */
export async function promoteMember(
  name: string,
  options: StoreOptions & { readonly wait?: boolean },
  onWait?: (reason: string) => void,
): Promise<MemberList> {
  return withClient(options, async (client, current) => {
    const { memberId } = memberOf(await current(), name);
    for (;;) {
      try {
        return await untilFree(() => client.memberPromote(memberId));
      } catch (error) {
        if (options.wait !== true || !isNotCaughtUp(error)) throw error;
        onWait?.(error.message);
      }
      await delay(new RealClock(), CAUGHT_UP_POLL_MS);
    }
  });
}

/** Removes a member for good: its id is never used again, and its certificates are withdrawn. */
export async function removeMember(name: string, options: StoreOptions): Promise<MemberList> {
  const layout = layoutOf(options);
  const list = await withClient(options, async (client, current) => {
    const before = await current();
    const memberId = removedId(before, name, options);
    const after = await untilFree(() => client.memberRemove(memberId));
    if (layout === 'machines') {
      const bundle = bundleDirectory(options.dataDir, name);
      await withdrawUnnamed(dataPaths(options.dataDir), { memberId, name, bundle }, after);
    }
    return after;
  });
  if (layout === 'local') noteRemoved(options.dataDir, name);
  if (layout === 'machines') await noteMachine(options, { kind: 'remove', name, list });
  return list;
}

/** Says where a member is found from now on. */
export async function moveMember(
  name: string,
  options: StoreOptions & { readonly address: string },
): Promise<MemberList> {
  const layout = layoutOf(options);
  if (layout === 'machines') await checkMachine(name, options);
  const list = await withClient(options, async (client, current) => {
    const { memberId } = memberOf(await current(), name);
    return untilFree(() => client.memberMove(memberId, options.address));
  });
  if (layout === 'machines') await noteMachine(options, { kind: 'move', name, list });
  return list;
}

/** Which files a change has to update; none if the cluster is named by its endpoints. */
function layoutOf({ endpoints, dataDir }: StoreOptions): 'endpoints' | 'local' | 'machines' {
  if (endpoints !== undefined) return 'endpoints';
  return requireClusterFile(dataPaths(dataDir)).machines === undefined ? 'local' : 'machines';
}

async function checkMachine(
  name: string,
  { dataDir, address }: StoreOptions & { readonly address?: string },
): Promise<void> {
  if (address === undefined) {
    throw new CommandError(`Adding ${name} to a cluster on several machines requires --address.`);
  }
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  checkMember(cluster, { name, address });
  await checkAuthorities(paths, cluster, new RealClock().wallMs());
}

function noteMachine({ dataDir }: StoreOptions, change: MembershipChange): Promise<void> {
  return recordChange(dataPaths(dataDir), change, new RealClock().wallMs());
}

async function newMember(
  name: string,
  options: StoreOptions & { readonly address?: string },
  { members }: MemberList,
): Promise<ClusterMember> {
  const same = members.find((each) => each.name === name);
  const isKnownHere =
    options.endpoints === undefined &&
    requireClusterFile(dataPaths(options.dataDir)).members.some((each) => each.name === name);
  if (same?.role === 'learner' && !isKnownHere && options.endpoints === undefined) {
    // An earlier call got as far as the cluster and no further.
    return { name, memberId: same.memberId, address: same.address, hasStarted: false, joins: true };
  }
  const { random } = systemRandom();
  if (options.address === undefined && options.endpoints !== undefined) {
    throw new CommandError(`Adding ${name} with --endpoints requires --address.`);
  }
  const taken = new Set(members.map((member) => member.address));
  if (options.endpoints === undefined) {
    const redirects = redirectsOf(requireClusterFile(dataPaths(options.dataDir)));
    for (const former of redirects.keys()) taken.add(former);
  }
  const address = options.address ?? (await freeAddress(LOOPBACK, random, taken));
  return { name, memberId: randomHexId(random), address, hasStarted: false, joins: true };
}

async function makeCertificate(dataDir: string, member: ClusterMember): Promise<void> {
  const paths = dataPaths(dataDir);
  const { clusterId } = requireClusterFile(paths);
  const nowMs = new RealClock().wallMs();
  await ensureMemberCertificate({ directory: paths.pki, clusterId, member, nowMs });
}

function noteAdded(dataDir: string, member: ClusterMember): void {
  updateClusterFile(dataPaths(dataDir), (cluster) => ({
    ...cluster,
    members: [...cluster.members.filter(({ name }) => name !== member.name), member],
  }));
}

function noteRemoved(dataDir: string, name: string): void {
  updateClusterFile(dataPaths(dataDir), (cluster) => ({
    ...cluster,
    members: cluster.members.filter((member) => member.name !== name),
  }));
}

/** The id of the member to remove. After an interrupted removal only `cluster.json` has it. */
function removedId({ members }: MemberList, name: string, options: StoreOptions): string {
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member.memberId;
  const known =
    options.endpoints === undefined
      ? readClusterFile(dataPaths(options.dataDir))?.members.find((each) => each.name === name)
      : undefined;
  return known?.memberId ?? memberOf({ members }, name).memberId;
}

/** Finds a member by name, or by the `member-ID` that etcd's API added it as, or throws. */
export function memberOf({ members }: Pick<MemberList, 'members'>, name: string): MemberInfo {
  const member =
    members.find((each) => each.name === name) ??
    members.find((each) => `member-${each.memberId}` === name);
  if (member !== undefined) return member;
  const names = members.map((each) => each.name).join(', ');
  throw new CommandError(`Member ${name} not found. Members: ${names}.`);
}

/** Retries a membership change while another one is in progress or the leader is new. */
async function untilFree(change: () => Promise<MemberList>): Promise<MemberList> {
  const clock = new RealClock();
  const deadlineMs = clock.monotonicMs() + BUSY_TIMEOUT_MS;
  for (;;) {
    try {
      return await change();
    } catch (error) {
      const isBusy = isStoreError(error) && error.code === 'STORE_MEMBER_BUSY';
      if (!isBusy || clock.monotonicMs() >= deadlineMs) throw error;
    }
    await delay(clock, BUSY_RETRY_MS);
  }
}

function isNotCaughtUp(error: unknown): error is Error {
  return isStoreError(error) && error.details['reason'] === 'notCaughtUp';
}

async function withClient<T>(
  options: StoreOptions,
  run: (client: AbortableKvClient, current: () => Promise<MemberList>) => Promise<T>,
): Promise<T> {
  const { network, endpoints } = openStoreAccess(options);
  const { random } = systemRandom();
  const client = createKvClient({ network, clock: new RealClock(), random, endpoints });
  try {
    const follows = options.endpoints === undefined ? true : 'ifDirect';
    if (layoutOf(options) === 'machines') {
      rejectSuccessor(options.dataDir, (await client.status()).clusterId);
    }
    return await run(client, () => currentMembers(client, endpoints, follows));
  } finally {
    client.close();
  }
}
