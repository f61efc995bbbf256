/**
 * Goal: a state that sweeps is indistinguishable from one that applies each command in one batch
 * (S9). Method: both get the same random commands; one has tiny limits, is interrupted between
 * slices and crashes. Results and reads are compared all along, and the stored records at the end.
 */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { observeMarks } from '../../../base/mark';
import { SeededRandom } from '../../../base/ports/random';
import { isLongRun } from '../../../base/test-support/run-size';
import type { CommandBody } from '../../command';
import { MemoryEngine, readAll } from '../../engine';
import type { Operation, Revision, WatchEvent } from '../../kv';
import { decodeMetaCounter, META_KEYS, NAMESPACE, SENTINEL_KEYS } from '../../mvcc';
import { tuningWith } from '../../tuning';
import type { StateEntry } from '../apply/batch-result';
import { evaluateTxnAt } from '../read/read-txn';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, CONF, LEASE, put, remove } from '../test-support';
import { Commands, expectSame, exported, keyOf, KEYS, LEASES } from './test-support';

const SEEDS = isLongRun ? 400 : 15;

t.setTimeout(isLongRun ? 1_200_000 : 300_000);

/** The events of one revision, in as many parts as the state needs. */
async function eventsOf({ events }: StateStore, revision: Revision): Promise<unknown> {
  const { obstacle, changes } = await events.read(revision, { eventsMax: 1 });
  if (obstacle === undefined) return changes[0]?.events;
  if (obstacle.kind === 'sweep') await obstacle.finish();
  const all: WatchEvent[] = [];
  for (let fromSub: number | undefined = 0; fromSub !== undefined;) {
    const part = await events.readPart({ revision, fromSub, needs: () => 'previous' });
    all.push(...part.events);
    fromSub = part.nextSub;
  }
  return all;
}

/** All records that members share, without the journal and meta records of their own. */
async function recordsOf({ store, engine }: Bench): Promise<unknown> {
  while (await store.compactSlice());
  const own: readonly number[] = [
    NAMESPACE.meta,
    NAMESPACE.journal,
    ...SENTINEL_KEYS.map((key) => key[0]!),
  ];
  const records = (await readAll(engine, ALL)).filter(({ key }) => !own.includes(key[0]!));
  const { hash } = await store.events.historyHash(at(0));
  return { records, hash, stateHash: store.stateHash(), schema: schemaOf(engine) };
}

function schemaOf(engine: MemoryEngine): number {
  return decodeMetaCounter('', META_KEYS.schema, engine.getSync(META_KEYS.schema)!);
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
  if (revision > 1 && random.below(5) === 0) await both('events', (s) => eventsOf(s, revision));
}

async function compareExports(sliced: Bench, whole: Bench): Promise<void> {
  expectSame('export', await recordsOf(await exported(sliced.store)), await recordsOf(whole));
}

/** With `isGuarded` many writes are rejected, so fewer sweeps overlap. */
async function runSeed(seed: number, isGuarded: boolean): Promise<void> {
  const random = new SeededRandom(`sweep ${seed}`);
  const commands = new Commands(random);
  const batchLimits = { keysMax: random.pick([1, 3, 8]), bytesMax: random.pick([60, 400, 1e6]) };
  const results = new Map<number, unknown>();
  const onApplied: Parameters<typeof Bench.open>[1] & object = {
    onApplied: ({ results: own, appliedIndex }) =>
      own.forEach((result, i) => results.set(appliedIndex - own.length + 1 + i, result)),
  };
  const tuning = tuningWith({ batchLimits, flushBytes: random.pick([2_000, 1e9]) });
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
    await sliced.store.counter.readSlice();
    if (random.below(12) === 0) {
      sliced = await Bench.open(
        sliced.engine.crash(random.below(sliced.engine.unsyncedBatches + 1)),
        options,
      );
      const lost = log.slice(sliced.store.applied().index);
      if (lost.length > 0) await sliced.store.apply(lost, CONF);
    }
    await compareReads(commands, random, [sliced.store, whole.store]);
    if (step % 12 === 0) await compareExports(sliced, whole);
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

t.test('sweeps change no result, read or event, and leave the same records (S9)', async (t) => {
  const marks: string[] = [];
  const previous = observeMarks((name) => marks.push(name));
  t.teardown(() => void observeMarks(previous));
  for (let seed = 0; seed < SEEDS; seed++) {
    await t.resolves(runSeed(seed, false), `seed ${seed}`);
    if (seed % 2 === 0) await t.resolves(runSeed(seed, true), `seed ${seed}, guarded`);
  }
  const count = (name: string): number => marks.filter((each) => each === name).length;
  t.ok(count('sweep queued') > 10 * SEEDS, `${count('sweep queued')} queued`);
  t.ok(count('sweep finished') > SEEDS, `${count('sweep finished')} finished`);
});

t.test('the history hash of a full store does not depend on how far compaction is', async (t) => {
  const bench = await Bench.open();
  const { store } = bench;
  await bench.apply(put('k', 'v'));
  const alarm = { kind: 'noSpace', memberId: CONF.voters[0]! } as const;
  await bench.apply({ kind: 'alarm', alarm, isRaised: true });
  await bench.apply({ kind: 'compact', revision: store.revision() });
  const before = await store.events.historyHash(at(0));
  while (await store.compactSlice());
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

const DELETE_ALL = { ...remove('k', 'l'), withPrevious: false } as CommandBody & Operation;
const singleDeletes = Array.from({ length: 100 }, (_, i): Operation => {
  return { kind: 'deleteRange', range: { key: utf8(`k${100 + i}`) }, withPrevious: false };
});

function txnOf(success: readonly Operation[]): CommandBody {
  return { kind: 'txn', txn: { compare: [], success, failure: [] } };
}

async function expectEmptied(t: Test, { bench, written }: Awaited<ReturnType<typeof filled>>) {
  t.equal(await bench.keys(), '');
  await bench.store.sweeper.finish();
  t.ok(written.changesMax < 50, `at most ${written.changesMax} changes in a batch`);
  await t.resolves(bench.store.checks.scrub(() => Promise.resolve()));
}

t.test('no way of deleting many keys writes them in one batch (S9)', async (t) => {
  const ways: Record<string, readonly CommandBody[]> = {
    range: [DELETE_ALL],
    entries: singleDeletes.map((operation) => txnOf([operation])),
    transaction: [txnOf(singleDeletes)],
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
  const overwrite = txnOf(keys.map((key) => ({ ...put(key, '2'), withPrevious: false })));
  const fill = keys.map((key) => put(key, 'v'.repeat(600_000)));
  const { changes } = await bench.apply(...fill, overwrite, put('a', '3'));
  const versions = changes.map(({ events }) => events.map(({ keyValue }) => keyValue.version));
  t.strictSame(versions, [[1], [1], [1], [2, 2, 2], [3]]);
  t.equal(await (await exported(bench.store)).keys(), 'a=3 b=2 c=2');
});

t.test('a lease with scattered keys is swept before its revocation is visible (S9)', async (t) => {
  const state = await filled((i) => (i % 2 === 0 ? LEASE : NO_ID));
  const { bench } = state;
  t.match(await bench.one({ kind: 'leaseRevoke', leaseId: LEASE }), { deleted: 50 });
  t.equal((await bench.store.ranges.count(ALL)).count, 50);
  await bench.apply(DELETE_ALL);
  await expectEmptied(t, state);
});

t.test('a crash during that sweep is followed by its rest, before any read (S9)', async (t) => {
  const { bench } = await filled((i) => (i % 2 === 0 ? LEASE : NO_ID));
  let slices = 0;
  const faults = (step: string): void => {
    if (step === 'sweepBeforeBatch' && ++slices === 5) throw new Error('crash');
  };
  const doomed = await Bench.open(bench.engine.fork(), {
    tuning: tuningWith({ batchLimits: LIMITS }),
    faults,
  });
  await t.rejects(doomed.apply({ kind: 'leaseRevoke', leaseId: LEASE }), /crash/);
  const { store } = await Bench.open(doomed.engine.fork());
  t.equal((await store.ranges.count(ALL)).count, 50);
  await t.resolves(store.checks.scrub(() => Promise.resolve()));
});

t.test('hashes, compaction and scrubs advance although a sweep is always due (S9)', async (t) => {
  const bench = await Bench.open(undefined, { tuning: tuningWith({ batchLimits: LIMITS }) });
  const whole = await Bench.open();
  const { store } = bench;
  const fill = txnOf(Array.from({ length: 20 }, (_, i) => put(`k${i}`, 'v')));
  for (let round = 0; round < 4; round++) {
    const revision = whole.store.revision();
    const point = whole.store.hashes.newest().at(-1)!;
    for (const each of [bench, whole]) {
      await each.apply({ kind: 'compact', revision }, fill, DELETE_ALL);
    }
    if (round === 0) continue;
    t.ok(store.hashes.isAhead(point.index));
    while (store.compactor.compactDone < revision) await store.compactSlice();
    await store.sweeper.reach(revision);
    t.strictSame(store.hashes.newest(), [point], 'the delete before the pending one');
    await t.resolves(store.checks.scrub(() => Promise.resolve()));
  }
});

t.test('in a large state, a sweep reclaims larger pieces, and its rest (S9)', async (t) => {
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits: { keysMax: 44, bytesMax: 1 << 23 } }),
  });
  const { engine, store } = bench;
  const value = new Uint8Array(1 << 20);
  for (let i = 0; i < 70; i++) await bench.apply({ ...put(`k${i}`, ''), value } as CommandBody);
  await bench.apply(DELETE_ALL, put('other', '1'));
  await bench.apply({ kind: 'compact', revision: store.revision() });
  engine.pieceBytes = () => Promise.resolve(2 ** 27);
  const pieces = t.capture(engine, 'reclaim', engine.reclaim.bind(engine));
  while (await store.compactSlice());
  while (store.sweeper.hasPiece) await store.sweeper.reclaimPiece();
  t.equal(pieces().length, 1);
  for (const namespace of [NAMESPACE.revisionLog, NAMESPACE.history]) {
    t.ok(engine.getSync(Uint8Array.of(namespace - 1)), 'scans stop before its tombstones');
  }
});

t.test('a slice takes as many small ranges as fit (S9)', async (t) => {
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits: { keysMax: 200, bytesMax: 1e6 } }),
  });
  const names = Array.from({ length: 1_000 }, (_, i) => `k${i}`);
  await bench.apply(...names.map((name) => put(name, 'v')));
  const success = names.map((name): Operation => ({
    kind: 'deleteRange',
    range: { key: utf8(name) },
    withPrevious: false,
  }));
  await bench.apply({ kind: 'txn', txn: { compare: [], success, failure: [] } });
  await bench.apply(put('k1', 'again'));
  const { engine } = bench;
  const reads = t.capture(engine, 'getMany', engine.getMany.bind(engine));
  let slices = 0;
  for (; bench.store.sweeper.isDue; slices++) await bench.store.sweeper.step();
  t.ok(slices > 5 && slices < 100, `${slices} slices`);
  t.ok(reads().length < 1_500, 'it looks for shadow records only while there are any');
  t.same((await bench.store.ranges.get(utf8('k1'))).keyValue?.value, utf8('again'));
  await t.resolves(bench.store.checks.scrub(() => Promise.resolve()));
});

t.test('a sweep does not copy values that are compacted already (S9)', async (t) => {
  const { bench } = await filled();
  const { store } = bench;
  await bench.apply(DELETE_ALL, put('other', '1'));
  t.equal(await store.sweeper.unsweptBytes(), 0, 'the history needs them');
  await bench.apply({ kind: 'compact', revision: store.revision() });
  t.ok((await store.sweeper.unsweptBytes()) > 100_000);
  await store.sweeper.finish();
  t.ok((await store.sizeBytes()) < 30_000);
  t.ok(store.removal.removedBytes() > 100_000, 'they count towards the next rewrite');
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
    while (await store.compactSlice()) continue;
    const ratio = store.removal.removedBytes() / (before - (await store.sizeBytes()));
    t.ok(ratio > 0.8 && ratio < 1.2, `${name}: ${ratio} of the real size`);
  }
});

t.test('a sweep keeps the previous values at the compact revision (S9, S31)', async (t) => {
  const { bench } = await filled();
  const { revision } = await bench.apply(DELETE_ALL);
  await bench.apply({ kind: 'compact', revision });
  const events = (await eventsOf(bench.store, revision)) as WatchEvent[];
  t.strictSame([...new Set(events.map(({ previous }) => previous?.value.length))], [1_000]);
});

t.test('a count from the index omits the keys of a sweep (S9)', async (t) => {
  const { bench } = await filled();
  const { counter, ranges } = bench.store;
  while (counter.isDue) await counter.readSlice();
  t.equal(counter.total, 100);
  await bench.apply({ ...DELETE_ALL, range: { start: utf8('k150'), end: undefined } } as never);
  t.equal((await ranges.count(ALL)).count, 50);
});

t.test('a sweep that misses a key reports corruption (S7)', async (t) => {
  const { bench } = await filled();
  await bench.apply(DELETE_ALL);
  bench.engine.corrupt(Uint8Array.of(NAMESPACE.current, ...utf8('k150')), undefined);
  await t.rejects(exported(bench.store), { code: 'STORE_CORRUPT' }, 'so does an export');
  await t.rejects(bench.store.sweeper.finish(), {
    code: 'STORE_CORRUPT',
    message: /99 were found/,
  });
});
