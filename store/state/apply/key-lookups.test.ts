/** Goal: a batch does not wait for the disk once for each key. Method: every lookup is slow. */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { Operation } from '../../kv';
import type { StateStoreOptions } from '../state-options';
import { Bench, LEASE, put, quiet, ReadCounter, remove, times, txnOf } from '../test-support';

const PUTS = times(100, (i) => quiet(put(`k${i}`, 'v', LEASE)));

async function openOnDisk(t: Test, diskMs: number, options: Partial<StateStoreOptions> = {}) {
  const engine = new ReadCounter();
  const seen = { blockedMs: 0 };
  const clock = Object.assign(new ManualClock(), { monotonicMs: () => seen.blockedMs });
  const bench = await Bench.open(engine, { clock, ...options });
  await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 }, ...PUTS);
  const getSync = engine.getSync.bind(engine);
  t.capture(engine, 'getSync', (key: Uint8Array) => {
    seen.blockedMs += diskMs;
    return getSync(key);
  });
  engine.lookups = engine.entries = 0;
  return { bench, engine, seen };
}

t.test('a write reads nothing unless someone wants the previous value', async (t) => {
  const { bench, engine } = await openOnDisk(t, 5, { wantsPrevious: () => false });
  const range = { key: utf8('k1') };
  const compare = [{ range, target: 'version', operator: 'equal', number: 2 } as const];
  const { results } = await bench.apply(
    ...PUTS,
    { kind: 'txn', txn: { compare, success: [PUTS[1]!], failure: [] } },
    txnOf([{ ...quiet(put('k2', '')), ignoreLease: true } as Operation]),
    quiet(remove('k5', 'k6')),
    { kind: 'leaseRevoke', leaseId: LEASE },
  );
  t.match(results.slice(100), [
    { result: { succeeded: true } },
    { kind: 'txn' },
    { deleted: 11 },
    { deleted: 89 },
  ]);
  t.equal(engine.lookups + engine.entries, 0);
});

t.test("after a slow lookup, the engine's threads read the other previous values", async (t) => {
  for (const commands of [PUTS, [{ kind: 'leaseRevoke', leaseId: LEASE } as const]]) {
    const { bench, engine, seen } = await openOnDisk(t, 5);
    const { changes } = await bench.apply(...commands);
    t.same([seen.blockedMs, engine.lookups + engine.entries], [5, 100]);
    t.equal(changes.flatMap(({ events }) => events.filter((it) => it.previous)).length, 100);
  }
});

t.test('previous values are read on this thread while lookups are fast', async (t) => {
  const { bench, engine, seen } = await openOnDisk(t, 1 / 64);
  await bench.apply(...PUTS);
  t.same([seen.blockedMs, engine.entries], [100 / 64, 0]);
});
