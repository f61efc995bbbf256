/** Writes that many watch: when the last knows, and what those cost that want something else. */
import { performance } from 'node:perf_hooks';
import { configMap } from './objects';
import type { ApiBenchOptions } from './options';
import { WARM_UP_SECONDS, withServers } from './requests';
import type { ApiTarget } from './cluster';
import { openCallers } from '../clients/http2-connection';
import { openConnections, type ApiConnection } from '../clients/https-connection';
import { processUsage } from '../harness/process-usage';
import { percentile } from '../harness/workload';

const PATH = '/api/v1/namespaces/default/configmaps';
const WATCHERS = 1_000;
const SELECTING_WATCHERS = 2_000;
/** Enough that a server which sends events also has the next write. */
const WRITERS = 20;
const LINE_END = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/** Watchers of everything: one write after the other, then as many as the server takes. */
export async function benchWatch(options: ApiBenchOptions): Promise<void> {
  await withServers(async (cluster, bare) => {
    const target = cluster.target('bench');
    const watching = (namespace: string, open: typeof openConnections): WatchSubject => {
      const path = `/api/v1/namespaces/${namespace}/configmaps`;
      const write: Write = (connection, i) => {
        const metadata = { name: `seen-${String(i)}` };
        return connection.send('POST', path, JSON.stringify({ ...configMap(''), metadata }));
      };
      return { target, watch: `${path}?watch=1&resourceVersion=0`, write, open };
    };
    await measureWatch('watch', watching('default', openCallers), options);
    await measureWatch('HTTP/1.1', watching('kube-public', openConnections), options);
    const event = `${JSON.stringify({ type: 'ADDED', object: configMap('seen') })}\n`;
    const push: Write = (connection) => connection.send('POST', '/event', event);
    const pushed = { target: bare.target, watch: '/watch', write: push, open: openConnections };
    await measureWatch('bare Node', pushed, options);
  });
}

/** Watchers that each want another label: none of them, or one, is concerned by a write. */
export async function benchWatchSelectors({ seconds }: ApiBenchOptions): Promise<void> {
  await withServers(async (cluster) => {
    const target = cluster.target('bench');
    const writers = await openCallers(target, WRITERS);
    let round = 0;
    const writesPerCpuSecond = async (ownerOf: (i: number) => number): Promise<string> => {
      const names = `round-${String(round++)}`;
      const before = processUsage(cluster.apiServer).cpuSeconds;
      const writes = await writeFor(writers, seconds, (connection, i) => {
        const object = configMap(`${names}-${String(i)}`, { owner: `w${String(ownerOf(i))}` });
        return connection.send('POST', PATH, JSON.stringify(object));
      });
      return (writes / (processUsage(cluster.apiServer).cpuSeconds - before)).toFixed(0);
    };
    const unmatched = (): number => SELECTING_WATCHERS;
    for (let warm = 0; warm < WARM_UP_SECONDS; warm += seconds) await writesPerCpuSecond(unmatched);
    const alone = await writesPerCpuSecond(unmatched);
    const watchers = await openCallers(target, SELECTING_WATCHERS);
    const begun = watchers.map((watcher, i) =>
      watcher.follow(`${PATH}?watch=1&labelSelector=owner%3Dw${String(i)}`, () => undefined),
    );
    await Promise.all(begun);
    await writesPerCpuSecond(unmatched);
    const beside = await writesPerCpuSecond(unmatched);
    const matched = await writesPerCpuSecond((i) => i % SELECTING_WATCHERS);
    console.log(
      `  creates per CPU second of the API server: ${alone} without watchers, ${beside} with ` +
        `${String(SELECTING_WATCHERS)} that do not match, ${matched} with one match each`,
    );
    for (const connection of [...writers, ...watchers]) connection.close();
  });
}

type Write = (connection: ApiConnection, sequence: number) => Promise<unknown>;

interface WatchSubject {
  readonly target: ApiTarget;
  readonly watch: string;
  readonly write: Write;
  readonly open: typeof openConnections;
}

async function measureWatch(
  what: string,
  subject: WatchSubject,
  { seconds }: ApiBenchOptions,
): Promise<void> {
  const { target, watch, write, open } = subject;
  const watchers = await open(target, WATCHERS);
  const writers = await open(target, WRITERS);
  // Over HTTP/1.1 for all: its answer does not wait behind events, as that of a stream might.
  const [alone] = (await openConnections(target, 1)) as [ApiConnection];
  let events = 0;
  let wake = (): void => undefined;
  const begun = watchers.map((watcher) =>
    watcher.follow(watch, (data) => {
      events += linesIn(data);
      wake();
    }),
  );
  await Promise.all(begun);
  // Until the code is warm, and all that was written then has arrived.
  await writeFor([alone], 1, write);
  await new Promise((resolve) => setTimeout(resolve, 1_000));
  const lags: number[] = [];
  for (let i = 0; i < 100; i++) {
    const before = events;
    const all = new Promise<void>((resolve) => {
      wake = () => (events >= before + WATCHERS ? resolve() : undefined);
    });
    await write(alone, 1e6 + i);
    const written = performance.now();
    await all;
    lags.push(performance.now() - written);
  }
  const [start, before] = [performance.now(), events];
  await writeFor(writers, seconds, (connection, i) => write(connection, 2e6 + i));
  const perSecond = (events - before) / ((performance.now() - start) / 1000);
  lags.sort((a, b) => a - b);
  console.log(
    `  ${what.padEnd(10)} ${String(WATCHERS)} watchers: last delivery ` +
      `${percentile(lags, 0.5).toFixed(1)} ms after the write, p99 ` +
      `${percentile(lags, 0.99).toFixed(1)} ms; ${perSecond.toFixed(0)} events/s`,
  );
  for (const connection of [...watchers, ...writers, alone]) connection.close();
}

/** How many writes all connections make in some time. */
async function writeFor(
  connections: readonly ApiConnection[],
  seconds: number,
  write: Write,
): Promise<number> {
  const end = performance.now() + seconds * 1000;
  let next = 0;
  const writer = async (connection: ApiConnection): Promise<void> => {
    while (performance.now() < end) await write(connection, next++);
  };
  await Promise.all(connections.map(writer));
  return next;
}

/** Ends of events; those of HTTP's own lines do not count. */
function linesIn(data: Buffer): number {
  let lines = 0;
  for (let at = data.indexOf(LINE_END); at !== -1; at = data.indexOf(LINE_END, at + 1)) {
    if (data[at - 1] !== CARRIAGE_RETURN) lines += 1;
  }
  return lines;
}
