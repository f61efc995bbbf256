/** Operator actions on a serving cluster: membership changes and leadership transfer. */
import { transferLeadership } from '../../../admin/transfer';
import { CommandError } from '../../../base/failure';
import { insistOnKeelson } from '../command';
import type { FaultyCluster } from '../faulty-cluster';
import { underway, type NamedFault, type Scene } from './fault';
import { described, followerOf, oneOf } from './victims';

const group = 'members';

function changeMember({ dataDir, closed }: FaultyCluster, ...args: string[]): Promise<string> {
  return insistOnKeelson(['member', ...args, '--data-dir', dataDir], { signal: closed });
}

/** Makes a replica the leader. It may be refused, for example while another fault is active. */
export function transfer({ dataDir }: FaultyCluster, to: string): Promise<unknown> {
  return transferLeadership({ dataDir, to });
}

/** Adds a replica as a learner, and returns its name. */
export async function addReplica(cluster: FaultyCluster): Promise<string> {
  const { name, address } = await cluster.prepareReplica();
  await changeMember(cluster, 'add', name, '--address', address);
  return name;
}

/** Adds a replica, promotes it to voter, and returns its name. */
async function add(cluster: FaultyCluster): Promise<string> {
  const name = await addReplica(cluster);
  await changeMember(cluster, 'promote', name, '--wait');
  return name;
}

/** Removes a replica, and resolves when its process has exited. */
export async function remove(cluster: FaultyCluster, name: string): Promise<void> {
  await changeMember(cluster, 'remove', name);
  await cluster.left(name);
}

/** Replaces a replica, which may be permanently dead, with a new one. */
export async function replace(cluster: FaultyCluster, name: string): Promise<void> {
  await remove(cluster, name);
  await add(cluster);
}

async function growAndShrink({ cluster, random }: Scene): Promise<void> {
  await add(cluster);
  await add(cluster);
  await remove(cluster, random.pick(cluster.replicas));
  await remove(cluster, random.pick(cluster.replicas));
}

/** The faults of the `members` group. */
export const MEMBER_FAULTS: readonly NamedFault[] = [
  {
    name: 'transfer',
    member: 'replica',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: 'leadership is transferred to another replica',
    begin: (scene) => {
      const { member } = scene.given;
      if (member !== undefined && member === scene.leader()) {
        throw new CommandError(`inject: "transfer" takes the new leader, and ${member} leads now.`);
      }
      const name = member ?? followerOf(scene);
      const done = transfer(scene.cluster, name);
      // A refusal leaves nothing to heal.
      const ended = done.catch(() => undefined);
      return {
        what: `leadership transferred to ${name}`,
        targets: [name],
        done,
        heal: () => ended,
      };
    },
  },
  {
    name: 'add-member',
    group,
    lastsMs: [1_000, 10_000],
    summary: 'a replica is added, and removed when the fault is undone',
    begin: async ({ cluster }) => {
      const name = await add(cluster);
      const heal = async (): Promise<void> => {
        if (cluster.replicas.includes(name)) await remove(cluster, name);
      };
      return { what: `${name} added`, targets: [name], heal };
    },
  },
  {
    name: 'remove-member',
    member: 'replica',
    group,
    needsPeers: true,
    lastsMs: [1_000, 10_000],
    summary: 'a replica is removed, and a new one added when the fault is undone',
    begin: async (scene) => {
      const name = oneOf(scene);
      const what = `${described(scene, name)} removed`;
      await remove(scene.cluster, name);
      return { what, targets: [name], heal: () => add(scene.cluster) };
    },
  },
  {
    name: 'replace-member',
    member: 'replica',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: 'a random replica, possibly the leader, is replaced by a new member',
    begin: (scene) => {
      const name = oneOf(scene);
      const what = `${described(scene, name)} replaced by a new member`;
      return underway(replace(scene.cluster, name), what, [name]);
    },
  },
  {
    name: 'grow-and-shrink',
    group,
    lastsMs: [1, 1],
    summary: 'two replicas are added, then any two removed',
    begin: (scene) => {
      const { replicas } = scene.cluster;
      const what = `scaled from ${replicas.length} to ${replicas.length + 2} replicas and back`;
      return underway(growAndShrink(scene), what, replicas);
    },
  },
];
