/**
 * Goal: a state that deletes many keys by one record is indistinguishable from one that writes a
 * record for each (S9). Method: both get the same random commands. One has tiny thresholds, removes
 * history, stores its index and crashes. Results, reads and exports are compared all along.
 */
import t, { type Test } from 'tap';
import { NO_ID } from '../../../base/encoding/hex-id';
import { observeMarks } from '../../../base/mark';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import { MemoryEngine, readAll } from '../../engine';
import type { Operation } from '../../kv';
import { changeBounds } from '../../mvcc';
import { tuningWith } from '../../tuning';
import { evaluateTxnAt } from '../read/read-txn';
import type { StateStore } from '../state-store';
import {
  ALL,
  at,
  Bench,
  CONF,
  LEASE,
  put,
  quiet,
  remove,
  settle,
  times,
  TINY,
  txnOf,
} from '../test-support';
import type { StateEntry } from './batch-result';
import { Commands, eventsOf, expectSame, exported, keyOf, KEYS, LEASES } from './test-support';

const SEEDS = isLongRun ? 400 : 8;

const DESCENDING = { sortBy: 'key', order: 'descending' } as const;

t.setTimeout(isLongRun ? 1_200_000 : 300_000);

/** The changes that a receiver of an export stores, and its hashes. */
async function recordsOf(source: Bench): Promise<unknown> {
  const { store, engine } = await exported(source.store);
  const { hash } = await store.events.historyHash(at(0));
  return { records: await readAll(engine, changeBounds(0)), hash, stateHash: store.stateHash() };
}

async function compareReads(commands: Commands, random: SeededRandom, stores: StateStore[]) {
  const both = async (what: string, read: (store: StateStore) => Promise<unknown>) => {
    const [found, wanted] = await Promise.all(stores.map((s) => read(s).catch((e: unknown) => e)));
    expectSame(what, found, wanted);
  };
  const range = commands.range();
  const key = keyOf(random.below(KEYS));
  for (const revision of [at(0), commands.past()]) {
    await both('list', (s) => s.ranges.list(range, { revision, limit: 3, withCount: true }));
    await both('whole list', (s) => s.ranges.list(ALL, { revision }));
    await both('keys', (s) => s.ranges.list(range, { revision, keysOnly: true }));
    await both('reversed', (s) => s.ranges.list(range, { revision, selection: DESCENDING }));
    await both('count', (s) => s.ranges.count(range, revision));
    await both('history hash', (s) => s.events.historyHash(revision));
    for (const isHistory of [false, true]) {
      await both('sizes', (s) => s.sizes({ range, isHistory, startRevision: revision }));
    }
    await both('get', (s) => s.ranges.get(key, revision));
  }
  const leaseId = random.pick(LEASES);
  await both('attached keys', (s) => s.attachedKeys(leaseId));
  const revision = commands.past();
  if (revision > 1 && random.below(2) === 0) await both('events', (s) => eventsOf(s, revision));
}

/** With `isGuarded` many writes are rejected, so the keys change less. */
async function runSeed(seed: number, isGuarded: boolean): Promise<void> {
  const random = new SeededRandom(`large deletes ${seed}`);
  const commands = new Commands(random);
  const batchLimits = { keysMax: random.pick([1, 3, 8]), bytesMax: random.pick([60, 400, 1e6]) };
  const results = new Map<number, unknown>();
  const onApplied: Parameters<typeof Bench.open>[1] & object = {
    onApplied: ({ results: own, appliedIndex }) =>
      own.forEach((result, i) => results.set(appliedIndex - own.length + 1 + i, result)),
  };
  const tuning = tuningWith({ ...TINY, batchLimits, flushBytes: random.pick([2_000, 1e9]) });
  const options = { tuning, ...onApplied };
  const whole = await Bench.open();
  let sliced = await Bench.open(new MemoryEngine(), options);
  const log: StateEntry[] = [];
  const hashes = new Map<number, string>();
  for (let step = 0; step < 60; step++) {
    const next = () => (isGuarded ? commands.next(whole.store.auth().revision) : commands.body());
    const bodies =
      isGuarded && step === 0
        ? commands.setUp()
        : Array.from({ length: 1 + random.below(3) }, next);
    const entries = whole.entries(bodies);
    const before = whole.store.revision();
    const wanted = await whole.apply(...bodies);
    await sliced.store.apply(entries, CONF);
    log.push(...entries);
    commands.revision = wanted.revision;
    expectSame(
      'results',
      entries.map(({ index }) => results.get(index)),
      wanted.results,
    );
    const [body] = bodies;
    const [result] = wanted.results;
    const isReadable = bodies.length === 1 && before >= wanted.compactRevision;
    if (body?.kind === 'txn' && result?.kind === 'txn' && isReadable) {
      expectSame('reevaluate', await evaluateTxnAt(body.txn, before, sliced.store), result.result);
    }
    for (let slices = random.pick([0, 0, 1, 2, 30]); slices > 0; slices--) {
      await sliced.store.compactSlice(3);
    }
    if (random.below(6) === 0) await sliced.store.indexStore.store();
    if (random.below(12) === 0) {
      sliced = await Bench.open(
        sliced.engine.crash(random.below(sliced.engine.unsyncedBatches + 1)),
        options,
      );
      const lost = log.slice(sliced.store.applied().index);
      if (lost.length > 0) await sliced.store.apply(lost, CONF);
    }
    await compareReads(commands, random, [sliced.store, whole.store]);
    if (step % 12 === 0) expectSame('export', await recordsOf(sliced), await recordsOf(whole));
    hashes.set(wanted.appliedIndex, whole.store.stateHash());
  }
  expectSame('permissions apply', whole.store.auth().isEnabled, isGuarded);
  expectSame('records', await recordsOf(sliced), await recordsOf(whole));
  for (const [index, hash] of hashes) {
    expectSame('state hash', sliced.store.hashes.at(index)?.hash ?? hash, hash);
  }
  await sliced.store.checks.scrub(() => Promise.resolve());
  await Bench.open(sliced.engine.fork());
}

t.test('range deletes change no result, read, event or export (S9)', async (t) => {
  const marks: string[] = [];
  const previous = observeMarks((name) => marks.push(name));
  t.teardown(() => void observeMarks(previous));
  for (let seed = 0; seed < SEEDS; seed++) {
    await t.resolves(runSeed(seed, false), `seed ${seed}`);
    if (seed % 2 === 0) await t.resolves(runSeed(seed, true), `seed ${seed}, guarded`);
  }
  const count = (name: string): number => marks.filter((each) => each === name).length;
  t.ok(count('keys deleted by one record') > 5 * SEEDS);
  t.ok(count('stored index loaded') > SEEDS);
  t.ok(count('removal reached the stored index') > SEEDS);
});

t.test('the history hash of a full store does not depend on how far compaction is', async (t) => {
  const bench = await Bench.open();
  const { store } = bench;
  await bench.apply(put('k', 'v'));
  const alarm = { kind: 'noSpace', memberId: CONF.voters[0]! } as const;
  await bench.apply({ kind: 'alarm', alarm, isRaised: true });
  await bench.apply({ kind: 'compact', revision: store.revision() });
  const before = await store.events.historyHash(at(0));
  await settle(store);
  const reopened = await Bench.open(bench.engine.fork());
  t.strictSame(await reopened.store.events.historyHash(at(0)), before);
});

const LIMITS = { keysMax: 8, bytesMax: 8_000 };

/** A hundred keys of 1,000 bytes, and the most that any later batch has written. */
async function filled(leaseOf: (i: number) => string = () => NO_ID) {
  const written = { changesMax: 0 };
  const onWrite = ({ length }: { length: number }) =>
    void (written.changesMax = Math.max(written.changesMax, length));
  const bench = await Bench.open(new MemoryEngine({ onWrite }), {
    tuning: tuningWith({ batchLimits: LIMITS }),
  });
  await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 });
  for (let i = 100; i < 200; i++) await bench.apply(put(`k${i}`, 'v'.repeat(1_000), leaseOf(i)));
  written.changesMax = 0;
  return { bench, written };
}

const DELETE_ALL = quiet(remove('k', 'l'));
const smallRanges = Array.from({ length: 20 }, (_, i): Operation => {
  return quiet(remove(`k${100 + 5 * i}`, `k${105 + 5 * i}`));
});

async function expectEmptied(t: Test, { bench, written }: Awaited<ReturnType<typeof filled>>) {
  t.equal(await bench.keys(), '');
  t.ok(written.changesMax < 50, `at most ${written.changesMax} changes in a batch`);
  await t.resolves(bench.store.checks.scrub(() => Promise.resolve()));
}

t.test('no way of deleting many keys writes them in one batch (S9)', async (t) => {
  const ways: Record<string, readonly CommandBody[]> = {
    range: [DELETE_ALL],
    ranges: [txnOf(smallRanges)],
    entries: smallRanges.map((operation) => txnOf([operation])),
    revocation: [{ kind: 'leaseRevoke', leaseId: LEASE }],
    expiry: [{ kind: 'leaseExpire', term: 1, leaseIds: [LEASE] }],
  };
  for (const [name, commands] of Object.entries(ways)) {
    await t.test(name, async (t) => {
      const state = await filled(() => LEASE);
      await state.bench.apply(...commands);
      await expectEmptied(t, state);
    });
  }
});

t.test('commands that change nothing do not pile up their results in a batch (S9)', async (t) => {
  const { bench } = await filled();
  const read = txnOf([
    { kind: 'range', range: ALL, revision: at(0), limit: 0, keysOnly: false, countOnly: false },
  ]);
  const last = await bench.store.apply(bench.entries([read, read, read]), CONF);
  t.equal(last.results.length, 1);
});

t.test('a command that pauses for large values is applied once, after earlier ones', async (t) => {
  const bench = await Bench.open();
  const keys = ['a', 'b', 'c'];
  const overwrite = txnOf(keys.map((key) => quiet(put(key, '2'))));
  const fill = keys.map((key) => put(key, 'v'.repeat(600_000)));
  const { changes } = await bench.apply(...fill, overwrite, put('a', '3'));
  const versions = changes.map(({ events }) => events.map(({ keyValue }) => keyValue.version));
  t.strictSame(versions, [[1], [1], [1], [2, 2, 2], [3]]);
  t.equal(await (await exported(bench.store)).keys(), 'a=3 b=2 c=2');
});

t.test('many deletes and kept values let the event loop turn, and end a batch', async (t) => {
  const batchLimits = { keysMax: 2, bytesMax: 24_000 };
  const tuning = tuningWith({ ...TINY, batchLimits, turnBytes: 2_000 });
  const ranges = times(4, (i) => quiet(remove(`k${100 + 3 * i}`, `k${103 + 3 * i}`)));
  const kept = times(4, (i) => ({ ...quiet(put(`k${100 + i}`, '')), ignoreValue: true }));
  for (const operations of [ranges, kept]) {
    const { engine } = (await filled()).bench;
    const bench = await Bench.open(engine, { tuning, wantsPrevious: () => false });
    const pauses = t.capture(bench.store.ranges, 'pause', () => Promise.resolve());
    const entries = bench.entries([txnOf(operations), txnOf([])]);
    const { results } = await bench.store.apply(entries, CONF);
    t.same([pauses().length, results.length], [2, 1]);
  }
});

t.test('a lease with scattered keys takes only those with it (S9)', async (t) => {
  const state = await filled((i) => (i % 2 === 0 ? LEASE : NO_ID));
  const { bench } = state;
  t.match(await bench.one({ kind: 'leaseRevoke', leaseId: LEASE }), { deleted: 50 });
  t.equal((await bench.store.ranges.count(ALL)).count, 50);
  t.equal(await (await Bench.open(bench.engine.fork())).keys(), await bench.keys());
  await bench.apply(DELETE_ALL);
  await expectEmptied(t, state);
});

t.test('removed bytes include keys, and values that alternate in size', async (t) => {
  const kinds = {
    keys: (i: number) => put(`k${i}`.padEnd(300, '.'), ''),
    values: (i: number) => put(`k${i}`, 'v'.repeat((i % 2) * 2_000)),
  };
  for (const [name, make] of Object.entries(kinds)) {
    const bench = await Bench.open(new MemoryEngine());
    const { store } = bench;
    await bench.apply(...Array.from({ length: 124 }, (_, i) => make(100 + i)));
    await bench.apply(DELETE_ALL, put('other', '1'));
    const before = await store.sizeBytes();
    await bench.apply({ kind: 'compact', revision: store.revision() });
    await settle(store);
    const ratio = store.index.history.removedBytes / (before - (await store.sizeBytes()));
    t.ok(ratio > 0.8 && ratio < 1.2, `${name}: ${ratio} of the real size`);
  }
});

t.test('a range delete keeps the previous values at the compact revision (S9, S31)', async (t) => {
  const { bench } = await filled();
  const { revision } = await bench.apply(DELETE_ALL);
  await bench.apply({ kind: 'compact', revision });
  await settle(bench.store);
  const events = await eventsOf(bench.store, revision);
  t.strictSame([...new Set(events.map(({ previous }) => previous?.value.length))], [1_000]);
});

t.test('few keys that are too long for a batch are deleted by one record', async (t) => {
  const recordsFor = async (bytesMax: number): Promise<number> => {
    const tuning = tuningWith({ batchLimits: { keysMax: 100, bytesMax } });
    const bench = await Bench.open(undefined, { tuning });
    await bench.apply({ kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 60 });
    await bench.apply(txnOf(times(4, (i) => put(`${i}`.repeat(100), '', LEASE))));
    t.equal((await bench.store.attachedKeys(LEASE, { bytesMax: 208 })).length, 3, 'one too many');
    await bench.apply({ kind: 'leaseRevoke', leaseId: LEASE });
    t.equal(await bench.keys(), '');
    return (await readAll(bench.engine, changeBounds(3))).length;
  };
  t.same([await recordsFor(400), await recordsFor(399)], [4, 1]);
});
