/** Resets at full size. The server runs in this thread, so that its heap can be measured. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import t, { type Test } from 'tap';
import { inParallel } from '../base/async/in-parallel';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { waitFor } from '../cluster-test/fault-injection/harness/processes';
import { startMemoryServer } from './memory/start-memory-server';
import { ApiClients } from './client/api-access';
import {
  CONFIG_MAPS,
  CRDS,
  NAMESPACES,
  namesIn,
  send,
  watch,
  widget,
  widgetCrd,
  WIDGETS,
} from './test-support';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc') as () => void;

async function usedMegabytes() {
  // Finalizers run between collections. tap has tables of all promises, which outlast three.
  for (let i = 0; i < 8; i++) await setImmediate().then(gc);
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 1e6;
}

async function start(t: Test) {
  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const server = await startMemoryServer({}, context);
  const clients = new ApiClients(server.url, () => undefined);
  t.teardown(() => server.close().then(() => clients.close()));
  const { ca, admin } = server.pki!;
  const api = clients.add('admin', { ca: ca.certificate, cert: admin.certificate, key: admin.key });
  return { api, snapshots: server.snapshots, fork: () => server.fork(context) };
}

t.test('memory stays flat over 10,000 resets', async (t) => {
  const { api, snapshots } = await start(t);
  await send(api, 'POST', CONFIG_MAPS, { metadata: { name: 'seed' } });
  const { id } = await snapshots.take();
  const samples: number[] = [];
  for (let round = 1; round <= 10_000; round++) {
    const name = `test-${round}`;
    await send(api, 'POST', CONFIG_MAPS, { metadata: { name }, data: { a: 'x'.repeat(2_000) } });
    if (round % 10 === 0) await send(api, 'DELETE', `${CONFIG_MAPS}/seed`);
    if (round % 50 === 0) {
      await send(api, 'POST', NAMESPACES, { metadata: { name } });
      await send(api, 'POST', CRDS, widgetCrd());
      await send(api, 'POST', WIDGETS, widget(name));
    }
    await snapshots.reset(id);
    if (round % 2_000 === 0) samples.push(await usedMegabytes());
  }
  const shown = samples.map((each) => each.toFixed(1)).join(', ');
  t.ok(samples.at(-1)! - samples[0]! < 5, `MB after every 2,000 resets: ${shown}`);
});

t.test('snapshots share their objects, and stopped forks are freed', async (t) => {
  const { api, snapshots, fork } = await start(t);
  await send(api, 'POST', CONFIG_MAPS, { metadata: { name: 'a' }, data: { a: 'x'.repeat(1e6) } });
  const before = await usedMegabytes();
  for (let i = 0; i < 50; i++) {
    await snapshots.take();
    await (await fork()).close();
  }
  // A stopped server's last timers take a second to run out.
  await waitFor('the memory is freed', async () => {
    const grown = (await usedMegabytes()) - before;
    if (grown > 15) throw new Error(`${grown} MB more`);
  });
  t.equal(snapshots.list().length, 50);
});

t.test('the watch of a removed CRD gets more deletions than the store sends at once', async (t) => {
  const { api, snapshots } = await start(t);
  await send(api, 'POST', CRDS, widgetCrd('string'));
  for (let i = 0; i < 12; i++) await send(api, 'POST', WIDGETS, widget(`w${i}`, 'x'.repeat(1e6)));
  const read = await watch(api, WIDGETS);
  await snapshots.reset();
  t.strictSame(
    (await read()).map(({ type }) => type),
    Array(12).fill('DELETED'),
  );
});

t.test('the caches have a reset of 12,000 objects when it resolves', async (t) => {
  const { api, snapshots } = await start(t);
  const names = Array.from({ length: 12_000 }, (_, i) => `c${i}`);
  await inParallel(names, 8, async (name) => {
    await send(api, 'POST', CONFIG_MAPS, { metadata: { name }, data: { a: 'x'.repeat(1_000) } });
  });
  const { id } = await snapshots.take();
  const cached = `${CONFIG_MAPS}?resourceVersion=0`;
  await snapshots.reset();
  t.strictSame(await namesIn(api, cached), ['kube-root-ca.crt']);
  await snapshots.reset(id);
  t.equal((await namesIn(api, cached)).length, names.length + 1);
});
