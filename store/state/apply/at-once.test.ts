/** Goal: on an overlay, an apply ends within its call unless it must wait, and none can tell. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock } from '../../../base/node';
import type { CommandBody } from '../../command';
import { MemoryEngine, OverlayEngine } from '../../engine';
import type { StateStoreOptions } from '../state-options';
import { StateStore } from '../state-store';
import { ALL, Bench, CLUSTER, CONF, put } from '../test-support';

async function open(options: Partial<StateStoreOptions> = {}) {
  const [base, clock] = [new MemoryEngine(), new RealClock()];
  // No lookup counts as slow.
  clock.monotonicMs = () => 0;
  const engine = new OverlayEngine(base, { clock });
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

t.test('S6 a synced batch is not deferred', async (t) => {
  const { base, apply } = await open({ syncEveryBatch: true });
  await apply(put('a', '1'));
  t.equal(await (await Bench.open(base.crash(0))).keys(), 'a=1');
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
  const compare = [{ range, target: 'version', operator: 'equal', number: 1 } as const];
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  for (let i = 0; i < 3; i++)
    await apply({ kind: 'txn', txn: { compare, success: [], failure: [] } });
  t.ok(hasTurned);
});
