/** Goal: a batch does not wait for the disk once for each key. Method: a model page cache. */
import t, { type Test } from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import type { CommandBody } from '../../command';
import { MemoryEngine } from '../../engine';
import type { Operation } from '../../kv';
import { Bench, put } from '../test-support';

async function openOnDisk(t: Test, { diskMs = 5, cachedMs = 0, isReadable = true, bytes = 0 }) {
  const engine = new MemoryEngine();
  const seen = { blockedMs: 0, prefetched: 0, atOnce: 0 };
  const bench = await Bench.open(engine, {
    clock: Object.assign(new ManualClock(), { monotonicMs: () => seen.blockedMs }),
  });
  const getSync = engine.getSync.bind(engine);
  const cached = new Set<string>();
  let running = 0;
  t.capture(engine, 'getSync', (key: Uint8Array) => {
    seen.blockedMs += cached.has(bytesId(key)) ? cachedMs : diskMs;
    cached.add(bytesId(key));
    return getSync(key);
  });
  t.capture(engine, 'getMany', async (keys: Uint8Array[]) => {
    seen.prefetched += keys.length;
    seen.atOnce = Math.max(seen.atOnce, ++running);
    await (isReadable ? Promise.resolve() : Promise.reject(new Error('EIO')));
    running -= 1;
    for (const key of keys) cached.add(bytesId(key));
    return [new Uint8Array(bytes)];
  });
  return { bench, seen, cached };
}

const puts = (count: number) => Array.from({ length: count }, (_, i) => put(`k${i}`, 'v'));

t.test('after three slow lookups, the other keys are read side by side, once each', async (t) => {
  const { bench, seen } = await openOnDisk(t, {});
  const remove = { kind: 'deleteRange', range: { key: utf8('a') }, withPrevious: false } as const;
  const inner = [put('inner', 'v') as Operation];
  const others: CommandBody[] = [
    { kind: 'txn', txn: { compare: [], success: [remove], failure: [] } },
    { kind: 'txn', txn: { compare: [], success: inner, failure: inner } },
  ];
  await bench.apply(...puts(100), ...others);
  t.strictSame(seen, { blockedMs: 15, prefetched: 99, atOnce: 8 });
  t.equal(bench.store.revision(), 102);
});

t.test('the keys of a lease that ends are prefetched too', async (t) => {
  const { bench, seen, cached } = await openOnDisk(t, {});
  const leaseId = '0000000000000007';
  const attached = puts(600).map((each) => ({ ...each, leaseId }) as CommandBody);
  await bench.apply({ kind: 'leaseGrant', leaseId, ttlSeconds: 5 }, ...attached);
  cached.clear();
  seen.blockedMs = 0;
  await bench.apply({ kind: 'leaseRevoke', leaseId });
  t.ok(seen.blockedMs <= 100, `${seen.blockedMs} of 3,000 ms`);
  t.equal(bench.store.revision(), 602);
});

t.test('nothing is prefetched while lookups are fast', async (t) => {
  const { bench, seen } = await openOnDisk(t, { diskMs: 0.1 });
  await bench.apply(...puts(100));
  t.equal(seen.prefetched, 0);
});

t.test('a slow transaction makes the next batch prefetch, and cached keys end that', async (t) => {
  const { bench, seen } = await openOnDisk(t, {});
  for (const success of [puts(5), puts(10).slice(5)] as Operation[][]) {
    await bench.apply({ kind: 'txn', txn: { compare: [], success, failure: [] } });
  }
  t.has(seen, { blockedMs: 25, prefetched: 5 });
  for (let i = 0; i < 100; i++) await bench.apply(put('k0', 'v'));
  const { prefetched } = seen;
  await bench.apply(put('k0', 'v'));
  t.equal(seen.prefetched, prefetched);
});

t.test('a prefetch of large values ends after 8 MiB and the reads in flight', async (t) => {
  const { bench, seen } = await openOnDisk(t, { bytes: 2 ** 20 });
  await bench.apply(...puts(100));
  t.ok(seen.prefetched >= 8 && seen.prefetched <= 16, `${seen.prefetched} values`);
});

t.test('a prefetch that fails or does not help is not repeated', async (t) => {
  for (const disk of [{ cachedMs: 1 }, { isReadable: false }]) {
    const { bench, seen } = await openOnDisk(t, disk);
    await bench.apply(...puts(600));
    t.equal(seen.prefetched, 597);
    t.equal(bench.store.revision(), 601);
  }
});
