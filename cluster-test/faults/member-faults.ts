/** What an operator does to a cluster that serves: members come, go and hand over; backups. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { insistOnKeelson, READING_TIMEOUT_MS, runKeelson } from '../harness/command';
import type { TestCluster } from '../harness/test-cluster';
import type { Fault, Ongoing, Scene } from './fault';
import { described, followerOf, someOf } from './victims';

const group = 'members';

/** Adds a replica and gives it a vote. */
async function add(cluster: TestCluster): Promise<string> {
  const { name, address } = await cluster.prepareReplica();
  const directory = ['--data-dir', cluster.dataDir];
  await insistOnKeelson(['member', 'add', name, '--address', address, ...directory]);
  await insistOnKeelson(['member', 'promote', name, '--wait', ...directory]);
  return name;
}

async function remove(cluster: TestCluster, name: string): Promise<void> {
  await insistOnKeelson(['member', 'remove', name, '--data-dir', cluster.dataDir]);
  await cluster.left(name);
}

/** Puts a new replica in the place of one, which may be dead for good. */
export async function replace(cluster: TestCluster, name: string): Promise<void> {
  await remove(cluster, name);
  await add(cluster);
}

/** Begins something that is over by itself, and is waited for when it is healed. */
function underway(done: Promise<unknown>, what: string, targets: readonly string[]): Ongoing {
  // A failure counts when it is waited for, and must not end the run before.
  done.catch(() => undefined);
  return { what, targets, heal: () => done };
}

async function growAndShrink({ cluster, random }: Scene): Promise<void> {
  await add(cluster);
  await add(cluster);
  await remove(cluster, random.pick(cluster.replicas));
  await remove(cluster, random.pick(cluster.replicas));
}

/** A backup is taken, checked, and becomes a cluster of its own, which is looked at and dropped. */
async function backUp({ dataDir }: TestCluster): Promise<void> {
  const file = join(dataDir, 'backup');
  const restored = join(dataDir, 'restored');
  await insistOnKeelson(['snapshot', 'save', file, '--data-dir', dataDir], READING_TIMEOUT_MS);
  const restore = ['snapshot', 'restore', file, '--data-dir', restored, '--replicas', '1'];
  for (const args of [['snapshot', 'inspect', file], restore, ['verify', restored]]) {
    await runKeelson(args, READING_TIMEOUT_MS);
  }
  await rm(file);
  await rm(restored, { recursive: true });
}

/** All of them. */
export const MEMBER_FAULTS: readonly Fault[] = [
  {
    ...{ name: 'transfer', group, lastsMs: [1, 1] },
    summary: 'leadership is transferred to another replica',
    begin: (scene) => {
      const name = followerOf(scene);
      const args = ['transfer-leadership', '--to', name, '--data-dir', scene.cluster.dataDir];
      // It may be refused, for one when another fault is in force.
      const done = runKeelson(args).catch(() => undefined);
      return underway(done, `leadership transferred to ${name}`, [name]);
    },
  },
  {
    ...{ name: 'replace-member', group, lastsMs: [1, 1] },
    summary: 'a random replica, possibly the leader, is replaced by a new member',
    begin: (scene) => {
      const [name = ''] = someOf(scene, 1);
      const what = `${described(scene, name)} replaced by a new member`;
      return underway(replace(scene.cluster, name), what, [name]);
    },
  },
  {
    ...{ name: 'grow-and-shrink', group, lastsMs: [1, 1] },
    summary: 'two replicas are added, then any two removed',
    begin: (scene) => {
      const { replicas } = scene.cluster;
      const what = `scaled from ${replicas.length} to ${replicas.length + 2} replicas and back`;
      return underway(growAndShrink(scene), what, replicas);
    },
  },
  {
    ...{ name: 'back-up', group, lastsMs: [1, 1] },
    summary: 'a backup is taken, checked and restored beside the cluster',
    begin: ({ cluster }) => underway(backUp(cluster), 'backup and restore', []),
  },
];
