/** Operator actions on a serving cluster: membership changes, leadership transfer and backups. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { insistOnKeelson, READING_TIMEOUT_MS, runKeelson } from '../command';
import type { TestCluster } from '../../../cluster-test/fault-injection/harness/test-cluster';
import { underway, type Fault, type Scene } from './fault';
import { described, followerOf, someOf } from './victims';

const group = 'members';

/** Adds a replica as a learner, and returns its name. */
export async function addReplica(cluster: TestCluster): Promise<string> {
  const { name, address } = await cluster.prepareReplica();
  const directory = ['--data-dir', cluster.dataDir];
  await insistOnKeelson(['member', 'add', name, '--address', address, ...directory]);
  return name;
}

/** Adds a replica and promotes it to voter. */
async function add(cluster: TestCluster): Promise<void> {
  const name = await addReplica(cluster);
  await insistOnKeelson(['member', 'promote', name, '--wait', '--data-dir', cluster.dataDir]);
}

/** Removes a replica, and resolves when its process has exited. */
export async function remove(cluster: TestCluster, name: string): Promise<void> {
  await insistOnKeelson(['member', 'remove', name, '--data-dir', cluster.dataDir]);
  await cluster.left(name);
}

/** Replaces a replica, which may be permanently dead, with a new one. */
export async function replace(cluster: TestCluster, name: string): Promise<void> {
  await remove(cluster, name);
  await add(cluster);
}

async function growAndShrink({ cluster, random }: Scene): Promise<void> {
  await add(cluster);
  await add(cluster);
  await remove(cluster, random.pick(cluster.replicas));
  await remove(cluster, random.pick(cluster.replicas));
}

/** Takes and verifies a backup, restores it as a separate cluster, inspects that and deletes it. */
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

/** The faults of the `members` group. */
export const MEMBER_FAULTS: readonly Fault[] = [
  {
    name: 'transfer',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: 'leadership is transferred to another replica',
    begin: (scene) => {
      const name = followerOf(scene);
      const args = ['transfer-leadership', '--to', name, '--data-dir', scene.cluster.dataDir];
      // It may be rejected, for example while another fault is active.
      const done = runKeelson(args).catch(() => undefined);
      return underway(done, `leadership transferred to ${name}`, [name]);
    },
  },
  {
    name: 'replace-member',
    group,
    needsPeers: true,
    lastsMs: [1, 1],
    summary: 'a random replica, possibly the leader, is replaced by a new member',
    begin: (scene) => {
      const [name = ''] = someOf(scene, 1);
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
  {
    name: 'back-up',
    group,
    lastsMs: [1, 1],
    summary: 'a backup is taken, checked and restored beside the cluster',
    begin: ({ cluster }) => underway(backUp(cluster), 'backup and restore', []),
  },
];
