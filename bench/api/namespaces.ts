/** How long `kubectl delete namespace` waits: first the content goes, then the namespace. */
import { performance } from 'node:perf_hooks';
import { startApiCluster } from './cluster';
import { configMap } from './objects';
import { openConnections, type ApiConnection } from '../clients/https-connection';
import { percentile } from '../harness/workload';

const PATH = '/api/v1/namespaces';
const OBJECTS = 100;
const ROUNDS = 20;

/** Deletes namespaces with 100 ConfigMaps, one after the other. */
export async function benchNamespace(): Promise<void> {
  const cluster = await startApiCluster(['bench']);
  try {
    const connections = await openConnections(cluster.target('bench'), 21);
    const [watcher, ...writers] = connections as [ApiConnection, ...ApiConnection[]];
    let seen = '';
    let wake = (): void => undefined;
    await watcher.follow(`${PATH}?watch=1&resourceVersion=0`, (data) => {
      seen += data.toString();
      wake();
    });
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const name = `round-${String(round)}`;
      await fill(name, writers);
      seen = '';
      const isGone = new Promise<void>((resolve) => {
        wake = () => (seen.includes('{"type":"DELETED"') ? resolve() : undefined);
      });
      const sent = performance.now();
      await writers[0]?.send('DELETE', `${PATH}/${name}`);
      await isGone;
      times.push(performance.now() - sent);
    }
    const first = times[0] ?? Number.NaN;
    times.sort((a, b) => a - b);
    const [median, worst] = [percentile(times, 0.5), percentile(times, 1)];
    console.log(
      `  namespaces with ${String(OBJECTS)} objects, from DELETE to gone: the first ` +
        `${first.toFixed(0)} ms, median ${median.toFixed(0)} ms, max ${worst.toFixed(0)} ms`,
    );
    for (const connection of connections) connection.close();
  } finally {
    await cluster.close();
  }
}

async function fill(name: string, writers: readonly ApiConnection[]): Promise<void> {
  await writers[0]?.send('POST', PATH, JSON.stringify({ metadata: { name } }));
  let next = 0;
  const write = async (writer: ApiConnection): Promise<void> => {
    while (next < OBJECTS) {
      const body = { ...configMap(''), metadata: { name: `object-${String(next++)}` } };
      await writer.send('POST', `${PATH}/${name}/configmaps`, JSON.stringify(body));
    }
  };
  await Promise.all(writers.map(write));
}
