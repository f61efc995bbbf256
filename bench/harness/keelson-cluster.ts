/** The replicas of `keelson up`, but plaintext like the peer. */
import { Workspace } from '../../cluster-test/launch/workspace';
import { LOCAL_DEFAULTS } from '../../setup/settings/cluster-options';
import { prepareCluster } from '../../supervisor/start-cluster';
import { dataPaths, requireClusterFile, type DataPaths } from '../../setup/data-dir/data-directory';
import { startChild } from '../../supervisor/children/child-process';
import type { SupervisedChild } from '../../supervisor/children/supervised-child';
import { etcdPeer, type EtcdPeer } from './etcd-peer';

/** Running replicas. */
interface Replicas {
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
async function startReplicas(replicas: number, command: string): Promise<Replicas> {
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
      profile: 'default',
      nodeArgs: [command],
      log: console.error,
      start: (spec, events) => {
        const args = (): string[] => [...spec.args(), ...plaintextFlags(paths, spec.name)];
        return startChild({ ...spec, args }, events);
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
export async function startKeelsonAsEtcd(count: number, command: string): Promise<EtcdPeer> {
  const { members, close } = await startReplicas(count, command);
  return etcdPeer({
    name: 'keelson',
    urls: members.map(({ address }) => `http://${address}`),
    members: members.map((member) => member.process),
    close,
  });
}
