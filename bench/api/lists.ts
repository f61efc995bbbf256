/** A list of 30 MB, and what another client notices of it. */
import { performance } from 'node:perf_hooks';
import type { ApiTarget } from './cluster';
import { pod, storeObjects } from './objects';
import { startProbe } from './probe';
import { withServers } from './requests';
import { openConnections, type ApiConnection } from '../clients/https-connection';
import { processUsage } from '../harness/process-usage';

const PODS = 10_000;
const LISTS = 10;

/** The server and paths to request; `small` is what the other client reads. */
interface Subject {
  readonly what: string;
  readonly target: ApiTarget;
  readonly pid: number;
  readonly path: string;
  readonly small: string;
}

/** Lists all Pods ten times, one after the other. */
export async function benchList(): Promise<void> {
  await withServers(async (cluster, bare) => {
    await storeObjects(cluster, { segment: 'pods', prefix: 'pod', count: PODS }, pod);
    const path = '/api/v1/pods';
    const small = '/api/v1/namespaces/default/pods/pod-1?resourceVersion=0';
    const target = cluster.target('bench');
    const bytes = await measureLists({ what: 'list', target, pid: cluster.apiServer, path, small });
    const same = { path: `/bytes/${String(bytes)}`, small: '/bytes/3000' };
    await measureLists({ what: 'bare Node', target: bare.target, pid: bare.pids[0] ?? 0, ...same });
  });
}

/** Alone for the CPU time, then beside another client for its latency. */
async function measureLists({ what, target, pid, path, small }: Subject): Promise<number> {
  const [connection] = (await openConnections(target, 1)) as [ApiConnection];
  await lists(connection, path);
  const before = processUsage(pid).cpuSeconds;
  const { ms, bytes } = await lists(connection, path);
  const cpuMs = ((processUsage(pid).cpuSeconds - before) * 1_000) / LISTS;
  const stop = await startProbe(target, small);
  await lists(connection, path);
  const { p99Ms, maxMs } = await stop();
  connection.close();
  console.log(
    `  ${what.padEnd(10)} ${(bytes / 1e6).toFixed(1)} MB in ${ms.toFixed(0)} ms, ` +
      `${cpuMs.toFixed(0)} CPU ms; concurrent GET p99 ${p99Ms.toFixed(1)} ms, ` +
      `max ${maxMs.toFixed(1)} ms`,
  );
  return bytes;
}

async function lists(
  connection: ApiConnection,
  path: string,
): Promise<{ readonly ms: number; readonly bytes: number }> {
  const start = performance.now();
  let bytes = 0;
  for (let i = 0; i < LISTS; i++) bytes = await connection.send('GET', path);
  return { ms: (performance.now() - start) / LISTS, bytes };
}
