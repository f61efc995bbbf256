/** `npm run bench -- kubernetes`: `keelson up` beside kube-apiserver on three etcd members. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ApiClient, startApiCluster, type ApiCluster } from '../api/cluster';
import { configMap } from '../api/objects';
import type { Load } from './h2load';
import { startKubeApiserver } from './kube-apiserver';
import {
  alternate,
  cpuPercent,
  printRatio,
  printRow,
  printSamples,
  sample,
  USER,
  warmUp,
  type Pair,
  type Sample,
} from './measure';

/** Each size has its own namespace, so that both servers list the same number of objects. */
const SMALL = { path: '/api/v1/namespaces/default/configmaps', objects: 500 };
const LARGE = { path: '/api/v1/namespaces/kube-node-lease/configmaps', objects: 20_000 };
const SCRATCH_PATH = '/api/v1/namespaces/kube-public/configmaps';
const ONE_IN_FLIGHT = { connections: 1, streams: 1 };
const FIFTY_IN_FLIGHT = { connections: 5, streams: 10 };
/** V8 needs tens of thousands of requests to optimize the code. */
const WARM_UP = { seconds: 6 };
/** For the garbage collection and the integrity check that follow a start. */
const SETTLE_MS = 15_000;

interface Context {
  readonly clusters: Pair<ApiCluster>;
  /** The creates that filled `SMALL`, right after each cluster's start. */
  readonly cold: Pair<Sample>;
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
  try {
    const keelson = await startApiCluster([USER]);
    clusters.push(keelson);
    const bodyFile = join(keelson.directory, 'body.json');
    const body = { ...configMap(''), metadata: { generateName: 'created-' } };
    writeFileSync(bodyFile, JSON.stringify(body));
    const first: Load = { path: SMALL.path, bodyFile, ...ONE_IN_FLIGHT };
    const ours = await sample(keelson, first, { requests: SMALL.objects });
    const peer = await startKubeApiserver([USER]);
    clusters.push(peer);
    const theirs = await sample(peer, first, { requests: SMALL.objects });
    console.log('\nConfigMaps of 1 kB in JSON. Ratios are keelson to kube-apiserver.');
    printRow('', ['keelson', 'kube-apiserver', 'ratio']);
    const context: Context = {
      clusters: [keelson, peer],
      cold: [ours, theirs],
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
  console.log(`Node ${process.version}, ${cpus().length} x ${cpus()[0]?.model ?? 'unknown CPU'}`);
  let isComplete = true;
  for (const [program, source] of Object.entries(PROGRAMS)) {
    const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
    if (status === 0) console.log(stdout.split('\n')[0]);
    else console.error(`This benchmark needs ${program} on PATH (${source}).`);
    isComplete &&= status === 0;
  }
  return isComplete;
}

function printCold({ cold }: Context): void {
  printSamples(`first ${SMALL.objects} creates after start, one at a time`, cold);
}

async function benchIdle({ clusters: [ours, theirs], seconds }: Context): Promise<void> {
  await setTimeout(SETTLE_MS);
  const shares = await Promise.all([
    cpuPercent(ours, 4 * seconds),
    cpuPercent(theirs, 4 * seconds),
  ]);
  console.log('idle');
  printRatio('% of a CPU', shares);
}

async function benchGet({ clusters, seconds }: Context): Promise<void> {
  for (const cluster of clusters) {
    const client = new ApiClient(cluster.target(USER));
    const status = await client
      .send('POST', SCRATCH_PATH, { ...configMap(''), metadata: { name: 'one' } })
      .finally(() => client.close());
    if (status !== 201) throw new Error(`Creating a ConfigMap returned status ${status}`);
  }
  const load = { path: `${SCRATCH_PATH}/one`, ...FIFTY_IN_FLIGHT };
  await warmUp(clusters, load, WARM_UP);
  printSamples('GET, 50 in flight', await alternate(clusters, load, { seconds }));
}

async function benchList({ clusters, seconds }: Context): Promise<void> {
  const load = { path: SMALL.path, connections: 4, streams: 1 };
  const amount = { seconds: seconds / 3 };
  await warmUp(clusters, load, amount);
  printSamples(`LIST of ${SMALL.objects}, 4 in flight`, await alternate(clusters, load, amount));
}

async function benchLargeList(context: Context): Promise<void> {
  const { clusters, bodyFile, seconds } = context;
  const { path, objects } = LARGE;
  await warmUp(clusters, { path, bodyFile, ...FIFTY_IN_FLIGHT }, { requests: objects });
  context.isCreateWarm = true;
  const load = { path, ...ONE_IN_FLIGHT };
  await warmUp(clusters, load, { requests: 2 });
  // Counted, not timed: a list that is cut off would be a large part of the work.
  const samples = await alternate(clusters, load, { requests: Math.ceil(seconds) });
  printSamples(`LIST of ${objects}, one at a time`, samples);
}

async function benchCreate({ clusters, bodyFile, seconds, isCreateWarm }: Context): Promise<void> {
  const load = { path: SCRATCH_PATH, bodyFile, ...FIFTY_IN_FLIGHT };
  if (!isCreateWarm) await warmUp(clusters, load, WARM_UP);
  printSamples('create, 50 in flight', await alternate(clusters, load, { seconds }));
}
