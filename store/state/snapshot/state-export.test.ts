/** The pieces of an export, and what it holds of the engine. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { CommandBody } from '../../command';
import { MemoryEngine } from '../../engine';
import { tuningWith } from '../../tuning';
import { Bench, compact, CONF, LEASE, put, ReadCounter } from '../test-support';
import { seeded, times, TINY } from '../test-support';
import type { StateExport } from './state-export';

async function sizesOf(source: StateExport, bytesMax: number): Promise<number[]> {
  const sizes: number[] = [];
  for (let piece; (piece = await source.next(bytesMax));) sizes.push(piece.length);
  source.close();
  return sizes;
}

async function bytesOf(source: StateExport): Promise<string> {
  const pieces = [(await source.meta()).header];
  for (let piece; (piece = await source.next(1e6));) pieces.push(Buffer.from(piece));
  source.close();
  return Buffer.concat(pieces).toString('hex');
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

t.test('an export neither waits for a write nor has any of its tables', async (t) => {
  let before = '';
  let checks = 0;
  const check = async (): Promise<void> => {
    t.equal(await bytesOf(bench.store.export()), before);
    checks += 1;
  };
  // Before the engine has the batch, and after that.
  const engine = new MemoryEngine({
    gate: ({ operation }) => (before !== '' && operation === 'write' ? check() : undefined),
  });
  const faults = (step: string) => (step === 'applyAfterBatch' ? check() : undefined);
  // A session is then written several times in one batch.
  const tuning = tuningWith({ hashInterval: 1 });
  const bench: Bench = await Bench.open(engine, { faults, tuning });
  const apply = async (bodies: readonly CommandBody[], voters?: readonly string[]) => {
    before = await bytesOf(bench.store.export());
    const entries = bench.entries(bodies).map((each) => ({ ...each, isConfChange: !!voters }));
    await bench.store.apply(entries, { ...CONF, voters: voters ?? CONF.voters });
    t.not(await bytesOf(bench.store.export()), before);
  };
  const memberId = '0000000000000009';
  const alarm = { kind: 'corrupt', memberId: '0000000000000001' } as const;
  const open = { kind: 'openSession', token: 7, sessionsMax: 1 } as const;
  const write = (sequence: number) => ({
    ...put('a', ''),
    writeId: { sessionId: 1, token: 7, sequence, firstPending: 1 },
  });
  await apply([open, write(1), { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 }]);
  await apply([write(2), write(3), { kind: 'auth', change: { kind: 'roleAdd', role: 'r' } }]);
  await apply([open, { kind: 'leaseRevoke', leaseId: LEASE }]);
  await apply([{ kind: 'auth', change: { kind: 'roleDelete', role: 'r' } }]);
  const members = [{ memberId, name: 'm', address: 'm:1' }];
  await apply([{ kind: 'memberChange', members }], [...CONF.voters, memberId]);
  await apply([{ kind: 'memberChange', members: [] }], CONF.voters);
  t.ok(bench.store.members().removed.has(memberId));
  await apply([{ kind: 'alarm', isRaised: true, alarm }]);
  t.same(bench.store.alarms(), [alarm]);
  await apply([{ kind: 'alarm', isRaised: false, alarm }]);
  t.equal(checks, 16);
});

t.test('an export holds no iterator once it is read or closed', async (t) => {
  const { engine, store } = await seeded();
  const iterate = engine.iterate.bind(engine);
  const open = new Set<object>();
  engine.iterate = (range) => {
    const iterator = iterate(range);
    open.add(iterator);
    return { ...iterator, close: () => Promise.resolve(void open.delete(iterator)) };
  };
  const source = store.export();
  t.equal(open.size, 1);
  while (await source.next(1e6));
  t.equal(open.size, 0);
  source.close();
  store.export().close();
  await setImmediate();
  t.equal(open.size, 0);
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
