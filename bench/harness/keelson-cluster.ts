/**
 * Three replicas on loopback as `keelson replica` runs them, plaintext like the peer, and a client
 * in this process.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keyAfter, prefixRangeEnd } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { installNativeCrc32, RealClock, systemRandom, WsNetwork } from '../../base/node';
import { packageRoot } from '../../base/node/package-info';
import type { KeyValue, KvWatch } from '../../store';
import { createKvClient, type KvClient } from '../../store/wire';
import { etcdPeer, type EtcdPeer } from '../store/etcd-peer';
import { MemberProcess, restartAll } from '../raft/fault-cluster';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';
import type { Listed, Pair, StorePeer, Watches } from '../store/peer';

const PROJECT = packageRoot();
const CLUSTER_ID = '00000000000be7c4';

/** Three replicas, where they listen, and the directory of their data. */
interface Replicas {
  readonly members: readonly MemberProcess[];
  readonly endpoints: readonly string[];
  readonly directory: string;
}

async function startReplicas(execPath = process.execPath): Promise<Replicas> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  const endpoints = (await freePorts(3)).map((port) => `127.0.0.1:${String(port)}`);
  const names = endpoints.map((_, i) => `r${String(i + 1)}`);
  const list = endpoints.map((address, i) => `${String(names[i])}=${address}`).join(',');
  const members = names.map((name) => {
    return new MemberProcess(execPath, replicaCommand(directory, name, list, 'default'));
  });
  return { members, endpoints, directory };
}

/** Starts three replicas to be asked over etcd's API, and waits until they answer. */
export async function startKeelsonAsEtcd(execPath: string): Promise<EtcdPeer> {
  const { endpoints, ...replicas } = await startReplicas(execPath);
  const urls = endpoints.map((endpoint) => `http://${endpoint}`);
  return etcdPeer({ name: 'keelson', version: packageVersion(), urls, ...replicas });
}

/** Starts three replicas and waits until they answer. */
export async function startKeelson(): Promise<StorePeer> {
  const { members: replicas, endpoints, directory } = await startReplicas();
  installNativeCrc32();
  const client = createKvClient({
    network: new WsNetwork({ security: { kind: 'plaintext' } }),
    clock: new RealClock(),
    random: systemRandom().random,
    endpoints,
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
      await Promise.all(replicas.map((replica) => replica.kill()));
      rmSync(directory, { recursive: true, force: true });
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

/** The arguments of Node for one replica; `members` is `name=host:port,...`. */
export function replicaCommand(
  directory: string,
  name: string,
  members: string,
  profile: 'up' | 'default' | 'fast',
): readonly string[] {
  return [
    [join(PROJECT, 'dist', 'bin', 'keelson.js'), 'replica', '--name', name],
    ['--members', members, '--cluster-id', CLUSTER_ID, '--member-dir', join(directory, name)],
    ['--insecure-plaintext', '--profile', profile, '--log-level', 'error'],
  ].flat();
}

/** The version of keelson that is measured. */
export function packageVersion(): string {
  const text = readFileSync(join(PROJECT, 'package.json'), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}
