/** Goal: on an overlay, an apply ends within its call unless it must wait, and none can tell. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock } from '../../../base/node';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { CommandBody } from '../../command';
import { MemoryEngine, OverlayEngine } from '../../engine';
import type { StateStoreOptions } from '../state-options';
import { StateStore } from '../state-store';
import { ALL, Bench, CLUSTER, CONF, put, remove } from '../test-support';

async function open(options: Partial<StateStoreOptions> = {}) {
  const base = new MemoryEngine();
  const clock = new RealClock();
  // No lookup counts as slow.
  clock.monotonicMs = () => 0;
  const engine = new OverlayEngine(base, { clock: options.clock ?? clock });
  const store = await StateStore.open({ engine, clock, clusterId: CLUSTER, ...options });
  const bench = new Bench(engine, store);
  const apply = (...bodies: CommandBody[]) => store.apply(bench.entries(bodies), CONF);
  return { base, store, bench, apply };
}

t.test('a put is visible when the call returns, but not to a read that has begun', async (t) => {
  const { store, bench, apply } = await open();
  t.notOk(apply(put('a', '1')) instanceof Promise);
  const begun = store.ranges.list(ALL);
  t.notOk(apply(put('a', '2'), put('b', '3')) instanceof Promise);
  t.equal(await bench.keys(), 'a=2 b=3');
  t.same(
    (await begun).keyValues.map(({ modRevision }) => modRevision),
    [2],
  );
});

t.test('S6 a sole voter syncs each put within 5 s, and does not wait for that', async (t) => {
  const clock = new ManualClock();
  const { base, apply } = await open({ syncEveryBatch: true, clock });
  for (let index = 1; index <= 29; index++) {
    t.notOk(apply(put('a', '1')) instanceof Promise);
    clock.advance(900);
    await new Promise(setImmediate);
  }
  const { store } = await Bench.open(base.crash(0));
  t.equal(store.applied().index, 25, 'a sync starts 4.5 s after the first put that it covers');
});

t.test('S6 a sole voter syncs a change of permissions before it responds', async (t) => {
  const { base, apply } = await open({ syncEveryBatch: true });
  await apply(put('a', '1'), { kind: 'auth', change: { kind: 'roleAdd', role: 'reader' } });
  t.equal((await Bench.open(base.crash(0))).store.applied().index, 2);
});

t.test('a listener may apply and flush, which follow its own batch', async (t) => {
  const seen: number[] = [];
  const started: unknown[] = [];
  const { store, apply } = await open({
    onApplied: ({ appliedIndex }) => {
      if (appliedIndex === 1) started.push(apply(put('b', '2')), store.flush());
      seen.push(appliedIndex);
    },
  });
  await apply(put('a', '1'));
  await Promise.all(started);
  t.same(seen, [1, 2]);
  t.equal(store.durableAppliedIndex(), 2);
});

t.test('R92 small commands that read a large value let the event loop turn', async (t) => {
  const { apply } = await open();
  await apply(put('a', 'x'.repeat(400_000)));
  const range = { key: utf8('a') };
  const compare = [{ range, target: 'value', operator: 'equal', value: utf8('') } as const];
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  for (let i = 0; i < 3; i++)
    await apply({ kind: 'txn', txn: { compare, success: [], failure: [] } });
  t.ok(hasTurned);
});

t.test('R92 each delete of a value of nearly 1 MiB has a batch of its own', async (t) => {
  const sizes: number[] = [];
  const bench = await Bench.open(undefined, { onApplied: (b) => sizes.push(b.entries.length) });
  const keys = ['a', 'b', 'c'];
  for (const key of keys) await bench.apply(put(key, 'x'.repeat(900_000)));
  sizes.length = 0;
  await bench.apply(...keys.map((key) => remove(key)));
  t.same(sizes, [1, 1, 1]);
});
