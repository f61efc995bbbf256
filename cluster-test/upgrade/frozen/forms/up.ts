/** The directories of `keelson up`: one replica in a large delete, and otherwise three. */
import { join } from 'node:path';
import { eventually, isAlive, ProcessCluster } from '../../../launch/process-cluster';
import { fill } from '../writes';
import { saveBackups } from './backups';
import { accessWith, listMembers, ROOT, withClient, type Access } from './etcd-client';
import { commandOf, writeUntilKill, type Form, type Opening, type Run } from './form';
import { storeObjects } from './objects';

/** `keelson up`, with authentication on. A cluster that was stopped has Kubernetes objects. */
export const UP: Form = {
  name: 'up',
  since: '0.1.0',
  endings: ['stopped', 'killed', 'killed-in-delete'],
  write,
  list: (opening) => withReplicas(opening, (cluster) => listMembers(accessTo(cluster))),
};

/** How etcd's clients reach each replica. */
export function accessTo(cluster: ProcessCluster): readonly Access[] {
  return cluster
    .replicas()
    .map(({ addresses }) => accessWith(cluster.dataDir, addresses[0] as string));
}

/** Kills the supervisor and all its processes at once. */
export async function killAll(cluster: ProcessCluster): Promise<void> {
  const pids = cluster.upFile().processes.map(({ pid }) => pid);
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await cluster.stop('SIGKILL');
  await eventually('the killed processes are gone', () => !pids.some(isAlive));
}

async function write(run: Run): Promise<void> {
  if (run.ending === 'stopped') await foundWithObjects(run);
  await withReplicas(run, async (cluster) => {
    const access = accessTo(cluster)[0] as Access;
    await withClient(access, undefined, (client) => client.enableAuthentication());
    await withClient(access, ROOT, async (client) => {
      await client.revokeShortLeases();
      await fill(client, run.ending);
      if (run.ending === 'stopped') {
        const keelson = [`--data-dir=${cluster.dataDir}`];
        await saveBackups(run, { keelson, etcdctl: etcdctlFlags(cluster) });
      } else {
        await writeUntilKill(client, run);
        await killAll(cluster);
      }
    });
  });
}

async function foundWithObjects(run: Run): Promise<void> {
  const options = { dataDir: join(run.folder, 'data'), command: commandOf(run.build) };
  const cluster = await ProcessCluster.start([], options);
  await storeObjects(cluster.kubectl(), run).finally(() => cluster.stop());
}

/** Runs the cluster without an API server, which would write keys of its own. */
async function withReplicas<T>(
  { build, folder, ending }: Opening,
  use: (cluster: ProcessCluster) => Promise<T>,
): Promise<T> {
  const replicas = ending === 'killed-in-delete' ? 1 : 3;
  const flags = [`--replicas=${replicas}`, '--apiservers=0', '--no-restart'];
  const options = { dataDir: join(folder, 'data'), command: commandOf(build) };
  const cluster = await ProcessCluster.start(flags, options);
  try {
    return await use(cluster);
  } finally {
    await cluster.stop();
  }
}

function etcdctlFlags(cluster: ProcessCluster): readonly string[] {
  const pki = join(cluster.dataDir, 'pki');
  return [
    `--endpoints=https://${cluster.replicas()[0]?.addresses[0]}`,
    `--cacert=${join(pki, 'store-ca.crt')}`,
    `--cert=${join(pki, 'store-client.crt')}`,
    `--key=${join(pki, 'store-client.key')}`,
  ];
}
