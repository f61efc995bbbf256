/**
 * `npm run bench -- kubernetes`: `keelson up` beside kube-apiserver on three etcd members. h2load
 * drives them in turns, so that a change in the machine's speed affects both.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { ApiClient, startApiCluster, type ApiCluster } from '../api/cluster';
import { configMap } from '../api/objects';
import { sumUsage } from '../harness/process-usage';
import { runH2load, type Load } from './h2load';
import { startKubeApiserver } from './kube-apiserver';

const USER = 'bench';
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const OBJECTS = 500;
const SETUP_IN_FLIGHT = 25;
const ROUNDS = 2;
/** V8 needs tens of thousands of requests to optimize the code. */
const WARM_UP_SECONDS = 6;

/** The loads. Creates go to another namespace, so that both servers list the same objects. */
export const KUBERNETES_PARTS = {
  get: { title: 'GET', path: `${CONFIG_MAPS}/object-0`, connections: 5, streams: 10 },
  list: { title: `LIST of ${OBJECTS}`, path: CONFIG_MAPS, connections: 4, streams: 1 },
  create: {
    title: 'create',
    path: '/api/v1/namespaces/kube-public/configmaps',
    connections: 5,
    streams: 10,
  },
} as const;

/** The programs needed, and where to get them. */
const PROGRAMS = {
  'kube-apiserver': 'https://kubernetes.io/releases/download/',
  etcd: 'Debian: etcd-server, Homebrew: etcd',
  h2load: 'Debian: nghttp2-client, Homebrew: nghttp2',
};

interface Result {
  readonly perSecond: number;
  /** Per request, summed over the API server and its three store members. */
  readonly cpuMicros: number;
}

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
    clusters.push(await startKubeApiserver([USER]));
    await Promise.all(clusters.map(createObjects));
    const bodyFile = join(keelson.directory, 'body.json');
    const body = { ...configMap(''), metadata: { generateName: 'created-' } };
    writeFileSync(bodyFile, JSON.stringify(body));
    console.log('\nConfigMaps of 1 kB in JSON. A ratio above 1 favours keelson.');
    printRow('', ['keelson', 'kube-apiserver', 'ratio']);
    for (const name of parts) {
      const part = KUBERNETES_PARTS[name];
      const load = name === 'create' ? { ...part, bodyFile } : part;
      const [ours, theirs] = (await alternate(clusters, load, seconds)) as [Result, Result];
      console.log(`${part.title}, ${part.connections * part.streams} in flight`);
      printResults(ours, theirs);
    }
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

async function createObjects(cluster: ApiCluster): Promise<void> {
  const client = new ApiClient(cluster.target('root'));
  const create = async (index: number): Promise<void> => {
    const status = await client.send('POST', CONFIG_MAPS, configMap(`object-${index}`));
    if (status !== 201) throw new Error(`Creating a ConfigMap returned status ${status}`);
  };
  try {
    for (let first = 0; first < OBJECTS; first += SETUP_IN_FLIGHT) {
      await Promise.all(Array.from({ length: SETUP_IN_FLIGHT }, (_, i) => create(first + i)));
    }
  } finally {
    client.close();
  }
}

/** Returns one result per cluster. */
async function alternate(
  clusters: readonly ApiCluster[],
  load: Load,
  seconds: number,
): Promise<Result[]> {
  for (const cluster of clusters) await runH2load(cluster.target(USER), load, WARM_UP_SECONDS);
  const totals = clusters.map((cluster) => ({ cluster, requests: 0, cpuSeconds: 0 }));
  for (let round = 0; round < ROUNDS; round++) {
    for (const total of totals) {
      const { pids, target } = total.cluster;
      const before = sumUsage(pids).cpuSeconds;
      total.requests += await runH2load(target(USER), load, seconds);
      total.cpuSeconds += sumUsage(pids).cpuSeconds - before;
    }
  }
  return totals.map(({ requests, cpuSeconds }) => ({
    perSecond: requests / (ROUNDS * seconds),
    cpuMicros: (cpuSeconds / requests) * 1e6,
  }));
}

function printResults(ours: Result, theirs: Result): void {
  printRow('  requests per second', [
    ours.perSecond.toFixed(0),
    theirs.perSecond.toFixed(0),
    (ours.perSecond / theirs.perSecond).toFixed(2),
  ]);
  printRow('  CPU µs per request', [
    ours.cpuMicros.toFixed(0),
    theirs.cpuMicros.toFixed(0),
    (theirs.cpuMicros / ours.cpuMicros).toFixed(2),
  ]);
}

function printRow(label: string, cells: readonly string[]): void {
  console.log(label.padEnd(24) + cells.map((cell) => cell.padStart(16)).join(''));
}
