/** What more objects of a resource cost: a list by label, which must not notice, and memory. */
import { performance } from 'node:perf_hooks';
import { startApiCluster } from './cluster';
import { configMap, storeObjects } from './objects';
import { openCallers } from '../clients/http2-connection';
import type { ApiConnection } from '../clients/https-connection';
import { processUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';

const NAMESPACE = '/api/v1/namespaces/default';
const SIZES = [1_000, 10_000, 100_000];
const CHOSEN = 50;
const LISTS = 200;
/** Until V8 has compiled what a list uses. */
const WARM_UP_LISTS = 3_000;

/** Lists 50 objects of more and more, while another resource is written. */
export async function benchGrowth(): Promise<void> {
  const cluster = await startApiCluster(['bench']);
  try {
    const [reader, writer] = (await openCallers(cluster.target('bench'), 2)) as [
      ApiConnection,
      ApiConnection,
    ];
    await measureSelection(reader, writer, 0, WARM_UP_LISTS);
    let stored = 0;
    for (const size of SIZES) {
      const more = { segment: 'configmaps', prefix: `of-${String(size)}`, count: size - stored };
      await storeObjects(cluster, more, (name, index) =>
        configMap(name, { size: index < CHOSEN ? String(size) : 'none' }),
      );
      stored = size;
      const ms = await measureSelection(reader, writer, size);
      const megabytes = processUsage(cluster.apiServer).residentBytes / 1e6;
      console.log(
        `  ${String(CHOSEN)} of ${String(size).padEnd(6)} ${ms.toFixed(1)} ms; ` +
          `API server ${megabytes.toFixed(0)} MB`,
      );
    }
    for (const connection of [reader, writer]) connection.close();
  } finally {
    await cluster.close();
  }
}

/** The median of many lists, which the store must not be asked for. */
async function measureSelection(
  reader: ApiConnection,
  writer: ApiConnection,
  size: number,
  lists = LISTS,
): Promise<number> {
  const path = `${NAMESPACE}/configmaps?labelSelector=size%3D${String(size)}`;
  await reader.send('GET', path);
  const state = { isDone: false };
  const write = async (): Promise<void> => {
    for (let i = 0; !state.isDone; i++) {
      const metadata = { name: `beside-${String(size)}-${String(i)}` };
      await writer.send('POST', `${NAMESPACE}/secrets`, JSON.stringify({ metadata }));
    }
  };
  const writing = write();
  const times: number[] = [];
  for (let i = 0; i < lists; i++) {
    const sent = performance.now();
    await reader.send('GET', path);
    times.push(performance.now() - sent);
  }
  state.isDone = true;
  await writing;
  return percentile(
    times.sort((a, b) => a - b),
    0.5,
  );
}
