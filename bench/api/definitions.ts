/** Many definitions: how soon they are served, discovery with them, and what memory they take. */
import { performance } from 'node:perf_hooks';
import { ApiClient, startApiCluster, type ApiCluster } from './cluster';
import { definitionOf, pathOf } from './custom';
import { waitFor } from '../../cluster-test/harness/processes';
import { processUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const COUNT = 200;
const IN_FLIGHT = 4;
const SCHEMA_BYTES = 100_000;
const LOOKS = 20;

/** Creates 200 definitions, small ones and large ones. */
export async function benchDefinitions(): Promise<void> {
  for (const bytes of [0, SCHEMA_BYTES]) {
    const cluster = await startApiCluster(['bench']);
    try {
      await createAll(cluster, bytes);
    } finally {
      await cluster.close();
    }
  }
}

async function createAll(cluster: ApiCluster, bytes: number): Promise<void> {
  const client = new ApiClient(cluster.target('bench'));
  const waits: number[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < COUNT) {
      const plural = `things${String(next++)}`;
      await client.send('POST', DEFINITIONS, definitionOf(plural, bytes));
      const created = performance.now();
      await waitFor(`${plural} is served`, async () => {
        if ((await client.send('GET', pathOf(plural))) !== 200) throw new Error('not yet');
      });
      waits.push(performance.now() - created);
    }
  };
  const start = performance.now();
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
  const seconds = (performance.now() - start) / 1000;
  const looks: number[] = [];
  for (let i = 0; i < LOOKS; i++) {
    const asked = performance.now();
    await client.send('GET', '/apis');
    looks.push(performance.now() - asked);
  }
  client.close();
  const middle = (values: number[]): string =>
    percentile(
      values.sort((a, b) => a - b),
      0.5,
    ).toFixed(0);
  const { residentBytes, cpuSeconds } = processUsage(cluster.apiServer);
  console.log(
    `  ${String(COUNT)} of ${String(bytes / 1000).padStart(3)} KB: all served in ` +
      `${seconds.toFixed(1)} s, each ${middle(waits)} ms after its creation (longest ` +
      `${(waits.at(-1) ?? 0).toFixed(0)} ms); discovery ${middle(looks)} ms; API server ` +
      `${(residentBytes / 1e6).toFixed(0)} MB, ${cpuSeconds.toFixed(1)} CPU s`,
  );
}
