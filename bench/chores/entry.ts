/** The probe's process. A list of URLs begins a measurement, and an empty list ends it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { abortable } from '../../base/async/abortable';
import { EtcdClient } from '../clients/etcd-client';
import type { ProbeResult } from './probe';
import { combineWaits, measureWaits, type Waits } from './waits';

/** For puts and for gets, over all members. */
const EVERY_MS = 20;
const TIMEOUT_MS = 5_000;
const KEY = Buffer.from('/bench/probe');

let isOver = false;

async function measure(urls: readonly string[]): Promise<ProbeResult> {
  const clients = urls.map((url) => new EtcdClient([url]));
  const everyMs = EVERY_MS * clients.length;
  // Each member has its own series, so that a stalled one does not hide another.
  const ofAll = async (send: (client: EtcdClient) => Promise<void>): Promise<Waits> => {
    const series = clients.map(async (client, at) => {
      await sleep(at * EVERY_MS);
      const attempt = () => abortable(send(client), AbortSignal.timeout(TIMEOUT_MS));
      const nowMs = (): number => performance.now();
      return measureWaits({ attempt, everyMs, isOver: () => isOver, nowMs, sleep });
    });
    return combineWaits(await Promise.all(series));
  };
  const both = Promise.all([
    ofAll((client) => client.put(KEY, KEY)),
    ofAll((client) => client.get(KEY)),
  ]);
  process.send?.('begun');
  const [puts, gets] = await both;
  for (const client of clients) client.close();
  return { puts, gets };
}

process.on('message', (urls: readonly string[]) => {
  isOver = urls.length === 0;
  if (!isOver) void measure(urls).then((result) => process.send?.(result));
});
process.on('disconnect', () => process.exit());
process.send?.('ready');
