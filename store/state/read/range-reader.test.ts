/**
 * Goal: a read is right at every revision, and costs about as many records as its result has.
 * Method: compare random reads with a model that keeps every revision, and count the records that
 * the same reads take from a short and from a ten times longer history.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import type { CommandBody } from '../../command';
import { MemoryEngine, type KvEngine } from '../../engine';
import { openLevelEngine } from '../../engine/level-engine';
import type { Operation } from '../../kv';
import { currentKey, historyKey, revisionLogKey } from '../../mvcc';
import { tuningWith } from '../../tuning';
import { StateStore } from '../state-store';
import { expectSame } from '../sweep/test-support';
import { ALL, at, Bench, CLUSTER, put, ReadCounter, remove } from '../test-support';
import { EntryStream } from './entry-stream';

const KEYS = 20;
const CORRUPT = { code: 'STORE_CORRUPT' };
/** In the order of their numbers. Every other key is the one before with a zero byte. */
const keyOf = (i: number): string => String(i >> 1).padStart(4, '0') + '\0'.repeat(i & 1);
const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i));
const txn = (success: Operation[]): CommandBody => ({
  kind: 'txn',
  txn: { compare: [], success, failure: [] },
});
const putAll = (keys: number, value = ''): CommandBody =>
  txn(times(keys, (i) => put(keyOf(i), value)));

async function readIndex({ ranges, counter }: StateStore): Promise<void> {
  while (counter.isDue) await counter.readSlice();
  await ranges.count({ start: utf8('0'), end: undefined });
  await counter.readSlice();
}

/** The values of the keys by number, for each revision. */
type Model = (string | undefined)[][];

/** Low keys change often, so runs of versions have all lengths. */
function drawChange(random: SeededRandom, model: Model): CommandBody {
  const values = [...(model.at(-1) ?? [])];
  const from = random.below(1 + random.below(1 + random.below(KEYS)));
  model.push(values);
  if (values[from] !== undefined && random.below(12) === 0) {
    const to = from + random.pick([1, 1, 1, 12]);
    values.fill(undefined, from, to);
    return remove(keyOf(from), keyOf(to));
  }
  const value = String(model.length).padEnd(random.pick([0, 0, 0, 3000]));
  return txn(times(1 + random.below(4), (i) => put(keyOf(from + i), (values[from + i] = value))));
}

async function compare(store: StateStore, model: Model, random: SeededRandom): Promise<void> {
  const back = random.below(random.pick([2, 10, 100, 1000]));
  const revision = at(Math.max(store.revision() - back, store.compactRevision(), 1));
  const from = random.below(4);
  const to = random.below(2 * KEYS);
  const range = { start: utf8(keyOf(from)), end: utf8(keyOf(to)) };
  const limit = random.pick([1, 5, 99]);
  const keysOnly = random.below(4) === 0;
  const pairs = (model[revision] ?? []).flatMap((value, i) =>
    value === undefined || i < from || i >= to ? [] : [[keyOf(i), keysOnly ? '' : value.trim()]],
  );
  const list = await store.ranges.list(range, { revision, limit, keysOnly, withCount: true });
  expectSame(
    `the list at ${revision}`,
    [list.keyValues.map(({ key, value }) => [key, bytesId(value).trim()]), list.more, list.count],
    [pairs.slice(0, limit), pairs.length > limit, pairs.length],
  );
}

async function runModel(engine: KvEngine, seed: string): Promise<void> {
  const batchLimits = { keysMax: 6, bytesMax: 1e6 };
  const store = await StateStore.open({
    engine,
    clusterId: CLUSTER,
    tuning: tuningWith({ batchLimits }),
  });
  const bench = new Bench(engine, store);
  const random = new SeededRandom(seed);
  const model: Model = [[], []];
  for (let step = 0; step < 30; step++) {
    const reads = times(8, () => compare(store, model, random));
    const write = bench.apply(drawChange(random, model));
    await Promise.all([...reads, write.then(() => (step % 6 === 5 ? store.flush() : undefined))]);
    await bench.apply(...times(30, () => drawChange(random, model)));
    if (step === 20) await bench.apply({ kind: 'compact', revision: at(200) });
    if (random.below(2) === 0) await store.sweeper.finish(store.revision());
    else await store.removal.historySlice();
    // The second half reads a hot block.
    if (step >= 15) times(500, () => store.counter.change(keyOf(0), 0));
    await readIndex(store);
  }
}

class IteratorBacked extends MemoryEngine {
  override snapshot(): ReturnType<KvEngine['snapshot']> {
    return Object.defineProperty(super.snapshot(), 'isIteratorBacked', { value: true });
  }
}

t.test('lists, pages and counts match a model, through sweeps and compaction', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-reads-'));
  const level = await openLevelEngine({ directory });
  t.teardown(() => level.close().then(() => rmSync(directory, { recursive: true })));
  await t.resolves(runModel(level, 'level'));
  await t.resolves(runModel(new IteratorBacked(), 'iterator'));
});

/** A store after these commands and a put to its first key, and the cost of a read from it. */
async function counted(commands: readonly CommandBody[]) {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  await bench.apply(...commands, put(keyOf(0), 'last'));
  const costOf = async (read: () => Promise<unknown>): Promise<number> => {
    engine.entries = engine.lookups = engine.iterators = 0;
    await read();
    return engine.entries + engine.lookups;
  };
  const listCost = (revision: number, limit = 0): Promise<number> =>
    costOf(() => bench.store.ranges.list(ALL, { revision: at(revision), limit }));
  return { engine, bench, store: bench.store, costOf, listCost };
}

t.test('ten times the versions cost a read no more records', async (t) => {
  for (const versions of [100, 1000]) {
    const { store, costOf, listCost } = await counted(times(versions, () => putAll(KEYS)));
    const near = at(versions + 1);
    const far = at(versions / 2);
    t.equal(await listCost(near), KEYS + 2, 'the keys, a change and its previous version');
    t.equal(await listCost(near, 3), 6);
    t.ok((await costOf(() => store.ranges.count(ALL, near))) <= KEYS + 1);
    t.equal(await costOf(() => store.ranges.get(utf8(keyOf(3)), far)), 2);
    const cost = await listCost(far);
    t.ok(cost < 12 * KEYS, `far back in ${versions} versions: ${cost}`);
    for (const [need, perEvent] of [
      ['nothing', 1],
      ['event', 2],
      ['previous', 3],
    ] as const) {
      t.equal(
        await costOf(() => store.events.read(far, { needs: () => need })),
        1000 * perEvent,
        need,
      );
    }
  }
});

t.test('large values make a scan seek sooner, and short runs need no seek', async (t) => {
  const large = await counted([
    ...times(12, () => putAll(KEYS, 'x'.repeat(8_000))),
    ...times(500, () => put('z', '')),
  ]);
  const cost = await large.listCost(3, 15);
  t.ok(cost < 120, `${cost} records for 15 keys of 12 versions`);
  const { engine, listCost } = await counted([
    ...times(3, () => putAll(100)),
    ...times(400, (i) => put(`z${i}`, '')),
  ]);
  await listCost(3);
  t.equal(engine.iterators, 2);
  t.ok((await listCost(4, 3)) < 50, 'a page does not search the rest of the history');
});

t.test('keys that were deleted before a recent revision cost nothing', async (t) => {
  const { store, listCost } = await counted([
    ...times(1000, (i) => put(keyOf(i), '')),
    remove(keyOf(KEYS), '~'),
  ]);
  t.equal(await listCost(store.revision() - 1), KEYS + 2);
});

t.test('the keys of a hot block are looked up, and follow every change', async (t) => {
  const { engine, bench, store, listCost } = await counted(times(600, (i) => put(keyOf(i), '')));
  await readIndex(store);
  times(12_000, () => store.counter.change(keyOf(0), 0));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, engine.entries], [300, 300], 'the cold block is scanned');
  const random = new SeededRandom('hot');
  const model: Model = [];
  model[store.revision()] = times(600, (i) => (i === 0 ? 'last' : ''));
  await bench.apply({ kind: 'compact', revision: store.revision() });
  for (let step = 0; step < 100; step++) {
    await Promise.all([compare(store, model, random), bench.apply(drawChange(random, model))]);
  }
  times(65_536, () => store.counter.change(keyOf(599), 0));
  await listCost(0);
  t.equal(engine.lookups, 0, 'changes elsewhere cool the block');
  await bench.apply(remove('0', keyOf(597)), put(keyOf(1), ''));
  await readIndex(store);
  const { keyValues } = await store.ranges.list(ALL);
  t.same(
    keyValues.map(({ key }) => bytesId(key)),
    [1, 597, 598, 599].map(keyOf),
    'after a merge',
  );
  engine.corrupt(currentKey(utf8(keyOf(598))), undefined);
  await bench.apply(put('z', ''));
  await t.rejects(store.ranges.list(ALL), CORRUPT);
});

t.test('overwrites make a block hot, unless its keys are long', async (t) => {
  const { engine, bench, store, listCost } = await counted([]);
  for (let i = 0; i < 70; i++) await bench.apply(putAll(KEYS));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, engine.iterators], [KEYS, 0]);
  await bench.apply(put('z'.repeat(2000), ''));
  await readIndex(store);
  await listCost(0);
  t.same([engine.lookups, store.counter.isDue], [0, false]);
});

t.test('a lost record never shortens a list at an older revision (S7)', async (t) => {
  const { engine, bench, store } = await counted([
    ...times(100, () => putAll(3)),
    remove(keyOf(2)),
  ]);
  engine.corrupt(revisionLogKey(102, 0), undefined);
  for (const main of [10, 100]) engine.corrupt(historyKey(utf8(keyOf(1)), main, 1), undefined);
  await bench.apply(put('z', ''));
  t.equal((await store.ranges.list(ALL, { revision: at(101) })).keyValues.length, 3);
  for (const main of [10, 100]) {
    await t.rejects(store.ranges.list(ALL, { revision: at(main) }), CORRUPT);
    await t.rejects(store.events.read(at(main)), CORRUPT);
  }
});

t.test('a lost record within a revision of the log hides no deleted key', async (t) => {
  for (const sub of [0, 1, 2]) {
    const { engine, bench, store } = await counted([putAll(4), remove(keyOf(1), '~')]);
    engine.corrupt(revisionLogKey(3, sub), undefined);
    await bench.apply(put('z', ''));
    const { keyValues } = await store.ranges.list(ALL, { revision: at(2) });
    t.same(
      keyValues.map(({ key }) => bytesId(key)),
      times(4, keyOf),
      `without record ${sub}`,
    );
  }
});

t.test('the log is not read while it lacks the records of a pending sweep', async (t) => {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine, {
    tuning: tuningWith({ batchLimits: { keysMax: 6, bytesMax: 1e6 } }),
  });
  await bench.apply(...times(KEYS, (i) => put(keyOf(i), '')), remove(keyOf(0), '~'));
  const { ranges, sweeper } = bench.store;
  const iterate = t.capture(engine, 'iterate', engine.iterate.bind(engine));
  const { keyValues } = await ranges.list(ALL, { revision: at(KEYS + 1) });
  t.same([sweeper.count, keyValues.length], [1, KEYS]);
  const namespaces = iterate().map(({ args: [range] }) => range.start[0]);
  t.notOk(namespaces.includes(revisionLogKey(1, 0)[0]));
});

t.test('a seek does not hide the damaged version of a key that was deleted since', async (t) => {
  const { engine, bench, store } = await counted(times(400, () => putAll(3)));
  const keyAt = (main: number): Uint8Array => historyKey(utf8(keyOf(1)), main, 1);
  // One flipped bit in the revision moves the record to where the scan does not read.
  engine.corrupt(keyAt(11), engine.getSync(keyAt(10)));
  engine.corrupt(keyAt(10), undefined);
  await bench.apply(remove(keyOf(1)));
  await t.rejects(store.ranges.list(ALL, { revision: at(10) }), CORRUPT);
});

t.test('a failed read ahead fails the stream that needs it, and nothing else', async (t) => {
  const failure = new Error('unreadable');
  const entry = { key: utf8('a'), value: utf8('1') };
  const chunks = [[entry]];
  const next = () => (chunks.length > 0 ? Promise.resolve(chunks.pop()!) : Promise.reject(failure));
  const iterator = { next, close: () => Promise.resolve() };
  const stream = new EntryStream({
    fullChunkSize: 500,
    iterator,
    decode: (each) => each,
  });
  await stream.fill();
  // A rejection without a handler would end the process in this turn.
  await nextTurn();
  t.equal(stream.head, entry);
  stream.advance();
  await t.rejects(Promise.resolve(stream.fill()), failure);
  await t.resolves(stream.close());
});
