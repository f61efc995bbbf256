/** Which events of a batch have their previous pairs, and which are left to the history (S9). */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { CommandBody } from '../../command';
import { MemoryEngine } from '../../engine';
import { changeKey } from '../../mvcc';
import { NO_CACHE, tuningWith } from '../../tuning';
import type { StateStoreOptions } from '../state-options';
import { Bench, CONF, LEASE, put, quiet, ReadCounter, remove, TINY, txnOf } from '../test-support';
import type { BatchResult } from './batch-result';

const putAll = (keys: string, value: string, leaseId?: string): CommandBody =>
  txnOf(keys.split('').map((key) => quiet(put(key, value, leaseId))));

/** The keys a to f have the value `old`, at revision 2. */
async function open(options: Partial<StateStoreOptions> = {}, engine = new MemoryEngine()) {
  const bench = await Bench.open(engine, options);
  await bench.apply(putAll('abcdef', 'old'));
  return bench;
}

function previousOf({ changes }: BatchResult): string {
  const texts = changes.flatMap(({ events }) =>
    events.map(({ keyValue, previous }) => {
      return `${fromUtf8(keyValue.key)}:${previous ? fromUtf8(previous.value).slice(0, 3) : '-'}`;
    }),
  );
  return texts.join(' ');
}

function unlistedOf({ unlisted }: BatchResult): unknown[] {
  return unlisted.map(({ revision, puts, deletes, ranges }) => {
    const texts = ranges.map(({ start, end }) => `${fromUtf8(start)}..${fromUtf8(end!)}`);
    return [revision, puts, deletes, ...texts];
  });
}

t.test('only a key that a watch wants has its previous pair, also from the batch', async (t) => {
  const bench = await open({ wantsPrevious: (key) => fromUtf8(key) !== 'b' });
  const outcome = await bench.apply(putAll('abz', 'new'), quiet(remove('a', 'd')));
  t.equal(previousOf(outcome), 'a:old b:- z:- a:new b:- c:old');
});

t.test('a watch that starts while a batch waits gets its previous pairs (S31)', async (t) => {
  for (const step of ['applyBeforeBatch', 'applyAfterBatch', 'read']) {
    let wanted = 'abcd';
    const engine = new ReadCounter();
    const startWatch = (): Promise<void> => Promise.resolve().then(() => void (wanted += 'e'));
    const faults = (name: string) => (name === step ? startWatch() : undefined);
    const wantsPrevious = (key: Uint8Array): boolean => wanted.includes(fromUtf8(key));
    const bench = await open({ tuning: tuningWith(TINY), faults, wantsPrevious }, engine);
    wanted = 'abcd';
    engine.getMany = (...given) => {
      if (step === 'read') void startWatch();
      return ReadCounter.prototype.getMany.apply(engine, given);
    };
    const outcome = await bench.apply(putAll('abcdef', 'new'));
    t.equal(previousOf(outcome), 'a:old b:old c:old d:old e:old f:-', step);
  }
});

t.test('a revision whose previous values exceed what is left is unlisted', async (t) => {
  const bench = await open({
    tuning: tuningWith({ batchLimits: { keysMax: 9, bytesMax: 2_500 } }),
  });
  await bench.apply(putAll('abce', 'x'.repeat(1_000)));
  const entries = bench.entries([
    putAll('a', ''),
    txnOf([
      quiet(put('b', '')),
      { kind: 'deleteRange', range: { key: utf8('e') }, withPrevious: false },
    ]),
    putAll('cd', ''),
  ]);
  const outcome = await bench.store.apply(entries, CONF);
  t.equal(previousOf(outcome), 'a:xxx c:xxx d:old');
  t.same(unlistedOf(outcome), [[5, 1, 1, 'b..b\0', 'e..e\0']]);
});

t.test('a range delete is unlisted with the other keys of its revision', async (t) => {
  const bench = await open({ tuning: tuningWith({ batchLimits: { keysMax: 2, bytesMax: 1e6 } }) });
  const mixed = txnOf([quiet(put('a', 'one')), quiet(remove('b', 'e')), quiet(put('f', 'two'))]);
  const outcome = await bench.apply(mixed, quiet(remove('e', 'g')), putAll('a', ''));
  t.equal(previousOf(outcome), 'e:old f:two a:one');
  t.same(unlistedOf(outcome), [[3, 2, 3, 'a..a\0', 'b..e', 'f..f\0']]);
  await bench.apply(
    { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 },
    putAll('mop', '', LEASE),
  );
  t.same(unlistedOf(await bench.apply({ kind: 'leaseRevoke', leaseId: LEASE })), [
    [7, 0, 3, 'm..p\0'],
  ]);
});

t.test('a damaged previous value fails no write, and is left to the watches (S7)', async (t) => {
  const bench = await open({ tuning: tuningWith(NO_CACHE) });
  bench.engine.corrupt(changeKey(2, 1), new Uint8Array(9));
  const outcome = await bench.apply(putAll('b', 'new'));
  t.same([outcome.changes, unlistedOf(outcome)], [[], [[3, 1, 0, 'b..b\0']]]);
  await t.rejects(bench.store.events.read(outcome.revision), { code: 'STORE_CORRUPT' });
  t.capture(bench.engine, 'getSync', () => {
    throw new Error('EIO');
  });
  await t.rejects(bench.apply(putAll('a', '')), /EIO/, 'another failure is fatal');
});
