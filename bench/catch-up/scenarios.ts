/** The ways in which a member falls behind. Each returns the milliseconds until it serves again. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { Member } from './member';
import type { Updates } from './updates';

/** A cluster under steady updates. */
export interface Cluster {
  /** The current three. */
  members: readonly Member[];
  /** Not started until it replaces one of them. */
  readonly spare: Member;
  readonly updates: Updates;
  /** The flags that every member gets. */
  readonly flags: readonly string[];
  readonly downMs: number;
}

/** A member that is not ready after this long ends its side's run. */
export const READY_MS_MAX = 300_000;

/** The parts, in the order in which they run by default. */
export const CATCH_UP_PARTS = { outage, replacement, 'rolling-restart': rollingRestart } as const;

/** A follower is killed, and started later. */
async function outage(cluster: Cluster): Promise<number> {
  const [member] = (await leaderLast(cluster)) as [Member];
  await cluster.updates.drain(member.client);
  await member.stop('SIGKILL');
  await sleep(cluster.downMs);
  member.restart();
  return timeToServe(cluster, member);
}

/** A follower is killed and removed, and an empty member is added. */
async function replacement(cluster: Cluster): Promise<number> {
  const { spare, updates, flags } = cluster;
  const [old, other, leader] = (await leaderLast(cluster)) as [Member, Member, Member];
  const memberId = await old.client.memberId();
  await updates.drain(old.client);
  await old.stop('SIGKILL');
  // etcd rejects both until its members have been connected for five seconds.
  await waitFor('the member is removed', () => leader.client.removeMember(memberId));
  await waitFor('a member is added', () => leader.client.addMember(spare.plan.peerUrl));
  cluster.members = [other, leader, spare];
  spare.launch(cluster.members, [...flags, '--initial-cluster-state=existing']);
  return timeToServe(cluster, spare);
}

/** Each member is stopped as soon as the one before is ready. The time is that of all three. */
async function rollingRestart(cluster: Cluster): Promise<number> {
  const startMs = performance.now();
  for (const member of await leaderLast(cluster)) {
    await cluster.updates.drain(member.client);
    await member.stop('SIGTERM');
    member.restart();
    if ((await timeToServe(cluster, member)) === Infinity) return Infinity;
  }
  return performance.now() - startMs;
}

/** Puts a started member into service once it is ready. Infinity if it never is. */
async function timeToServe({ updates }: Cluster, member: Member): Promise<number> {
  const startMs = performance.now();
  try {
    await member.ready(READY_MS_MAX);
  } catch {
    return Infinity;
  }
  updates.add(member.client);
  return performance.now() - startMs;
}

async function leaderLast({ members }: Cluster): Promise<readonly Member[]> {
  const leads = await Promise.all(members.map(({ client }) => client.isLeader()));
  return [...members.filter((_, i) => !leads[i]), ...members.filter((_, i) => leads[i])];
}
