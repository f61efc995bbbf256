/** Goal: a command sees the batch's earlier ones before the engine has them, and none can tell. */
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import { tuningWith } from '../../tuning';
import { at, Bench, CONF, LEASE, put, remove } from '../test-support';
import { Commands, expectSame, keyOf, KEYS } from './test-support';

const DELETE_A = { kind: 'deleteRange', range: { key: utf8('a') }, withPrevious: false } as const;
const GRANT = { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 } as const;

async function runSeed(seed: number): Promise<void> {
  const commands = new Commands(new SeededRandom(`batch ${seed}`));
  // With some seeds every lookup is slow, so the engine's threads read the rest.
  let nowMs = 0;
  const clock = Object.assign(new ManualClock(), { monotonicMs: () => (nowMs += seed % 3) });
  const together = await Bench.open(undefined, { clock });
  // It deletes most ranges by one record.
  const alone = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits: { keysMax: 2_000, bytesMax: 256 } }),
  });
  for (const bench of [together, alone]) await bench.apply(...commands.setUp());
  for (let step = 0; step < 25; step++) {
    const bodies = [] as CommandBody[];
    const results = [] as unknown[];
    while (bodies.length < 8) {
      const body = seed % 2 === 0 ? commands.body() : commands.next(alone.store.auth().revision);
      bodies.push(body);
      results.push(await alone.one(body));
      commands.revision = alone.store.revision();
    }
    expectSame('results', (await together.apply(...bodies)).results, results);
    expectSame('state hash', together.store.stateHash(), alone.store.stateHash());
  }
}

async function sizeOfLastBatch(bench: Bench, ...bodies: CommandBody[]): Promise<number> {
  return (await bench.store.apply(bench.entries(bodies), CONF)).results.length;
}

t.test('random commands have the same results in a batch as one by one (S9)', async (t) => {
  for (let seed = 0; seed < (isLongRun ? 300 : 6); seed++) {
    await t.resolves(runSeed(seed), `seed ${seed}`);
  }
});

t.test('ranges and leases that the batch has not changed do not end it', async (t) => {
  const bench = await Bench.open();
  await bench.apply(GRANT, put('a1', ''), put('b1', '', LEASE));
  const revoke = { kind: 'leaseRevoke', leaseId: LEASE } as const;
  t.equal(await sizeOfLastBatch(bench, put('c', ''), remove('a', 'b'), revoke), 3);
  t.equal(await bench.keys(), 'c=');
});

t.test('a range has the keys that the batch has put', async (t) => {
  const bench = await Bench.open();
  await bench.apply(put('a1', ''), put('c1', ''));
  const clear = remove('a', 'b');
  t.equal(await sizeOfLastBatch(bench, clear, put('a2', ''), put('b', ''), clear), 4);
  t.equal(await bench.keys(), 'b= c1=');
  const success = [clear, remove('c', 'd')];
  await bench.apply(put('a3', ''), { kind: 'txn', txn: { compare: [], success, failure: [] } });
  t.equal(await bench.keys(), 'b=');
});

t.test('a range lacks the keys that one record has deleted', async (t) => {
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits: { keysMax: 1, bytesMax: 1e6 } }),
  });
  await bench.apply(remove('a', 'b'), put('a1', ''), put('b1', ''), remove('a', 'c'));
  t.match(await bench.one(remove('a', 'b')), { deleted: 0 });
});

t.test('a past revision has a key that the batch has created and deleted', async (t) => {
  const range = { start: utf8('a'), end: utf8('b') };
  const options = { revision: at(2), limit: 0, keysOnly: false, countOnly: true };
  const success = [{ kind: 'range', range, ...options } as const];
  const bench = await Bench.open();
  const { results } = await bench.apply(
    put('a', ''),
    { kind: 'txn', txn: { compare: [], success: [DELETE_A], failure: [] } },
    { kind: 'txn', txn: { compare: [], success, failure: [] } },
  );
  t.match(results[2], { result: { results: [{ count: 1 }] } });
});

t.test("a user's puts on a lease share a batch, until it has a forbidden key (S51)", async (t) => {
  const bench = await Bench.open();
  await bench.apply(...new Commands(new SeededRandom('')).setUp(), GRANT);
  const caller = { user: 'user', authRevision: bench.store.auth().revision };
  const allowed = { ...put('', '', LEASE), key: keyOf(0), caller };
  const forbidden = { ...put('', '', LEASE), key: keyOf(KEYS - 1) };
  t.equal(await sizeOfLastBatch(bench, allowed, allowed, allowed), 3);
  const { results } = await bench.apply(allowed, forbidden, allowed);
  t.match(results, [{ kind: 'put' }, { kind: 'put' }, { kind: 'failed' }]);
});

t.test('one record deletes keys beside one that was just created (S9)', async (t) => {
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits: { keysMax: 1, bytesMax: 1e6 } }),
  });
  await bench.apply(put('b1', ''), put('b2', ''));
  const success = [DELETE_A, remove('b', 'c')];
  await bench.apply(put('a', ''), { kind: 'txn', txn: { compare: [], success, failure: [] } });
  while (await bench.store.compactSlice());
  t.equal(await bench.keys(), '');
});
