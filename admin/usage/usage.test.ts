/** The usage of replicas on simulated time: aged, full, without a quorum, and failing. */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { readAll } from '../../store/engine';
import type { Kv, Operation } from '../../store/kv';
import { decodeChange, NAMESPACE, namespaceBounds } from '../../store/mvcc';
import { at, put, remove } from '../../store/state/test-support';
import { SimReplicas } from '../../store/test-support/sim-replicas';
import { serveStatusOnly } from '../../store/wire';
import { storeUsage } from './usage';

t.setTimeout(200_000);

async function setUp(t: Test, size: number, config = {}) {
  const cluster = new SimReplicas(t.name, size, config);
  await cluster.startAll();
  t.teardown(() => deepEqual(cluster.failures, []));
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const { kv, process } = cluster.client();
  const network = cluster.network.of(process);
  const write = (...success: Operation[]) => run(kv.txn({ compare: [], success, failure: [] }));
  const du = (options: Parameters<typeof storeUsage>[1] = {}, endpoints = cluster.endpoints) =>
    run(storeUsage({ network, endpoints }, options, process.clock));
  return { cluster, kv, run, write, du };
}

t.test('counts across pages, and predicts what a compaction removes', async (t) => {
  const { cluster, kv, run, write, du } = await setUp(t, 1);
  const storedBytes = async (): Promise<number> => {
    await cluster.simulator.runFor(5_000);
    const all = await readAll(
      cluster.members[0]!.engines.current,
      namespaceBounds(NAMESPACE.change),
    );
    const changes = all.map(({ key, value }) => decodeChange('', key, value));
    const pairs = changes.flatMap((change) => (change.kind === 'put' ? [change.keyValue] : []));
    return pairs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  };
  for (let i = 10; i < 60; i++)
    await write(...Array.from({ length: 100 }, (_, j) => put(`a/${i}${100 + j}`, 'abc')));
  for (let i = 0; i < 21; i++) await write(put('b/hot', 'x'.repeat(999_995)));
  const { revision } = await write(remove('a/10', 'a/35'));
  const report = await du();
  t.strictSame(report.prefixes, [
    { key: 'b/', keys: 1, liveBytes: 1e6, historyVersions: 20, historyBytes: 20e6 },
    { key: 'a/', keys: 2_500, liveBytes: 25_000, historyVersions: 2_500, historyBytes: 25_000 },
  ]);
  t.strictSame(
    report.mostRewrittenKeys.map((it) => [it.key, it.writes]),
    [['b/hot', 21]],
  );
  t.equal(report.largestKeys[0]?.key, 'b/hot');
  t.equal((await du({ prefix: 'a/3' })).total.historyVersions, 500);
  const before = await storedBytes();
  await run(kv.compact(revision));
  t.has(await du(), { compactableBytes: 0, total: { historyBytes: 25_000 } });
  t.equal(before - (await storedBytes()), report.compactableBytes);
});

/** A store of three pages, and a scan that has `disturb` run before each of its pages. */
async function disturbedScan(t: Test, disturb: (kv: Kv, page: number) => Promise<unknown>) {
  const { cluster, write, du } = await setUp(t, 1);
  for (let i = 10; i < 60; i++)
    await write(...Array.from({ length: 100 }, (_, j) => put(`a/${i}${100 + j}`, 'abc')));
  await write(put('a/59100', 'def'));
  const before = await du();
  const { kv } = cluster.members[0]!.replica!;
  const sizes = kv.sizes.bind(kv);
  let pages = 0;
  kv.sizes = (request) => disturb(kv, pages++).then(() => sizes(request));
  return { before, du };
}

const writeTo = (kv: Kv, ...success: Operation[]) => kv.txn({ compare: [], success, failure: [] });

t.test('all pages are of one revision', async (t) => {
  const { before, du } = await disturbedScan(t, (kv, page) =>
    writeTo(kv, remove(`a/5${page}`, `a/5${page + 1}`), put(`z${page}`, ''), put('a/59100', '')),
  );
  t.strictSame({ ...(await du()), member: before.member }, before);
});

t.test('a scan begins again if its revision is compacted, but not for ever', async (t) => {
  let disturbedPages = 3;
  const { du } = await disturbedScan(t, async (kv, page) => {
    if (page < 2 || page >= disturbedPages) return;
    await kv.compact((await writeTo(kv, put('a/0', 'abc'))).revision);
  });
  t.has(await du(), { total: { keys: 5_001, historyVersions: 0 } });
  disturbedPages = Infinity;
  await t.rejects(du(), { code: 'STORE_COMPACTED', message: /Measure a prefix/ });
});

t.test('a full store names the command, and can drop all its history', async (t) => {
  const { cluster, kv, run, write, du } = await setUp(t, 1, { quotaBytes: 100_000 });
  await write(put('a', 'x'.repeat(200_000)), put('b', 'x'));
  await cluster.simulator.runFor(10_000);
  await t.rejects(run(kv.optimisticPut(utf8('c'), utf8(''), at(0))), /keelson du/);
  const { revision } = await write(remove('b'));
  t.has(await du(), { member: { isFull: true }, compactableBytes: 2, total: { keys: 1 } });
  await run(kv.compact(revision));
  t.equal((await du()).total.historyBytes, 0);
});

t.test('survives the death of its member, and needs no quorum', async (t) => {
  const { cluster, write, du } = await setUp(t, 3);
  await write(put('a', '1'));
  await cluster.simulator.runFor(5_000);
  const [first, second, third] = cluster.members;
  const onProgress = (): void => first!.replica && cluster.kill(first!);
  t.has(await du({ onProgress }), { member: { name: 'r2' }, total: { keys: 1 } });
  cluster.kill(second!);
  await cluster.stop(third!);
  await t.rejects(du(), { code: 'STORE_UNREACHABLE' });
  await cluster.start(third!);
  t.has(await du(), { member: { name: 'r3', hasLeader: false }, total: { keys: 1 } });
  await t.rejects(du({ signal: AbortSignal.abort() }), { name: 'AbortError' });
});

t.test('passes over a member that rebuilds its state', async (t) => {
  const { cluster, kv, run, du } = await setUp(t, 1);
  const status = { ...(await run(kv.status())), name: 'empty', appliedIndex: 99 };
  const process = cluster.simulator.process('empty');
  await run(
    cluster.network.of(process).listen('empty:1', (link) =>
      serveStatusOnly(
        link,
        process.clock,
        () => status,
        () => false,
      ),
    ),
  );
  await t.rejects(du({}, ['empty:1']), /is unavailable while it rebuilds/);
  t.equal((await du({}, ['empty:1', 'r1:1'])).member?.name, 'r1');
});

t.test('no cursor leads out of the range, on which the permission is checked', async (t) => {
  const { cluster, run, write } = await setUp(t, 1);
  for (const value of '12') await write(...['a', 'b', 'b\0', 'c'].map((key) => put(key, value)));
  const keys = async (end: string, startRevision: number): Promise<string> => {
    const request = { range: { start: utf8('b'), end: utf8(end) }, isHistory: true, startRevision };
    const { versions } = await run(cluster.members[0]!.replica!.kv.sizes(request));
    return versions.map(({ key }) => Buffer.from(key).toString()).join();
  };
  for (const revision of [0, 1, 2, Number.MAX_SAFE_INTEGER]) {
    t.equal(await keys('b\0', revision), revision === 1 ? '' : 'b');
    for (const end of ['', 'a', 'b']) t.equal(await keys(end, revision), '');
  }
});
