/**
 * Three replicas on loopback as `keelson replica` runs them, plaintext like the peer, and a client
 * in this process.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { keyAfter, prefixRangeEnd } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { installNativeCrc32, RealClock, systemRandom, WsNetwork } from '../../base/node';
import { packageRoot } from '../../base/node/package-info';
import { Workspace, type Program } from '../../cluster-test/launch/workspace';
import { REPLICA_ENV } from '../../runtime/cluster/processes';
import type { PROFILES } from '../../runtime/replica/start-replica';
import type { KeyValue, KvWatch } from '../../store';
import { createKvClient, type KvClient } from '../../store/wire';
import { etcdPeer, type EtcdPeer } from '../store/etcd-peer';
import { restartAll } from '../raft/fault-cluster';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';
import type { Listed, Pair, StorePeer, Watches } from '../store/peer';

const PROJECT = packageRoot();
const CLUSTER_ID = '00000000000be7c4';

/** Three running replicas. */
export interface Replicas {
  readonly members: readonly {
    readonly name: string;
    readonly address: string;
    readonly process: Program;
  }[];
  /** Kills them and removes their data. */
  readonly close: () => Promise<void>;
}

/** Starts three replicas without a supervisor, and does not wait for them. */
export async function startReplicas(
  profile: keyof typeof PROFILES,
  execPath = process.execPath,
): Promise<Replicas> {
  const workspace = new Workspace('bench');
  const places = (await freePorts(3)).map((port, i) => ({
    name: `r${i + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const list = places.map(({ name, address }) => `${name}=${address}`).join(',');
  const members = places.map(({ name, address }) => {
    const flags = [
      [join(PROJECT, 'dist', 'bin', 'keelson.js'), 'replica', '--name', name],
      ['--members', list, '--cluster-id', CLUSTER_ID, '--member-dir', name],
      ['--insecure-plaintext', '--profile', profile, '--log-level', 'error'],
    ].flat();
    return { name, address, process: workspace.run(execPath, flags, { env: REPLICA_ENV }) };
  });
  return { members, close: () => workspace.close() };
}

/** Starts three replicas to be asked over etcd's API, and waits until they answer. */
export async function startKeelsonAsEtcd(execPath: string): Promise<EtcdPeer> {
  const { members, close } = await startReplicas('default', execPath);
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
  installNativeCrc32();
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
    pids: () => replicas.map(({ pid }) => pid),
    put: (key, value) => putAll(client, [[key, value]]),
    putAll: (pairs) => putAll(client, pairs),
    get: async (key) => {
      const { keyValue } = await client.get(key);
      if (keyValue === undefined) throw new Error('Cannot read a benchmark key: not found');
    },
    list: (prefix, limit) => list(client, prefix, limit),
    watch: (prefix, count, onEvents) => watch(client, prefix, count, onEvents),
    compact: async () => {
      await client.compact(await client.currentRevision());
    },
    restart: () => restartAll(replicas),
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

/** An answer is cut by its bytes: the rest is asked for at the same revision. */
async function list(client: KvClient, prefix: Uint8Array, limit: number): Promise<Listed> {
  const end = prefixRangeEnd(prefix);
  const first = await client.list({ start: prefix, end }, { limit, withCount: true });
  const { revision, count: total = 0 } = first;
  let pairs = first.keyValues.length;
  for (let page = first; page.more && (limit === 0 || pairs < limit);) {
    const last = page.keyValues.at(-1) as KeyValue;
    page = await client.list({ start: keyAfter(last.key), end }, { limit, revision });
    pairs += page.keyValues.length;
  }
  return { pairs, total };
}

async function watch(
  client: KvClient,
  prefix: Uint8Array,
  count: number,
  onEvents: (count: number) => void,
): Promise<Watches> {
  const range = { start: prefix, end: prefixRangeEnd(prefix) };
  const follow = async (watched: KvWatch): Promise<void> => {
    for await (const batch of watched) if (batch.kind === 'events') onEvents(batch.events.length);
  };
  const watches = Array.from({ length: count }, () => client.watch(range, { noPrevious: true }));
  for (const each of watches) void follow(each);
  const progress = async (): Promise<void> => {
    await Promise.all(watches.map((each) => each.requestProgress()));
  };
  await progress();
  return { progress };
}

/** The version of keelson that is measured. */
export function packageVersion(): string {
  const text = readFileSync(join(PROJECT, 'package.json'), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}
