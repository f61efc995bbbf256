/**
 * The three replicas of `keelson up`, but plaintext like the peer, and a client in this process.
 */
import { NO_ID } from '../../base/encoding/hex-id';
import { RealClock, systemRandom, WsNetwork } from '../../base/node';
import { packageVersion } from '../../base/node/package-info';
import { Workspace } from '../../cluster-test/launch/workspace';
import { LOCAL_DEFAULTS } from '../../setup/settings/cluster-options';
import { prepareCluster } from '../../supervisor/start-cluster';
import { dataPaths, requireClusterFile, type DataPaths } from '../../setup/data-dir/data-directory';
import type { PROFILES } from '../../runtime/replica/start-replica';
import { startChild } from '../../supervisor/children/child-process';
import type { SupervisedChild } from '../../supervisor/children/supervised-child';
import { createKvClient, type KvClient } from '../../store/wire';
import { THIS_BUILD } from './builds';
import { etcdPeer, type EtcdPeer } from './etcd-peer';
import { pidsOf } from './process-usage';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import type { Pair, StorePeer } from './peer';

/** Running replicas. */
export interface Replicas {
  readonly members: readonly {
    readonly name: string;
    readonly address: string;
    readonly process: SupervisedChild;
  }[];
  /** Kills them and removes their data. */
  readonly close: () => Promise<void>;
}

/**
 * Starts replicas, and resolves when they listen. One that exits stays down. Another build's
 * `command` gets this build's flags and environment.
 */
export async function startReplicas(
  profile: keyof typeof PROFILES,
  execPath = process.execPath,
  replicas = 3,
  command = THIS_BUILD.command,
): Promise<Replicas> {
  const workspace = new Workspace('bench');
  const paths = dataPaths(workspace.directory);
  const cluster = await prepareCluster(
    {
      ...LOCAL_DEFAULTS,
      dataDir: paths.root,
      replicas,
      apiservers: 0,
      restart: false,
      logLevel: 'error',
    },
    {
      profile,
      nodeArgs: [command],
      log: console.error,
      start: (spec, events) => {
        const args = (): string[] => [...spec.args(), ...plaintextFlags(paths, spec.name)];
        return startChild({ ...spec, execPath, args }, events);
      },
    },
  );
  const close = async (): Promise<void> => {
    cluster.kill();
    await cluster.close();
    await workspace.close();
  };
  await cluster.start();
  const members = cluster.members.map(({ name, address }) => {
    return { name, address, process: cluster.child(name) as SupervisedChild };
  });
  return { members, close };
}

/** A replica runs without TLS only if flags, not the data directory, describe its cluster. */
function plaintextFlags(paths: DataPaths, name: string): readonly string[] {
  const { clusterId, members } = requireClusterFile(paths);
  return [
    '--insecure-plaintext',
    `--cluster-id=${clusterId}`,
    `--members=${members.map((member) => `${member.name}=${member.address}`).join()}`,
    `--member-dir=${paths.member(name)}`,
  ];
}

/** Starts replicas to be asked over etcd's API, and waits until they answer. */
export async function startKeelsonAsEtcd(
  execPath: string,
  count: number,
  command?: string,
): Promise<EtcdPeer> {
  const { members, close } = await startReplicas('default', execPath, count, command);
  return etcdPeer({
    name: 'keelson',
    version: packageVersion(),
    urls: members.map(({ address }) => `http://${address}`),
    members: members.map((member) => member.process),
    close,
  });
}

/** Starts three replicas and waits until they answer. */
export async function startKeelson(): Promise<StorePeer> {
  const { members, close } = await startReplicas('default');
  const replicas = members.map((member) => member.process);
  const client = createKvClient({
    network: new WsNetwork({ security: { kind: 'plaintext' } }),
    clock: new RealClock(),
    random: systemRandom().random,
    endpoints: members.map(({ address }) => address),
  });
  await waitFor('keelson answers', () => client.currentRevision());
  return {
    name: 'keelson',
    version: packageVersion(),
    pids: () => pidsOf(replicas),
    put: (key, value) => putAll(client, [[key, value]]),
    putAll: (pairs) => putAll(client, pairs),
    compact: async () => {
      await client.compact(await client.currentRevision());
    },
    close: async () => {
      client.close();
      await close();
    },
  };
}

async function putAll(client: KvClient, pairs: readonly Pair[]): Promise<void> {
  const common = { kind: 'put', leaseId: NO_ID, withPrevious: false } as const;
  const success = pairs.map(([key, value]) => ({ ...common, key, value }));
  await client.txn({ compare: [], success, failure: [] });
}
