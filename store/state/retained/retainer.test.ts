/** History below the compact revision: whole for undelete, and hidden from all others (S71). */
import t from 'tap';
import { bytesId, concatBytes, fromUtf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { isLongRun } from '../../../base/test-support/run-size';
import type { MemoryEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange, KeyValue, WatchEvent } from '../../kv';
import { appliedBy, thinned, withPeriod, type Timeline } from '../../timeline';
import { tuningWith } from '../../tuning';
import { Commands, expectSame, exported } from '../apply/test-support';
import { SnapshotCheck } from '../snapshot/snapshot-check';
import { withoutPauses } from '../snapshot/without-pauses';
import type { StateStore } from '../state-store';
import { ALL, at, Bench, compact, put, remove, settle, TINY } from '../test-support';

const SEEDS = isLongRun ? 300 : 12;
const RETAINS = {
  retainsHistory: true,
  tuning: tuningWith({ batchLimits: { keysMax: 4, bytesMax: 1e6 } }),
};
const RETAINS_TINY = { ...RETAINS, tuning: { ...RETAINS.tuning, ...TINY } };
const outcome = (read: Promise<unknown>) => read.catch((error: unknown) => error);

async function eventsOf(store: StateStore, range: KeyRange, from: number): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  for (let next = { revision: at(from), sub: 0 }; next.revision <= store.revision();) {
    const page = await store.retained.events({ range, noPuts: false, ...next });
    events.push(...page.events);
    ({ next } = page);
  }
  return events;
}

function pairsAt(log: readonly WatchEvent[], range: KeyRange, revision: number): KeyValue[] {
  const pairs = new Map<string, KeyValue>();
  for (const { kind, keyValue } of log) {
    if (keyValue.modRevision > revision || !isInRange(keyValue.key, range)) continue;
    if (kind === 'put') pairs.set(bytesId(keyValue.key), keyValue);
    else pairs.delete(bytesId(keyValue.key));
  }
  return [...pairs.values()].sort((a, b) => Buffer.compare(a.key, b.key));
}

/** The checked records of a backup, without those that describe the member's own progress. */
async function backupOf(store: StateStore): Promise<string[]> {
  const source = store.export('backup');
  const check = new SnapshotCheck((await source.meta()).header);
  const records: string[] = [];
  for (let piece; (piece = await source.next(500));) {
    check.look(piece, ({ key, value }) => {
      if (key[0] !== 0) records.push(Buffer.from(concatBytes(key, value)).toString('hex'));
    });
  }
  source.close();
  check.finish();
  return records;
}

async function runSeed(seed: number): Promise<number> {
  const random = new SeededRandom(`retention ${seed}`);
  const commands = new Commands(random);
  const plain = await Bench.open();
  let own = await Bench.open(undefined, RETAINS_TINY);
  const log: WatchEvent[] = [];
  let retainedReads = 0;
  for (let step = 0; step < 120; step++) {
    const body = random.below(6) === 0 ? compact(commands.past()) : commands.body();
    const { changes, results } = await plain.apply(body);
    expectSame('a result', (await own.apply(body)).results, results);
    log.push(...changes.flatMap(({ events }) => events));
    commands.revision = plain.store.revision();
    for (let i = random.below(3); i > 0; i--) await own.store.compactSlice(2);
    const { retainer } = own.store;
    if (random.below(10) === 0) await own.store.indexStore.store();
    retainer.timeline();
    if (random.below(8) === 0) await retainer.release(retainer.retainedRevision + random.below(4));
    if (random.below(15) === 0) {
      await retainer.release(0);
      const before = retainer.retainedRevision;
      own = await Bench.open(own.engine.fork(), RETAINS_TINY);
      expectSame('the reach', own.store.retainer.retainedRevision, before);
    }
    if (random.below(4) > 0) continue;
    const { store } = own;
    const range = commands.range();
    const revision = at(1 + random.below(commands.revision));
    const both = async (what: string, read: (each: StateStore) => Promise<unknown>) =>
      expectSame(what, await outcome(read(store)), await outcome(read(plain.store)));
    await both('a list', (each) => each.ranges.list(range, { revision, withCount: true }));
    await both('a hash', (each) => each.events.historyHash(revision));
    await both('sizes', (each) => each.sizes({ range, isHistory: true, startRevision: 0 }));
    await both('a watch', (each) => each.events.read(revision).then(() => 'starts'));
    const { retainedRevision, eventsRevision } = store.retainer.reach();
    await both('a backup', backupOf);
    const list = store.retained.list({ range, revision, limit: 0 }).then((it) => it.keyValues);
    const pairs = revision < retainedRevision ? 'STORE_COMPACTED' : pairsAt(log, range, revision);
    expectSame('retained pairs', await outcome(list), pairs);
    const since = log.filter((it) => it.keyValue.modRevision >= revision);
    const events = since.filter((it) => isInRange(it.keyValue.key, range));
    const wanted = revision < eventsRevision ? 'STORE_COMPACTED' : events;
    expectSame('retained events', await outcome(eventsOf(store, range, revision)), wanted);
    if (revision >= eventsRevision && revision < store.compactRevision()) retainedReads += 1;
  }
  await own.store.checks.scrub(() => Promise.resolve());
  return retainedReads;
}

t.test(
  'retained history is whole through large deletes and kills, and no other read sees it (S71)',
  async (t) => {
    let retainedReads = 0;
    for (let seed = 0; seed < SEEDS; seed++) retainedReads += await runSeed(seed);
    t.ok(retainedReads > 2 * SEEDS, `${retainedReads} reads were below the compact revision`);
  },
);

/** Six keys are deleted at revision 8 by one record, and compacted at 9. */
async function deleted(): Promise<Bench> {
  const bench = await Bench.open(undefined, { ...RETAINS, clock: new ManualClock() });
  await bench.apply(...'abcdef'.split('').map((key) => put(key, 'value')));
  await bench.apply(remove('a', 'z'), put('z', '1'), compact(9));
  return bench;
}

t.test('the values of a compacted delete are kept until it is released', async (t) => {
  const { store } = await deleted();
  await settle(store);
  const events = await eventsOf(store, ALL, 8);
  t.equal(fromUtf8(events[5]!.previous!.value), 'value');
  t.equal(store.index.history.removedBytes, 0);
  store.retainer.timeline();
  await store.retainer.release(8);
  t.match(await outcome(eventsOf(store, ALL, 8)), { details: { compactRevision: 9 } });
  await settle(store);
  t.ok(store.index.history.removedBytes > 0);
});

t.test('a backup lacks what is retained', async (t) => {
  const { store } = await deleted();
  await settle(store);
  t.equal((await backupOf(store)).length, 1, 'the last key');
});

t.test('history that a process without retention has touched is not offered', async (t) => {
  const { store, engine } = await deleted();
  t.equal((await exported(store)).store.retainer.retainedRevision, 9, 'a received snapshot');
  await settle(store);
  await store.close();
  const reach = async (from: MemoryEngine) =>
    (await Bench.open(from.fork(), RETAINS)).store.retainer.retainedRevision;
  t.equal(await reach(engine), 1);
  // Without a clock it leaves the record alone.
  const off = await Bench.open(engine.fork(), { tuning: RETAINS.tuning });
  t.equal(await reach(off.engine), 1, 'it has removed nothing');
  await off.store.removal.historySlice(1);
  t.equal(await reach(off.engine), 8, 'it has begun to remove the deleted values');
});

t.test('a kill before the first release loses nothing that is retained', async (t) => {
  const options = { ...RETAINS, clock: new ManualClock() };
  const reopen = ({ engine }: Bench) => Bench.open(engine.fork(), options);
  const first = await deleted();
  t.equal((await reopen(first)).store.retainer.retainedRevision, 1, 'after a large delete');
  const fresh = await Bench.open(undefined, options);
  for (const bench of [fresh, await reopen(await exported(first.store))]) {
    const from = bench.store.revision();
    await bench.apply(put('a', 'value'), remove('a'), put('z', '2'), compact(from + 3));
    const { store } = await reopen(bench);
    t.equal(store.retainer.retainedRevision, from);
    t.equal(fromUtf8((await eventsOf(store, ALL, from + 2))[0]!.previous!.value), 'value');
  }
});

t.test('a restart keeps a large delete that is the oldest retained change', async (t) => {
  const { store, engine } = await deleted();
  store.retainer.timeline();
  await store.retainer.release(7);
  const restarted = (await Bench.open(engine.fork(), RETAINS)).store;
  t.equal(restarted.retainer.retainedRevision, 7);
  await settle(restarted);
  t.equal(fromUtf8((await eventsOf(restarted, ALL, 8))[5]!.previous!.value), 'value');
});

t.test('a delete that was removed while retention was off is not offered later', async (t) => {
  const clock = new ManualClock();
  const on = await Bench.open(undefined, { ...RETAINS, clock });
  await on.apply(...'abcdef'.split('').map((key) => put(key, 'value')));
  await on.store.retainer.saveLast();
  const off = await Bench.open(on.engine.fork(), { tuning: RETAINS.tuning, clock });
  await off.apply(remove('a', 'z'), put('z', '1'), compact(9));
  await settle(off.store);
  const { store } = await Bench.open(off.engine.fork(), RETAINS);
  t.match(store.retainer.reach(), { retainedRevision: 8, eventsRevision: 9 });
});

t.test('events of a future revision are rejected', async (t) => {
  const { store } = await deleted();
  for (const revision of [at(10), at(Number.MAX_SAFE_INTEGER)]) {
    const read = store.retained.events({ range: ALL, revision, sub: 1, noPuts: false });
    t.match(await outcome(read), { code: 'STORE_FUTURE_REVISION' });
  }
});

t.test('a step of the clock changes no age', async (t) => {
  const clock = new ManualClock();
  let wallMs = 100 * 3_600_000;
  clock.wallMs = () => wallMs;
  const bench = await Bench.open(undefined, { ...RETAINS, clock });
  await bench.apply(put('a', '1'));
  for (const hours of [0, 5, -50, 45]) {
    wallMs += hours * 3_600_000;
    t.equal(appliedBy(bench.store.retainer.timeline(), 2), wallMs);
  }
});

t.test('an erasure survives a power cut', async (t) => {
  const { store, engine } = await deleted();
  await settle(store);
  store.retainer.timeline();
  await store.retainer.release(0);
  await store.flush();
  t.equal((await Bench.open(engine.fork(), RETAINS)).store.retainer.retainedRevision, 1);
  await store.retainer.erase();
  t.equal((await Bench.open(engine.crash(0), RETAINS)).store.retainer.retainedRevision, 9);
});

t.test('a backup that skips much history still hands out bytes', async (t) => {
  const sizes = [300, 0, 0, 10, 0];
  const all = Uint8Array.from({ length: 310 }, (_, i) => i);
  async function* pieces() {
    let offset = 0;
    for (const size of sizes) yield await Promise.resolve(all.subarray(offset, (offset += size)));
  }
  const found: Uint8Array[] = [];
  for await (const piece of withoutPauses(pieces())) found.push(piece);
  t.same(
    found.map(({ length }) => length),
    [44, 1, 1, 8, 1, 255],
  );
  t.same([...concatBytes(...found)], [...all]);
});

t.test('a month of writes takes few periods, each a small share of its age', (t) => {
  let timeline: Timeline = [{ revision: 0, timeMs: 0, bytes: 0 }];
  const timeOf = (revision: number): number => revision * 600_000;
  const last = 30 * 144;
  for (let revision = 1; revision <= last; revision++) {
    const period = { revision, timeMs: timeOf(revision), bytes: 100 };
    timeline = thinned(withPeriod(timeline, period), period.timeMs, 1_000);
  }
  t.ok(timeline.length < 600, `${timeline.length} periods`);
  t.equal(appliedBy(timeline, 1_000), timeOf(1_000), 'the compact revision ends a period');
  const lateness = Array.from({ length: last - 1 }, (_, i) => {
    const ageMs = timeOf(last) - timeOf(i + 1);
    return (appliedBy(timeline, i + 1)! - timeOf(i + 1)) / ageMs;
  });
  t.ok(Math.min(...lateness) >= 0 && Math.max(...lateness) <= 1 / 60);
  const earlier = withPeriod(timeline, { revision: last + 1, timeMs: 5, bytes: 0 });
  t.equal(appliedBy(earlier, last), 5, 'after the clock was set back, no time is in the future');
  t.end();
});

t.test('a read of retained events leaves no view open', async (t) => {
  const bench = await Bench.open(undefined, RETAINS);
  await bench.apply(put('a', '1'));
  t.equal((await eventsOf(bench.store, ALL, 2)).length, 1);
  await t.resolves(bench.store.retire());
});
