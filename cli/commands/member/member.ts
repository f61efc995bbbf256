/**
 * `keelson member list|add|promote|remove`: who belongs to the cluster (Raft §4). In the directory
 * of a cluster that `keelson up` runs, the file of its members and the certificates are kept in
 * step, and `keelson up` starts and stops processes as that file says.
 */
import { delay } from '../../../base/ports/clock';
import { isStoreError } from '../../../store';
import { randomHexId } from '../../../base/encoding/hex-id';
import { RealClock, systemRandom } from '../../../base/node';
import type { MemberInfo, MemberList } from '../../../store';
import { createKvClient, type KvClient } from '../../../store/wire';
import {
  checkMemberName,
  dataPaths,
  freeAddress,
  readClusterFile,
  requireClusterFile,
  writeClusterFile,
  type ClusterMember,
} from '../../../runtime/data-dir/data-directory';
import { CommandError } from '../../../base/failure';
import type { StoreFlags } from '../../flags/flags';
import { ensureMemberCertificate } from '../../../runtime/pki/pki';
import { openStoreAccess } from '../../../runtime/store-access';
import { renderTable } from '../../../base/table';
import { LOOPBACK } from '../../../runtime/cluster/options';

/** The flags of all of them. */
export interface MemberFlags extends StoreFlags {
  readonly output: 'json' | 'table' | 'text';
}

/** A row of `keelson member list -o json`. */
export interface MemberRow {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  /** `joining`: a learner that has not got its first snapshot. */
  readonly role: 'voter' | 'learner' | 'joining' | 'leaving';
  readonly status: 'leader' | 'active' | 'silent';
  /** Entries that it lacks of the leader's log; null if no leader answered. */
  readonly lag: number | null;
}

const COLUMNS = ['id', 'name', 'address', 'role', 'status', 'lag'] as const;
const BUSY_RETRY_MS = 100;
const BUSY_TIMEOUT_MS = 10_000;
const CAUGHT_UP_POLL_MS = 200;

/** Prints the members. */
export async function runMemberList(flags: MemberFlags): Promise<void> {
  const list = await withClient(flags, (client) => askLeader(client));
  const rows = memberRows(list);
  if (flags.output === 'json') {
    process.stdout.write(`${JSON.stringify(rows, undefined, 2)}\n`);
    return;
  }
  const cells = rows.map((row) => COLUMNS.map((column) => String(row[column] ?? '-')));
  process.stdout.write(renderTable([[...COLUMNS], ...cells]));
}

/** Adds a learner: it gets a snapshot, and no vote until it is promoted. */
export async function runMemberAdd(
  name: string,
  flags: MemberFlags & { readonly address?: string },
): Promise<void> {
  const isByDirectory = flags.endpoints === undefined;
  if (isByDirectory) checkMemberName(name);
  const list = await withClient(flags, async (client) => {
    const before = await client.memberList();
    const wanted = await newMember(name, flags, before);
    // What can fail on this machine fails before the cluster knows the member.
    if (isByDirectory) await makeCertificate(flags.dataDir, wanted);
    const after = await untilFree(() => client.memberAdd(wanted));
    if (isByDirectory) noteAdded(flags.dataDir, wanted);
    return after;
  });
  const member = memberOf(list, name);
  print(flags, list, `${name} is a learner now: id ${member.memberId}, address ${member.address}`);
  if (!isByDirectory && flags.output !== 'json') {
    process.stdout.write(
      `Start it with: keelson replica --name ${name} --join --members ` +
        `${list.members.map((each) => `${each.name}/${each.memberId}=${each.address}`).join(',')}\n`,
    );
  }
}

/** Gives a learner its vote. */
export async function runMemberPromote(
  name: string,
  flags: MemberFlags & { readonly wait?: boolean },
): Promise<void> {
  const list = await withClient(flags, async (client) => {
    const { memberId } = memberOf(await client.memberList(), name);
    for (;;) {
      try {
        return await untilFree(() => client.memberPromote(memberId));
      } catch (error) {
        if (flags.wait !== true || !isNotCaughtUp(error)) throw error;
      }
      await delay(new RealClock(), CAUGHT_UP_POLL_MS);
    }
  });
  print(flags, list, `${name} is a voter now, one of ${votersOf(list).length}`);
}

/** Removes a member for good: its id is never used again. */
export async function runMemberRemove(name: string, flags: MemberFlags): Promise<void> {
  const isByDirectory = flags.endpoints === undefined;
  const list = await withClient(flags, async (client) => {
    const before = await client.memberList();
    const memberId = removedId(before, name, flags);
    return untilFree(() => client.memberRemove(memberId));
  });
  if (isByDirectory) noteRemoved(flags.dataDir, name);
  const count = votersOf(list).length;
  print(flags, list, `${name} was removed: ${count} voter${count === 1 ? '' : 's'} left`);
}

/** Says where a member is found from now on. */
export async function runMemberMove(
  name: string,
  flags: MemberFlags & { readonly address: string },
): Promise<void> {
  const list = await withClient(flags, async (client) => {
    const { memberId } = memberOf(await client.memberList(), name);
    return untilFree(() => client.memberMove(memberId, flags.address));
  });
  print(flags, list, `${name} is found at ${flags.address} now`);
}

/** The rows, as a user reads them. */
export function memberRows(list: MemberList): readonly MemberRow[] {
  return list.members
    .map((member) => ({
      id: member.memberId,
      name: member.name,
      address: member.address,
      role: roleOf(member),
      status: statusOf(list, member),
      lag: member.matchIndex === undefined ? null : Math.max(0, list.lastIndex - member.matchIndex),
    }))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function roleOf({ role, matchIndex, isSnapshotting }: MemberInfo): MemberRow['role'] {
  return role === 'learner' && (matchIndex === 0 || isSnapshotting) ? 'joining' : role;
}

function statusOf({ leaderId }: MemberList, member: MemberInfo): MemberRow['status'] {
  if (member.memberId === leaderId) return 'leader';
  return member.isActive ? 'active' : 'silent';
}

/** The list of the leader if it answers soon: how far each member is, it alone knows. */
async function askLeader(client: KvClient): Promise<MemberList> {
  const list = await client.memberList();
  const leader = list.members.find(({ memberId }) => memberId === list.leaderId);
  if (leader === undefined || list.memberId === list.leaderId) return list;
  return (await client.memberListAt(leader.address)) ?? list;
}

async function newMember(
  name: string,
  flags: MemberFlags & { readonly address?: string },
  { members }: MemberList,
): Promise<ClusterMember> {
  const same = members.find((each) => each.name === name);
  const isKnownHere =
    flags.endpoints === undefined &&
    requireClusterFile(dataPaths(flags.dataDir)).members.some((each) => each.name === name);
  if (same?.role === 'learner' && !isKnownHere && flags.endpoints === undefined) {
    // An earlier call got as far as the cluster and no further.
    return { name, memberId: same.memberId, address: same.address, hasStarted: false, joins: true };
  }
  const { random } = systemRandom();
  if (flags.address === undefined && flags.endpoints !== undefined) {
    throw new CommandError(`Cannot add ${name} without --address: where will it listen?`);
  }
  const taken = new Set(members.map((member) => member.address));
  const address = flags.address ?? (await freeAddress(LOOPBACK, random, taken));
  return { name, memberId: randomHexId(random), address, hasStarted: false, joins: true };
}

async function makeCertificate(dataDir: string, member: ClusterMember): Promise<void> {
  const paths = dataPaths(dataDir);
  const { clusterId } = requireClusterFile(paths);
  const nowMs = new RealClock().wallMs();
  await ensureMemberCertificate({ directory: paths.pki, clusterId, member, nowMs });
}

function noteAdded(dataDir: string, member: ClusterMember): void {
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  const others = cluster.members.filter(({ name }) => name !== member.name);
  writeClusterFile(paths, { ...cluster, members: [...others, member] });
}

function noteRemoved(dataDir: string, name: string): void {
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  const members = cluster.members.filter((member) => member.name !== name);
  if (members.length < cluster.members.length) writeClusterFile(paths, { ...cluster, members });
}

/** Also of one whose removal got as far as the cluster and no further. */
function removedId({ members }: MemberList, name: string, flags: MemberFlags): string {
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member.memberId;
  const known =
    flags.endpoints === undefined
      ? readClusterFile(dataPaths(flags.dataDir))?.members.find((each) => each.name === name)
      : undefined;
  return known?.memberId ?? memberOf({ members }, name).memberId;
}

function memberOf({ members }: Pick<MemberList, 'members'>, name: string): MemberInfo {
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member;
  const names = members.map((each) => each.name).join(', ');
  throw new CommandError(`There is no member ${name}: the members are ${names}.`);
}

function votersOf({ members }: MemberList): readonly MemberInfo[] {
  return members.filter(({ role }) => role === 'voter');
}

/** Through refusals that pass by themselves: another change, or a leader that is new. */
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

function isNotCaughtUp(error: unknown): boolean {
  return isStoreError(error) && error.details['reason'] === 'notCaughtUp';
}

function print(flags: MemberFlags, list: MemberList, sentence: string): void {
  if (flags.output === 'json') {
    process.stdout.write(`${JSON.stringify(memberRows(list), undefined, 2)}\n`);
  } else process.stdout.write(`${sentence}\n`);
}

async function withClient<T>(flags: StoreFlags, run: (client: KvClient) => Promise<T>): Promise<T> {
  const { network, endpoints } = openStoreAccess(flags);
  const { random } = systemRandom();
  const client = createKvClient({ network, clock: new RealClock(), random, endpoints });
  try {
    return await run(client);
  } finally {
    client.close();
  }
}
