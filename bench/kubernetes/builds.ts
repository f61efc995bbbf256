/** `npm run bench -- builds`: the rates of `keelson up` beside those of other builds. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingPrograms } from '../../cluster-test/launch/programs';
import { startApiCluster, type ApiCluster } from '../harness/api-cluster';
import { THIS_BUILD, type Build } from '../harness/builds';
import { formatValue, printMachine } from '../harness/comparison';
import { sumUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';
import { sample, USER } from './measure';

/** What to compare this build with, and how often. */
export interface BuildsOptions {
  readonly beside: readonly Build[];
  readonly rounds: number;
}

interface Workload {
  readonly title: string;
  readonly requests: number;
  readonly path: string;
  readonly body?: object;
}

/** One round of one build. CPU times are per request. */
interface Round {
  readonly rate: number;
  readonly apiServerMicros: number;
  readonly otherMicros: number;
}

/** V8 needs tens of thousands of requests to optimize the code. */
const WARM_UP_ROUNDS = 2;
const LABELS = { app: 'bench' };
const CONTAINER = {
  name: 'c',
  image: 'i',
  ports: [{ containerPort: 80 }],
  env: ['A', 'B', 'C', 'D', 'E', 'F'].map((name) => ({ name, value: 'v' })),
};

/** The workloads, which `--only` selects. */
export const BUILD_PARTS = {
  configmap: {
    title: 'create a ConfigMap',
    requests: 3_000,
    path: '/api/v1/namespaces/default/configmaps',
    body: { metadata: { generateName: 'c-' }, data: { text: 'x'.repeat(1_000) } },
  },
  deployment: {
    title: 'create a Deployment',
    requests: 2_000,
    path: '/apis/apps/v1/namespaces/default/deployments',
    body: {
      metadata: { generateName: 'd-' },
      spec: {
        replicas: 0,
        selector: { matchLabels: LABELS },
        template: { metadata: { labels: LABELS }, spec: { containers: [CONTAINER] } },
      },
    },
  },
  get: { title: 'GET', requests: 15_000, path: '/api/v1/namespaces/default' },
} as const satisfies Record<string, Workload>;

/** Prints a table. Returns the exit code. */
export async function benchBuilds(
  parts: readonly (keyof typeof BUILD_PARTS)[],
  { beside, rounds }: BuildsOptions,
): Promise<number> {
  if (beside.length === 0 || missingPrograms('h2load') !== false) {
    console.error('This benchmark needs --beside, and h2load on PATH (Debian: nghttp2-client).');
    return 2;
  }
  const builds = [...beside, THIS_BUILD];
  printMachine();
  console.log("| 50 in flight | build | rate | ratio | API server's CPU | other processes' |");
  console.log(`|${'---|'.repeat(6)}`);
  const clusters: ApiCluster[] = [];
  try {
    for (const { command } of builds)
      clusters.push(await startApiCluster([USER], { node: [process.execPath], command }));
    for (const part of parts) {
      const workload = BUILD_PARTS[part];
      printRows(workload.title, builds, await measureInTurns(clusters, workload, rounds));
    }
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
  return 0;
}

/** Returns the rounds of each cluster. They alternate, since the machine's speed varies. */
async function measureInTurns(
  clusters: readonly ApiCluster[],
  workload: Workload,
  rounds: number,
): Promise<readonly (readonly Round[])[]> {
  const sides = clusters.map((cluster) => ({ cluster, rounds: [] as Round[] }));
  for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++)
    for (const side of sides) side.rounds.push(await measureRound(side.cluster, workload));
  return sides.map((side) => side.rounds.slice(WARM_UP_ROUNDS));
}

async function measureRound(cluster: ApiCluster, workload: Workload): Promise<Round> {
  const { path, requests, body } = workload;
  const bodyFile = join(cluster.directory, 'body.json');
  if (body !== undefined) writeFileSync(bodyFile, JSON.stringify(body));
  const load = { path, connections: 5, streams: 10, ...(body === undefined ? {} : { bodyFile }) };
  const before = sumUsage([cluster.apiServer]).cpuSeconds;
  const { seconds, cpuSeconds } = await sample(cluster, load, { requests });
  const own = sumUsage([cluster.apiServer]).cpuSeconds - before;
  return {
    rate: requests / seconds,
    apiServerMicros: (1e6 * own) / requests,
    otherMicros: (1e6 * (cpuSeconds - own)) / requests,
  };
}

/** Prints medians. A ratio compares a build's rate with the first build's. */
function printRows(
  title: string,
  builds: readonly Build[],
  results: readonly (readonly Round[])[],
): void {
  const median = (side: number, figure: keyof Round): number => {
    const values = (results[side] ?? []).map((round) => round[figure]).sort((a, b) => a - b);
    return percentile(values, 0.5);
  };
  for (const [side, { name }] of builds.entries()) {
    const cells = [
      `${formatValue(median(side, 'rate'))}/s`,
      (median(side, 'rate') / median(0, 'rate')).toFixed(2),
      `${formatValue(median(side, 'apiServerMicros'))} µs`,
      `${formatValue(median(side, 'otherMicros'))} µs`,
    ];
    console.log(`| ${[title, name, ...cells].join(' | ')} |`);
  }
}
