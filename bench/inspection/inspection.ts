/** What an open inspection page costs a large, busy cluster, compared with no page. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ChangeLine } from '../../apiserver/control';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { connectStore } from '../../runtime/library/store/connect-store';
import { ControlClient, type Query } from '../../admin/api/client';
import { findControlTarget } from '../../admin/api/target';
import type { Operation, TxnKv } from '../../store';
import { processUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';
import { ApiClient, startApiCluster, type ApiCluster } from '../harness/api-cluster';

const OBJECTS = 100_000;
const CHANGES_PER_SECOND = 1000;
const STALLED_STREAMS = 2;
const TARGET = { resource: 'configmaps', namespace: 'default', name: 'map-0' };

/** Each is requested once a second. */
const VIEWS: readonly (readonly [route: string, query: Query])[] = [
  ['tree', {}],
  ['object', TARGET],
  ['history', TARGET],
  ['requests', { limit: 200 }],
  ['cluster', {}],
];

/** Writes go straight to the store, so that the API server's CPU time is mostly the page's. */
export async function benchInspection(seconds: number): Promise<void> {
  const cluster = await startApiCluster([]);
  const store = connectStore({ dataDir: cluster.directory });
  const control = new ControlClient(findControlTarget({ dataDir: cluster.directory }));
  const phase = (title: string, endMs = performance.now() + seconds * 1000): Promise<number> =>
    measure(title, { cluster, store, endMs });
  try {
    for (let first = 0; first < OBJECTS; first += 100) await write(store, first, 100);
    await phase('warm-up');
    const closed = await phase('no page');
    for (let i = 0; i < STALLED_STREAMS; i++) {
      (await control.open('GET', 'changes', { idleTimeoutMs: 0 })).on('error', () => undefined);
    }
    for (const round of [1, 2, 3]) {
      const endMs = performance.now() + seconds * 1000;
      const [open, ...notes] = await Promise.all([
        phase(`page, round ${round}`, endMs),
        readChanges(control, endMs),
        browse(control, endMs),
      ]);
      console.log(`    p99 ${(open / closed).toFixed(1)}x that of no page; ${notes.join('; ')}`);
    }
  } finally {
    control.close();
    store.close();
    await cluster.close();
  }
}

async function write(store: TxnKv, first: number, count: number): Promise<void> {
  const success = Array.from({ length: count }, (_, i): Operation => {
    const name = `map-${(first + i) % OBJECTS}`;
    const metadata = { name, namespace: 'default', uid: `uid-${name}` };
    const data = { text: String(performance.now()).padEnd(400, 'x') };
    const value = utf8(JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata, data }));
    const key = utf8(`/registry/configmaps/default/${name}`);
    return { kind: 'put', key, value, leaseId: NO_ID, withPrevious: false };
  });
  await store.txn({ compare: [], success, failure: [] });
}

/** Prints one line, and returns the 99th percentile of the other client's latency. */
async function measure(
  title: string,
  { cluster, store, endMs }: { cluster: ApiCluster; store: TxnKv; endMs: number },
): Promise<number> {
  const seconds = (endMs - performance.now()) / 1000;
  const before = processUsage(cluster.apiServer);
  const [changes, latencies] = await Promise.all([churn(store, endMs), probe(cluster, endMs)]);
  const { cpuSeconds, residentBytes } = processUsage(cluster.apiServer);
  const times = [0.5, 0.99, 1].map((share) => percentile(latencies, share).toFixed(1));
  const figures = [
    `${(changes / seconds).toFixed(0)} changes/s`,
    `GET p50/p99/max ${times.join('/')} ms`,
    `API server ${((100 * (cpuSeconds - before.cpuSeconds)) / seconds).toFixed(0)} % CPU`,
    `${(residentBytes / 2 ** 20).toFixed(0)} MiB`,
  ];
  console.log(`  ${title}: ${figures.join(', ')}`);
  return percentile(latencies, 0.99);
}

async function churn(store: TxnKv, endMs: number): Promise<number> {
  const startMs = performance.now();
  let done = 0;
  while (performance.now() < endMs) {
    await sleep(20);
    const due = ((performance.now() - startMs) / 1000) * CHANGES_PER_SECOND;
    const length = Math.min(due - done, CHANGES_PER_SECOND);
    await Promise.all(Array.from({ length }, () => write(store, done++, 1)));
  }
  return done;
}

/** Sorted latencies of a cached read, which waits only for the API server's event loop. */
async function probe(cluster: ApiCluster, endMs: number): Promise<readonly number[]> {
  const client = new ApiClient(cluster.target('root'));
  const latencies: number[] = [];
  while (performance.now() < endMs) {
    const startMs = performance.now();
    const status = await client.send('GET', '/api/v1/namespaces/default?resourceVersion=0');
    if (status !== 200) throw new Error(`A GET returned status ${status}`);
    latencies.push(performance.now() - startMs);
    await sleep(10);
  }
  client.close();
  // The first one includes the TLS handshake.
  return latencies.slice(1).sort((a, b) => a - b);
}

async function readChanges(control: ControlClient, endMs: number): Promise<string> {
  let shown = 0;
  let skipped = 0;
  let gaps = 0;
  for await (const line of control.stream<ChangeLine>('changes')) {
    if (line.type === 'SKIPPED' && line.reason === 'expired') gaps += 1;
    else if (line.type === 'SKIPPED') skipped += line.count ?? 0;
    else if (line.type !== 'PROGRESS') shown += 1;
    if (performance.now() >= endMs) break;
  }
  return `${shown} changes shown, ${skipped} skipped, ${gaps} uncounted gaps`;
}

async function browse(control: ControlClient, endMs: number): Promise<string> {
  const slowest = new Map<string, number>();
  while (performance.now() < endMs) {
    const second = sleep(1000);
    for (const [route, query] of VIEWS) {
      const startMs = performance.now();
      await control.call('GET', route, { query });
      slowest.set(route, Math.max(slowest.get(route) ?? 0, performance.now() - startMs));
    }
    await second;
  }
  return `slowest ${[...slowest].map(([route, ms]) => `${route} ${ms.toFixed(0)} ms`).join(', ')}`;
}
