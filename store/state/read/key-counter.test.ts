/**
 * Goal: counts are correct at every readable revision however complete the count index is, and read
 * little once it is complete. Method: random transactions and deletions of ranges over thousands of
 * keys, slices of the index in between, restarts, states received as snapshots; each count is
 * compared with a plain list of the keys of every revision.
 */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom, type Random } from '../../../base/ports/random';
import type { CommandBody } from '../../command';
import { MemoryEngine } from '../../engine';
import type { KeyRange, Operation } from '../../kv';
import { CountIndex, currentKey } from '../../mvcc';
import { StateImport } from '../snapshot/state-import';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, put, ReadCounter, remove } from '../test-support';

/** Keys are four digits, so that their order is that of the numbers. */
const KEYS = 3000;
const keyOf = (number: number): string => String(number).padStart(4, '0');

/** The keys that exist, for each revision. */
class Model {
  readonly states: ReadonlySet<number>[] = [new Set(), new Set()];

  get revision(): number {
    return this.states.length - 1;
  }

  /** One revision, if it changes something. */
  change(edit: (keys: Set<number>) => boolean): void {
    const keys = new Set(this.states[this.revision]);
    if (edit(keys)) this.states.push(keys);
  }

  count(from: number, to: number, revision: number): number {
    let count = 0;
    for (const key of this.states[revision] as ReadonlySet<number>) {
      if (key >= from && key < to) count += 1;
    }
    return count;
  }
}

/** A hundred puts in one revision: near each other, in order, or anywhere. */
function drawPuts(random: Random, model: Model): CommandBody {
  const start = random.below(KEYS);
  const step = random.pick([1, 7, 1999]);
  const keys = Array.from({ length: 100 }, (_, i) => (start + i * step) % KEYS);
  model.change((present) => {
    for (const key of keys) present.add(key);
    return true;
  });
  const success: Operation[] = keys.map((key) => put(keyOf(key), ''));
  return { kind: 'txn', txn: { compare: [], success, failure: [] } };
}

function drawDeletion(random: Random, model: Model): CommandBody {
  const from = random.below(KEYS);
  const to = from + 1 + random.below(random.pick([1, 300, 1500]));
  model.change((keys) => {
    const gone = [...keys].filter((key) => key >= from && key < to);
    for (const key of gone) keys.delete(key);
    return gone.length > 0;
  });
  return remove(keyOf(from), to >= KEYS ? '~' : keyOf(to));
}

async function compare(store: StateStore, model: Model, random: Random): Promise<boolean> {
  const from = random.pick([0, random.below(KEYS)]);
  const to = random.pick([KEYS, random.below(KEYS)]);
  const oldest = Math.max(1, store.compactRevision());
  const revision = random.pick([
    model.revision,
    oldest + random.below(model.revision - oldest + 1),
  ]);
  const range: KeyRange = {
    start: utf8(keyOf(from)),
    end: to === KEYS ? undefined : utf8(keyOf(to)),
  };
  const expected = model.count(from, to, revision);
  const { count } = await store.ranges.count(range, at(revision));
  const list = await store.ranges.list(range, {
    revision: at(revision),
    limit: 1 + random.below(3),
    withCount: true,
  });
  return count === expected && list.count === expected;
}

/** Copies a state through a snapshot, as a member that installs one does. */
async function received(source: Bench): Promise<Bench> {
  const exported = source.store.export();
  const engine = new MemoryEngine();
  const { header } = await exported.meta();
  const sink = new StateImport({ engine, clusterId: CLUSTER, header });
  for (;;) {
    const piece = await exported.next(100_000);
    if (piece === undefined) break;
    await sink.write(piece);
  }
  exported.close();
  await sink.finish();
  return Bench.open(engine);
}

t.test('counts are correct at every revision, however complete the index is', async (t) => {
  const seen = { cut: 0, merged: 0, complete: 0 };
  for (let seed = 0; seed < 4; seed++) {
    const random = new SeededRandom(`counts ${seed}`);
    const model = new Model();
    let bench = await Bench.open();
    for (let step = 0; step < 40; step++) {
      const isDeletion = random.below(4) === 0;
      const draw = isDeletion ? drawDeletion : drawPuts;
      const before = bench.store.counter.size;
      await bench.apply(...Array.from({ length: 1 + random.below(4) }, () => draw(random, model)));
      if (bench.store.counter.size < before) seen.merged += 1;
      const { counter } = bench.store;
      for (let i = random.below(4); i > 0 && counter.isDue; i--) await counter.readSlice();
      if (counter.size > before) seen.cut += 1;
      if (!counter.isDue) seen.complete += 1;
      if (random.below(15) === 0) {
        // Otherwise the restart rechecks the whole history, which other tests cover.
        await bench.store.flush();
        bench = await Bench.open(bench.engine.fork());
      } else if (random.below(15) === 0) bench = await received(bench);
      if (random.below(20) === 0) {
        const revision = at(bench.store.revision() - random.below(5));
        if (revision > bench.store.compactRevision()) {
          await bench.apply({ kind: 'compact', revision });
          while (await bench.store.compactSlice());
        }
      }
      const isRight = await compare(bench.store, model, random);
      if (!isRight) t.fail(`seed ${seed}, step ${step}`);
    }
  }
  for (const [what, times] of Object.entries(seen)) t.ok(times > 2, `${what} ${times} times`);
});

t.test('a large count, alone or with a list, reads only the edge blocks', async (t) => {
  const engine = new ReadCounter();
  const bench = await Bench.open(engine);
  const numbers = Array.from({ length: KEYS }, (_, i) => i);
  await bench.apply(...numbers.map((number) => put(keyOf(number), '')));
  const { counter, ranges } = bench.store;
  const range = { start: utf8('0100'), end: utf8('2900') };
  const costOf = async (read: () => Promise<{ readonly count: number | undefined }>) => {
    engine.entries = 0;
    return [(await read()).count, engine.entries] as const;
  };
  t.same(await costOf(() => ranges.count(range)), [2800, 2800], 'before, all are read');
  t.ok(counter.isWanted, 'and the index is wanted');
  while (counter.isDue) await counter.readSlice();
  t.notOk(counter.isWanted);
  const [count, cost] = await costOf(() => ranges.count(range));
  t.ok(count === 2800 && cost <= 1024, `two blocks at most: ${cost}`);
  t.same(await costOf(() => ranges.count(ALL)), [KEYS, 0], 'of everything none');
  const list = await costOf(() => ranges.list(ALL, { limit: 5, withCount: true }));
  t.same(list, [KEYS, 6]);
  await bench.apply(remove('1000', '1010'), put('9999', ''));
  const before = await costOf(() => ranges.count(ALL, at(KEYS + 1)));
  t.same(before, [KEYS, 11], 'at an older revision what has changed since');
});

t.test('a slice that ends on the last key of its block does not end the member', (t) => {
  const index = new CountIndex(1);
  index.learn(index.next()!, ['a1', 'a2'], false);
  index.learn(index.next()!, ['b1'], true);
  index.forget({ start: utf8('0'), end: utf8('1') }, 2);
  index.learn(index.next()!, ['a1', 'a2'], false);
  t.notOk(index.isDue, 'no block is left that has no range');
  t.equal(index.total, 3);
  t.end();
});

t.test(
  'a key missing from the engine is reported as corruption, not undercounted (S7)',
  async (t) => {
    const bench = await Bench.open();
    const { counter } = bench.store;
    await counter.readSlice();
    const numbers = Array.from({ length: 600 }, (_, i) => i);
    await bench.apply(...numbers.map((number) => put(keyOf(number), '')));
    t.ok(counter.isDue, 'a block of 600 keys is to be cut');
    bench.engine.corrupt(currentKey(utf8('0300')), undefined);
    await t.rejects(counter.readSlice(), {
      code: 'STORE_CORRUPT',
      message: /599 keys, expected 600/,
    });
  },
);
