/** A thread that reads one object again and again, and tells how long others made it wait. */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { parentPort, Worker, workerData } from 'node:worker_threads';
import type { ApiTarget } from './cluster';
import { HttpsConnection } from '../clients/https-connection';
import { percentile } from '../harness/workload';

/** What another client noticed. */
export interface Noticed {
  readonly p99Ms: number;
  /** No block of the server's event loop was longer. */
  readonly maxMs: number;
}

/** Begins to read; the function that it gives ends that. */
export async function startProbe(target: ApiTarget, path: string): Promise<() => Promise<Noticed>> {
  const worker = new Worker(join(__dirname, 'probe.js'), { workerData: { target, path } });
  const next = (): Promise<Noticed> => new Promise((resolve) => worker.once('message', resolve));
  await next();
  return async () => {
    worker.postMessage('stop');
    return next();
  };
}

async function probe(target: ApiTarget, path: string): Promise<void> {
  const connection = await HttpsConnection.open(target);
  const state = { isStopped: false };
  parentPort?.once('message', () => (state.isStopped = true));
  for (let i = 0; i < 200; i++) await connection.send('GET', path);
  parentPort?.postMessage('begun');
  const times: number[] = [];
  while (!state.isStopped) {
    const sent = performance.now();
    await connection.send('GET', path);
    times.push(performance.now() - sent);
  }
  connection.close();
  times.sort((a, b) => a - b);
  const noticed: Noticed = { p99Ms: percentile(times, 0.99), maxMs: times.at(-1) ?? Number.NaN };
  parentPort?.postMessage(noticed);
}

const given = workerData as { readonly target: ApiTarget; readonly path: string } | null;
if (parentPort !== null && given?.path !== undefined) void probe(given.target, given.path);
