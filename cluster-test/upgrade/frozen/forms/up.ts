/** The directories of `keelson up`: one replica in a large delete, and otherwise three. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, isAlive, ProcessCluster } from '../../../launch/process-cluster';
import { fill } from '../writes';
import { saveBackups } from './backups';
import { listMembers, ROOT, withClient, type Access, type EtcdClient } from './etcd-client';
import { commandOf, writeUntilKill, type Form, type Opening, type Run } from './form';
import { storeObjects } from './objects';

/** The TTL of Events. A shorter lease could expire while the store is listed. */
const LASTING_TTL_SECONDS = 3600;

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
  const read = (name: string): Buffer => readFileSync(join(cluster.dataDir, 'pki', name));
  const credentials = {
    rootCertificate: read('store-ca.crt'),
    certChain: read('store-client.crt'),
    privateKey: read('store-client.key'),
  };
  // gRPC sends the host as the server's name, which Node.js refuses for an IP address.
  const named = endpointsOf(cluster).map((url) => url.replace('127.0.0.1', 'localhost'));
  return named.map((hosts) => ({ hosts, credentials }));
}

/** Kills the supervisor and all its processes at once. */
export async function killAll(cluster: ProcessCluster): Promise<void> {
  const pids = cluster.upFile().processes.map(({ pid }) => pid);
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await cluster.stop('SIGKILL');
  await eventually('the killed processes are gone', () => !pids.some(isAlive));
}

async function write(run: Run): Promise<void> {
  if (run.ending === 'stopped') await storeObjects(run);
  await withReplicas(run, async (cluster) => {
    const access = accessTo(cluster)[0] as Access;
    await withClient(access, undefined, (client) => client.enableAuthentication());
    await withClient(access, ROOT, async (client) => {
      await revokeShortLeases(client);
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

async function revokeShortLeases(client: EtcdClient): Promise<void> {
  for (const { leaseId, ttlSeconds } of await client.leases()) {
    if (ttlSeconds < LASTING_TTL_SECONDS) await client.revoke(leaseId);
  }
}

function endpointsOf(cluster: ProcessCluster): readonly string[] {
  return cluster.replicas().map(({ addresses }) => `https://${addresses[0]}`);
}

function etcdctlFlags(cluster: ProcessCluster): readonly string[] {
  const pki = join(cluster.dataDir, 'pki');
  return [
    `--endpoints=${endpointsOf(cluster)[0]}`,
    `--cacert=${join(pki, 'store-ca.crt')}`,
    `--cert=${join(pki, 'store-client.crt')}`,
    `--key=${join(pki, 'store-client.key')}`,
  ];
}
