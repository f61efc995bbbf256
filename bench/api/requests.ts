/** Writes and reads of single objects, next to a bare server that gives as many bytes. */
import { startApiCluster, type ApiCluster, type ApiTarget } from './cluster';
import { configMap } from './objects';
import type { ApiBenchOptions } from './options';
import { startBareServer } from './bare-server';
import { openCallers } from '../clients/http2-connection';
import { openConnections } from '../clients/https-connection';
import type { Figures } from '../store/row';
import { measureLoad } from '../harness/workload';

const PATH = '/api/v1/namespaces/default/configmaps';
/** What an answer has beside the object's kilobyte. */
const ANSWER_BYTES = 1_400;
/** V8 takes some ten thousand requests to compile what they use: a server is slower before. */
export const WARM_UP_SECONDS = 25;

/** What to ask, by a number that rises by one. */
export type Ask = (sequence: number) => readonly [method: string, path: string, body?: string];

/** Creates ConfigMaps, 50 at a time. */
export async function benchCreate({ seconds }: ApiBenchOptions): Promise<void> {
  await withServers(async (cluster, bare) => {
    const load = { seconds, inFlight: 50 };
    const create = (phase: string, phaseSeconds = seconds, open = openCallers): Promise<Figures> =>
      measureRequests(
        cluster,
        cluster.target('bench'),
        { ...load, seconds: phaseSeconds, open },
        (i) => ['POST', PATH, JSON.stringify(configMap(`${phase}-${String(i)}`))],
      );
    printRequests('create, cold', await create('first'));
    await create('warm-up', WARM_UP_SECONDS);
    printRequests('create', await create('then'));
    const create1 = await create('over-http1', seconds, openConnections);
    printRequests('create, HTTP/1.1', create1);
    const echo: Ask = (i) => ['POST', '/', JSON.stringify(configMap(`made-${String(i)}`))];
    printRequests('bare Node', await measureRequests(bare, bare.target, load, echo));
  });
}

/** Reads one ConfigMap as it is now, and as the cache has it. */
export async function benchGet({ seconds }: ApiBenchOptions): Promise<void> {
  await withServers(async (cluster, bare) => {
    const target = cluster.target('bench');
    const [setup] = await openConnections(target, 1);
    await setup?.send('POST', PATH, JSON.stringify(configMap('read')));
    setup?.close();
    const load = { seconds, inFlight: 100 };
    const get = (query: string, open = openCallers): Promise<Figures> =>
      measureRequests(cluster, target, { ...load, open }, () => ['GET', `${PATH}/read${query}`]);
    printRequests('get, cold', await get(''));
    for (let warm = 0; warm < WARM_UP_SECONDS; warm += seconds) await get('?resourceVersion=0');
    printRequests('get', await get(''));
    printRequests('get, resourceVersion=0', await get('?resourceVersion=0'));
    await get('?resourceVersion=0', openConnections);
    printRequests('get, HTTP/1.1', await get('', openConnections));
    const cached = await get('?resourceVersion=0', openConnections);
    printRequests('get, HTTP/1.1, RV=0', cached);
    const bytes: Ask = () => ['GET', `/bytes/${String(ANSWER_BYTES)}`];
    printRequests('bare Node', await measureRequests(bare, bare.target, load, bytes));
  });
}

/** Runs something with a cluster and a bare server. */
export async function withServers(
  use: (cluster: ApiCluster, bare: Awaited<ReturnType<typeof startBareServer>>) => Promise<void>,
): Promise<void> {
  const cluster = await startApiCluster(['bench']);
  try {
    const bare = await startBareServer(cluster);
    await use(cluster, bare).finally(() => bare.close());
  } finally {
    await cluster.close();
  }
}

/**
 * Measures requests: over HTTP/1.1, with a connection for each that is in flight, or as `open`
 * makes them.
 */
export async function measureRequests(
  servers: { readonly pids: readonly number[] },
  target: ApiTarget,
  load: {
    readonly seconds: number;
    readonly inFlight: number;
    readonly open?: typeof openConnections;
  },
  ask: Ask,
): Promise<Figures> {
  const connections = [...(await (load.open ?? openConnections)(target, load.inFlight))];
  const request = async (sequence: number): Promise<void> => {
    const connection = connections.pop();
    if (connection === undefined) throw new Error('More requests than connections');
    await connection.send(...ask(sequence));
    connections.push(connection);
  };
  const measured = await measureLoad({ pids: () => servers.pids }, request, load);
  for (const connection of connections) connection.close();
  return measured;
}

/** Prints one row. */
export function printRequests(what: string, measured: Figures, note = ''): void {
  const figure = (name: string, digits: number): string => (measured[name] ?? 0).toFixed(digits);
  console.log(
    `  ${what.padEnd(24)} ${figure('operations/s', 0).padStart(6)}/s  ` +
      `p50 ${figure('ms p50', 1)} ms  p99 ${figure('ms p99', 1)} ms  ` +
      `servers ${figure('server CPU s/10k', 2)} CPU s/10k  ${note}`,
  );
}
