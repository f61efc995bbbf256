/** What a quiet client notices of another user who floods the server with reads (K71). */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { Worker } from 'node:worker_threads';
import { ApiClient, startApiCluster } from './cluster';
import type { Flood, FloodResult } from './flood';
import type { ApiBenchOptions } from './options';
import { percentile } from '../harness/workload';

const PATH = '/api/v1/namespaces/default/configmaps/read';
const IN_FLIGHT = 800;

/** Prints the quiet client's latencies alone and beside the flood. */
export async function benchFairness({ seconds }: ApiBenchOptions): Promise<void> {
  const cluster = await startApiCluster(['quiet', 'greedy']);
  try {
    const quiet = new ApiClient(cluster.target('quiet'));
    const body = { metadata: { name: 'read' }, data: { text: 'x'.repeat(1000) } };
    await quiet.send('POST', '/api/v1/namespaces/default/configmaps', body);
    await latencies(quiet, 1);
    print('alone', await latencies(quiet, seconds));
    const target = cluster.target('greedy');
    const workerData: Flood = { target, path: PATH, inFlight: IN_FLIGHT };
    const flood = new Worker(join(__dirname, 'flood.js'), { workerData });
    await latencies(quiet, 1);
    print(`with ${String(IN_FLIGHT)} in flight`, await latencies(quiet, seconds));
    const ended = new Promise<FloodResult>((resolve) => flood.once('message', resolve));
    flood.postMessage('stop');
    const { served, refused } = await ended;
    console.log(`  the flood: ${String(served)} served, ${String(refused)} rejected`);
    quiet.close();
  } finally {
    await cluster.close();
  }
}

/** One request after the other, sorted by time. */
async function latencies(client: ApiClient, seconds: number): Promise<readonly number[]> {
  const times: number[] = [];
  const end = performance.now() + seconds * 1000;
  for (let sent = performance.now(); sent < end; sent = performance.now()) {
    const status = await client.send('GET', PATH);
    if (status !== 200) throw new Error(`Cannot read as the quiet client: ${String(status)}`);
    times.push(performance.now() - sent);
  }
  return times.sort((a, b) => a - b);
}

function print(what: string, times: readonly number[]): void {
  const [p50, p99] = [0.5, 0.99].map((share) => percentile(times, share).toFixed(1));
  console.log(`  quiet client ${what.padEnd(22)} p50 ${String(p50)} ms  p99 ${String(p99)} ms`);
}
