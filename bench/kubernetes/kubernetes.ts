/** `npm run bench -- kubernetes`: `keelson up` beside kube-apiserver on three etcd members. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ApiClient, startApiCluster, type ApiCluster } from '../harness/api-cluster';
import {
  alternate,
  compareRates,
  printComparison,
  printHead,
  type Sample,
} from '../harness/comparison';
import type { Amount, Load } from './h2load';
import { startKubeApiserver } from './kube-apiserver';
import { cpuPercent, sample, USER, warmUp } from './measure';

/** Each size has its own namespace, so that both servers list the same number of objects. */
const SMALL = { path: '/api/v1/namespaces/default/configmaps', objects: 500 };
const LARGE = { path: '/api/v1/namespaces/kube-node-lease/configmaps', objects: 20_000 };
const SCRATCH_PATH = '/api/v1/namespaces/kube-public/configmaps';
/** About 1 KB. */
const CONFIG_MAP = { kind: 'ConfigMap', apiVersion: 'v1', data: { text: 'x'.repeat(840) } };
const ONE_IN_FLIGHT = { connections: 1, streams: 1 };
const FIFTY_IN_FLIGHT = { connections: 5, streams: 10 };
/** V8 needs tens of thousands of requests to optimize the code. */
const WARM_UP = { seconds: 5 };
/** For the garbage collection and the integrity check that follow a start. */
const SETTLE_MS = 15_000;
const IDLE_SECONDS = 15;

interface Context {
  /** kube-apiserver, then keelson. */
  readonly clusters: readonly ApiCluster[];
  /** The creates that filled `SMALL`, right after each cluster's start. */
  readonly cold: readonly Sample[];
  /** The share of a CPU that each cluster took after those, if the part `cold` runs. */
  readonly idleAfterCold: readonly number[];
  readonly bodyFile: string;
  readonly seconds: number;
  /** Whether an earlier part has warmed up the code that creates objects. */
  isCreateWarm: boolean;
}

/** The parts, in the order in which they run by default. */
export const KUBERNETES_PARTS = {
  cold: printCold,
  idle: benchIdle,
  get: benchGet,
  list: benchList,
  'large-list': benchLargeList,
  create: benchCreate,
} as const;

/** The programs needed, and where to get them. */
const PROGRAMS = {
  'kube-apiserver': 'https://kubernetes.io/releases/download/',
  etcd: 'Debian: etcd-server, Homebrew: etcd',
  h2load: 'Debian: nghttp2-client, Homebrew: nghttp2',
};

/** Runs the comparison and prints it; returns the exit code. */
export async function benchKubernetes(
  parts: readonly (keyof typeof KUBERNETES_PARTS)[],
  seconds: number,
): Promise<number> {
  if (!printVersions()) return 2;
  const clusters: ApiCluster[] = [];
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-bench-body-'));
  try {
    const bodyFile = join(directory.path, 'body.json');
    const body = { ...CONFIG_MAP, metadata: { generateName: 'created-' } };
    writeFileSync(bodyFile, JSON.stringify(body));
    const first: Load = { path: SMALL.path, bodyFile, ...ONE_IN_FLIGHT };
    const cold: Sample[] = [];
    const idleAfterCold: number[] = [];
    for (const start of [startKubeApiserver, startApiCluster]) {
      const cluster = await start([USER]);
      clusters.push(cluster);
      cold.push(await sample(cluster, first, { requests: SMALL.objects }));
      if (parts.includes('cold')) idleAfterCold.push(await cpuPercent(cluster, IDLE_SECONDS));
    }
    printHead('kube-apiserver');
    const context: Context = {
      clusters,
      cold,
      idleAfterCold,
      bodyFile,
      seconds,
      isCreateWarm: false,
    };
    for (const name of new Set(parts)) await KUBERNETES_PARTS[name](context);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
  return 0;
}

/** Returns false if a program is missing. */
function printVersions(): boolean {
  let isComplete = true;
  for (const [program, source] of Object.entries(PROGRAMS)) {
    const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
    if (status === 0) console.log(stdout.split('\n')[0]);
    else console.error(`This benchmark needs ${program} on PATH (${source}).`);
    isComplete &&= status === 0;
  }
  return isComplete;
}

function printCold({ cold, idleAfterCold }: Context): void {
  printComparison(compareRates(`first ${SMALL.objects} creates, one at a time`, cold));
  printShares('idle CPU, just after them', idleAfterCold);
}

async function benchIdle({ clusters }: Context): Promise<void> {
  await setTimeout(SETTLE_MS);
  const shares = await Promise.all(clusters.map((each) => cpuPercent(each, IDLE_SECONDS)));
  printShares('idle CPU, at rest', shares);
}

function printShares(title: string, shares: readonly number[]): void {
  const results = shares.map((value) => ({ value }));
  printComparison({ title, unit: ' %', better: 'lower', results });
}

async function printRates(
  title: string,
  clusters: readonly ApiCluster[],
  load: Load,
  amount: Amount,
): Promise<void> {
  const samples = await alternate(clusters, (cluster) => sample(cluster, load, amount));
  printComparison(compareRates(title, samples));
}

async function benchGet({ clusters, seconds }: Context): Promise<void> {
  for (const cluster of clusters) {
    const client = new ApiClient(cluster.target(USER));
    const status = await client
      .send('POST', SCRATCH_PATH, { ...CONFIG_MAP, metadata: { name: 'one' } })
      .finally(() => client.close());
    if (status !== 201) throw new Error(`Creating a ConfigMap returned status ${status}`);
  }
  const load = { path: `${SCRATCH_PATH}/one`, ...FIFTY_IN_FLIGHT };
  await warmUp(clusters, load, WARM_UP);
  await printRates('GET, 50 in flight', clusters, load, { seconds });
}

async function benchList({ clusters, seconds }: Context): Promise<void> {
  const load = { path: SMALL.path, connections: 4, streams: 1 };
  const amount = { seconds: seconds / 2 };
  await warmUp(clusters, load, amount);
  await printRates(`LIST of ${SMALL.objects}, 4 in flight`, clusters, load, amount);
}

async function benchLargeList(context: Context): Promise<void> {
  const { clusters, bodyFile, seconds } = context;
  const { path, objects } = LARGE;
  await warmUp(clusters, { path, bodyFile, ...FIFTY_IN_FLIGHT }, { requests: objects });
  context.isCreateWarm = true;
  const load = { path, ...ONE_IN_FLIGHT };
  await warmUp(clusters, load, { requests: 2 });
  // Counted, not timed: a list that is cut off would be a large part of the work.
  const amount = { requests: 2 * Math.ceil(seconds) };
  await printRates(`LIST of ${objects.toLocaleString('en-US')}`, clusters, load, amount);
}

async function benchCreate({ clusters, bodyFile, seconds, isCreateWarm }: Context): Promise<void> {
  const load = { path: SCRATCH_PATH, bodyFile, ...FIFTY_IN_FLIGHT };
  if (!isCreateWarm) await warmUp(clusters, load, WARM_UP);
  await printRates('create, 50 in flight', clusters, load, { seconds });
}
