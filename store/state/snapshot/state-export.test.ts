/** The pieces of an export, and what it holds of the engine. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { MemoryEngine } from '../../engine';
import { tuningWith } from '../../tuning';
import { exported } from '../apply/test-support';
import { Bench, compact, LEASE, put, ReadCounter, seeded, times, TINY } from '../test-support';
import type { StateExport } from './state-export';

async function sizesOf(source: StateExport, bytesMax: number): Promise<number[]> {
  const sizes: number[] = [];
  for (let piece; (piece = await source.next(bytesMax));) sizes.push(piece.length);
  source.close();
  return sizes;
}

t.test('a piece has as many records as fit, and is never empty', async (t) => {
  const { store } = await seeded();
  const whole = await sizesOf(store.export(), 1e6);
  t.equal(whole.length, 2, 'the records, and the end');
  t.same(await sizesOf(store.export(), whole[0]!), whole);
  t.same([...new Set(await sizesOf(store.export(), 1))], [1]);
  t.throws(() => store.export().next(0), /at least a byte/);
});

t.test('an export hands out bytes while it skips compacted history', async (t) => {
  const tuning = tuningWith({ ...TINY, exportSkippedBytes: 5_000 });
  const bench = await Bench.open(undefined, { tuning });
  await bench.apply(...times(100, () => put('a', '')), compact(101));
  const sizes = await sizesOf(bench.store.export(), 1e6);
  t.ok(sizes.length > 3 && sizes.length < 9 && !sizes.includes(0), sizes.join());
});

t.test('an export lacks the tables of a batch that is written but not published', async (t) => {
  const engine = new MemoryEngine();
  const snapshot = engine.snapshot.bind(engine);
  let held = 0;
  engine.snapshot = () => {
    held += 1;
    return Object.assign(snapshot(), { close: () => void (held -= 1) });
  };
  const copies: Promise<Bench>[] = [];
  const faults = async (step: string): Promise<void> => {
    if (step !== 'applyAfterBatch') return;
    copies.push(exported(bench.store), exported(bench.store));
    await copies[0];
    t.equal(held, 1, 'they share the snapshot from before the write');
  };
  const bench: Bench = await Bench.open(engine, { faults });
  await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 });
  for (const { store } of await Promise.all(copies)) t.equal(store.lease(LEASE), undefined);
  t.equal(held, 0);
  const source = bench.store.export();
  while (await source.next(1e6));
  t.equal(held, 0, 'the tables are released once they are read');
  source.close();
  bench.store.export().close();
  await setImmediate();
  t.equal(held, 0);
});

t.test('exports end with their cause, during a read too', async (t) => {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  await bench.apply(put('a', ''));
  const { store } = bench;
  const other = store.export();
  const backup = store.export('backup');
  const resume = engine.stallNextRead();
  const reading = backup.next(1e6);
  await setImmediate();
  backup.close('it is slow');
  backup.close('a later cause');
  resume();
  await t.rejects(reading, { code: 'STORE_STOPPED', message: /it is slow/ });
  await t.resolves(other.next(10));
  await store.retire();
  await t.rejects(other.next(10), { code: 'STORE_STOPPED' });
});
