/** The ways to run keelson that power-cut trials cover, each started as its users start it. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { RealClock, systemRandom } from '../../../base/node';
import { builtPath, packageRoot } from '../../../base/node/package-info';
import type { Network } from '../../../base/ports/network';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { StoreClient } from '../../../store/client';
import { createKvClient } from '../../../store/wire';
import { etcdConnection, storeConnection, workerConnection, type Connection } from './connections';
import type { WorkerStart } from './worker';

/** One machine's part in a cluster. */
export interface Placement {
  /** The folder of the package under test. */
  readonly build: string;
  readonly name: string;
  readonly directory: string;
  readonly address: string;
  /** For a subject that serves clients on a second port. */
  readonly clientAddress: string;
  /** The address of each member, by name. */
  readonly members: Readonly<Record<string, string>>;
  /** False turns off a command's retained history, which delays the removal of records. */
  readonly retainsHistory: boolean;
}

/** A command or library. Commands are the arguments of Node.js. */
export interface Subject {
  readonly name: string;
  /** False for the Raft library, which has a snapshot file instead of LevelDB. */
  readonly isStore: boolean;
  /** Set if one machine runs all members. */
  readonly isSupervisor?: boolean;
  /** Where the member's files are, if not in the directory itself. */
  readonly subdirectory?: string;
  /** Matches its output once it accepts requests, for which it may still lack a quorum. */
  readonly ready: RegExp;
  readonly command: (place: Placement) => readonly string[];
  /** A connection to each member on the machine. */
  readonly connect: (place: Placement, child: ChildProcess) => readonly Connection[];
  /** The flags of `keelson snapshot save` and `restore`, if it can start from a backup. */
  readonly backupFlags?: (place: Placement) => Record<'save' | 'restore', readonly string[]>;
}

/** A `keelson` command of the build under test. */
export function keelson({ build }: Placement, ...args: readonly string[]): readonly string[] {
  return [join(build, 'dist/bin/keelson.js'), ...args];
}

function memberList({ members }: Placement, scheme = ''): string {
  return Object.entries(members)
    .map(([name, address]) => `${name}=${scheme}${address}`)
    .join();
}

/** Makes a stopped member soon need a snapshot. Older releases have no such flag. */
function noRetainedLog({ build }: Placement): readonly string[] {
  return build === packageRoot() ? ['--retained-log-bytes=0'] : [];
}

function retentionFlags({ retainsHistory }: Placement): readonly string[] {
  return retainsHistory ? [] : ['--undelete-retention=0'];
}

/** `connectStore` would discover the other members, and fail over to them. */
function pinnedConnection(network: Network, address: string): Connection {
  const clock = new RealClock();
  const { random } = systemRandom();
  const kv = createKvClient({
    network,
    clock,
    random,
    endpoints: [address],
    followsMembers: false,
  });
  return storeConnection(new StoreClient(kv, clock));
}

const REPLICA: Subject = {
  name: 'replica',
  isStore: true,
  ready: /\bready\b/,
  command: (place) =>
    keelson(
      place,
      'replica',
      `--name=${place.name}`,
      `--member-dir=${place.directory}`,
      `--members=${memberList(place)}`,
      '--cluster-id=00000000000000aa',
      '--insecure-plaintext',
      '--profile=up',
      ...retentionFlags(place),
      ...noRetainedLog(place),
    ),
  connect: ({ address, directory: dataDir }) => [
    pinnedConnection(
      openStoreAccess({ dataDir, endpoints: [address], insecurePlaintext: true }).network,
      address,
    ),
  ],
};

function upFlags({ directory, members }: Placement): readonly string[] {
  return [`--data-dir=${directory}`, `--replicas=${Object.keys(members).length}`];
}

const UP: Subject = {
  name: 'up',
  isStore: true,
  isSupervisor: true,
  ready: /without an API server/,
  command: (place) =>
    keelson(
      place,
      'up',
      ...upFlags(place),
      ...retentionFlags(place),
      '--apiservers=0',
      '--no-restart',
    ),
  connect: ({ directory }) => {
    const { network, members } = openStoreAccess({ dataDir: directory });
    return members.map(({ address }) => pinnedConnection(network, address));
  },
  backupFlags: (place) => ({
    save: [`--data-dir=${place.directory}`],
    restore: [...upFlags(place), '--bump-revision=0'],
  }),
};

function etcdFlags(place: Placement): readonly string[] {
  return [
    `--name=${place.name}`,
    `--data-dir=${place.directory}`,
    `--initial-cluster=${memberList(place, 'http://')}`,
    `--initial-advertise-peer-urls=http://${place.address}`,
  ];
}

const ETCD: Subject = {
  name: 'etcd',
  subdirectory: 'keelson',
  isStore: true,
  ready: /\bready\b/,
  command: (place) =>
    keelson(
      place,
      'etcd',
      ...etcdFlags(place),
      `--listen-peer-urls=http://${place.address}`,
      `--listen-client-urls=http://${place.clientAddress}`,
      `--advertise-client-urls=http://${place.clientAddress}`,
      '--heartbeat-interval=50',
      '--election-timeout=500',
      ...retentionFlags(place),
      ...noRetainedLog(place),
    ),
  connect: ({ clientAddress }) => [etcdConnection(`http://${clientAddress}`)],
  backupFlags: (place) => ({
    save: [`--endpoints=${place.clientAddress}`, '--insecure-plaintext'],
    restore: etcdFlags(place),
  }),
};

function embedding(name: string, library: WorkerStart['library']): Subject {
  return {
    name,
    isStore: library === 'store',
    ready: /the program is ready/,
    command: ({ build, directory, name: id, members }) => [
      builtPath('cluster-test/fault-injection/power/worker.ts'),
      JSON.stringify({ library, build, directory, id, members } satisfies WorkerStart),
    ],
    connect: (_place, child) => [workerConnection(child)],
  };
}

/** In the order in which a campaign tries them. */
export const SUBJECTS: readonly Subject[] = [
  REPLICA,
  UP,
  ETCD,
  embedding('openStore', 'store'),
  embedding('startRaftNode', 'raft'),
];
