/** The overlay against a model that keeps every state, with a slow base and crashes. */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { RealClock } from '../../../base/node';
import type { Clock } from '../../../base/ports/clock';
import { SeededRandom } from '../../../base/ports/random';
import { DEFAULT_TUNING } from '../../tuning';
import { engineConformance } from '../conformance';
import { readAll, type EngineIterator, type KvEngine } from '../engine';
import { transferFiles } from '../engine-set-conformance';
import { MemoryEngine } from '../memory-engine';
import { MemoryEngineSet } from '../memory-engine-set';
import { OverlayEngine } from './overlay-engine';
import { OverlayEngineSet } from './overlay-engine-set';

const ALL = { start: new Uint8Array(0) };
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A clock whose delays pass when `fire` is called. */
function manualClock() {
  const timers = new Set<() => void>();
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    after(ms, run) {
      if (ms === 0) setImmediate(run);
      else timers.add(run);
      return () => void timers.delete(run);
    },
  };
  return { clock, timers, fire: () => [...timers].forEach((run) => run()) };
}

async function put(engine: KvEngine, key: string, value: string, sync = false) {
  const batch = engine.batch();
  batch.put(utf8(key), utf8(value));
  if (sync || batch.tryWrite?.() !== true) await batch.write({ sync });
}

async function pairs(engine: KvEngine) {
  const entries = await readAll(engine, ALL);
  return entries.map(({ key, value }) => [fromUtf8(key), fromUtf8(value)]);
}

t.test('the overlay is an engine', (t) => {
  // The suite reopens only the engine that it created last.
  let base = new MemoryEngine();
  const over = (next: MemoryEngine) => new OverlayEngine((base = next), { clock: new RealClock() });
  return engineConformance(t, {
    create: () => Promise.resolve(over(new MemoryEngine())),
    reopen: async (engine) => {
      await engine.close();
      return over(base.fork());
    },
  });
});

t.test('S8 small writes reach the base together, after the delay', async (t) => {
  const { clock, timers, fire } = manualClock();
  const base = new MemoryEngine();
  const engine = new OverlayEngine(base, { clock });
  for (let i = 0; i < 10; i++) await put(engine, 'a', String(i));
  t.same(await pairs(engine), [['a', '9']]);
  t.same(await pairs(base), []);
  fire();
  await turn();
  t.same(await pairs(base), [['a', '9']]);
  t.equal(base.unsyncedBatches, 1);
  t.equal(timers.size, 0, 'an empty overlay sets no timer');
});

t.test('S8 a synced write and a flush make all earlier writes durable', async (t) => {
  for (const finish of [
    (engine: KvEngine) => engine.flush(),
    (engine: KvEngine) => engine.batch().write({ sync: true }),
  ]) {
    const base = new MemoryEngine();
    const engine = new OverlayEngine(base, manualClock());
    await put(engine, 'a', '1');
    await finish(engine);
    t.same(await pairs(base.crash(0)), [['a', '1']]);
  }
});

t.test('S6 a background sync covers deferred and large writes, also at a close', async (t) => {
  for (const bytes of [1, DEFAULT_TUNING.overlay.batchBytes]) {
    for (const end of ['timer', 'close']) {
      const { clock, timers, fire } = manualClock();
      const base = new MemoryEngine();
      const engine = new OverlayEngine(base, { clock });
      await put(engine, 'a', 'x'.repeat(bytes));
      engine.syncSoon();
      t.equal(base.unsyncedBatches, bytes === 1 ? 0 : 1, 'the write does not wait for it');
      if (end === 'timer') fire();
      else await engine.settle();
      await turn();
      t.equal((await pairs(base.crash(0))).length, 1, `${bytes} bytes, ${end}`);
      t.equal(timers.size, 0);
    }
  }
});

t.test('S8 a layer of many small keys drains before its delay', async (t) => {
  const base = new MemoryEngine();
  const engine = new OverlayEngine(base, manualClock());
  for (let i = 0; i < DEFAULT_TUNING.overlay.layerKeys; i++) await put(engine, String(i), '');
  await turn();
  t.equal((await pairs(base)).length, DEFAULT_TUNING.overlay.layerKeys);
});

t.test('S8 writes wait while the base is stuck with two layers full', async (t) => {
  let resume = (): void => undefined;
  const stuck = new Promise<void>((resolve) => (resume = resolve));
  const engine = new OverlayEngine(new MemoryEngine({ gate: () => stuck }), manualClock());
  const value = 'x'.repeat(DEFAULT_TUNING.overlay.layerBytes / 8);
  let written = 0;
  const writing = (async () => {
    for (; written < 40; written++) await put(engine, String(written), value);
  })();
  for (let i = 0; i < 40; i++) await turn();
  t.equal(written, 15);
  resume();
  await writing;
  t.equal((await pairs(engine)).length, 40);
});

t.test('R92 a series of deferred writes lets the event loop turn', async (t) => {
  const engine = new OverlayEngine(new MemoryEngine(), manualClock());
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  for (let i = 0; i < DEFAULT_TUNING.overlay.writesPerYield; i++) await engine.batch().write();
  t.ok(hasTurned);
});

t.test('after a failed drain reads are complete and every write fails', async (t) => {
  const { clock, fire } = manualClock();
  const failure = new Error('ENOSPC');
  const base = new MemoryEngine({ gate: () => Promise.reject(failure) });
  const engine = new OverlayEngine(base, { clock });
  await put(engine, 'a', '1');
  fire();
  await turn();
  await t.rejects(put(engine, 'b', '2'), failure);
  await t.rejects(put(engine, 'b', '2', true), failure);
  await t.rejects(engine.flush(), failure);
  t.same(await pairs(engine), [['a', '1']]);
  await engine.close();
});

t.test('a failed drain is fatal for the engine in use only', async (t) => {
  const { clock, fire } = manualClock();
  const failures: unknown[] = [];
  const base = new MemoryEngineSet({ gate: ({ location }) => Promise.reject(new Error(location)) });
  const engines = new OverlayEngineSet(base, {
    clock,
    onFailure: (error) => void failures.push(error),
  });
  for (const engine of [await engines.open(), await engines.create()]) await put(engine, 'a', '1');
  fire();
  await turn();
  t.same(failures, [new Error('memory/1')]);
});

t.test('an engine set drains an engine before it closes it', async (t) => {
  const { clock, timers } = manualClock();
  const base = new MemoryEngineSet();
  const engines = new OverlayEngineSet(base, { clock });
  await put(await engines.open(), 'old', '1');
  const discarded = await engines.create();
  const next = await engines.create();
  await put(discarded, 'discarded', '1');
  await engines.discard(discarded);
  await engines.switchTo(next);
  await engines.dropOthers();
  t.equal(timers.size, 0);
  await put(next, 'new', '1');
  await engines.close();
  t.same(await pairs(base.current), [['new', '1']]);
});

t.test('outgoing files hold the writes that the overlay has deferred (S74)', async (t) => {
  const { clock, timers } = manualClock();
  const engines = new OverlayEngineSet(new MemoryEngineSet(), { clock });
  const engine = await engines.open();
  const outgoing = await engines.linkFiles(engine, async (capture) => {
    await put(engine, 'deferred', '1');
    t.equal(timers.size, 1, 'the write waits for a timer');
    await capture();
  });
  const target = new MemoryEngineSet();
  await target.open();
  t.same(await pairs(await transferFiles(outgoing, target)), [['deferred', '1']]);
});

t.test('S8 reads and old iterators match a model, and the base holds a prefix', async (t) => {
  const random = new SeededRandom('overlay');
  const { clock, fire } = manualClock();
  const held: (() => void)[] = [];
  const hold = () => new Promise<void>((resolve) => held.push(resolve));
  const base = new MemoryEngine({ gate: hold });
  const engine = new OverlayEngine(base, { clock, faults: hold });
  const model = new Map<string, string>();
  const states = new Set(['[]']);
  const waiting: { iterator: EngineIterator; inRange: string[][] }[] = [];
  const anyKey = () => `k${random.below(30)}`;
  const wrong: unknown[] = [];
  const check = (round: number, found: unknown, expected: unknown) => {
    if (JSON.stringify(found) !== JSON.stringify(expected)) wrong.push({ round, found, expected });
  };

  for (let round = 0; round < 400; round++) {
    const batch = engine.batch();
    for (let i = random.below(5); i >= 0; i--) {
      const key = anyKey();
      const value = String(round);
      const padding = random.below(60) === 0 ? DEFAULT_TUNING.overlay.batchChanges : 0;
      for (let j = 0; j < padding; j++) batch.delete(utf8(key));
      const isDeletion = random.below(3) === 0;
      if (isDeletion) batch.delete(utf8(key));
      else batch.put(utf8(key), utf8(value));
      if (isDeletion) model.delete(key);
      else model.set(key, value);
    }
    const expected = [...model].sort(([a], [b]) => (a < b ? -1 : 1));
    states.add(JSON.stringify(expected));
    const written = batch.write({ sync: random.below(30) === 0 }).then(() => true);
    while ((await Promise.race([written, turn().then(turn)])) !== true) held.shift()?.();
    if (random.below(4) === 0) engine.syncSoon();
    if (random.below(4) === 0) fire();
    if (random.below(2) === 0) held.shift()?.();
    await turn();

    const [start, end] = [anyKey(), anyKey()].sort() as [string, string];
    const open = () => ({
      iterator: engine.iterate({ start: utf8(start), end: utf8(end) }),
      inRange: expected.filter(([key]) => key >= start && key < end),
    });
    waiting.push(open());
    const old = waiting.length > 4 ? waiting.splice(random.below(4), 1) : [];
    for (const { iterator, inRange } of [...old, open()]) {
      const found: string[][] = [];
      for (let chunk; (chunk = await iterator.next(1 + random.below(3))).length > 0;) {
        found.push(...chunk.map(({ key, value }) => [fromUtf8(key), fromUtf8(value)]));
      }
      check(round, found, inRange);
    }
    for (const key of [start, end]) {
      const value = engine.getSync(utf8(key));
      check(round, value && fromUtf8(value), model.get(key));
    }
    const stored = await pairs(base);
    check(round, states.has(JSON.stringify(stored)), true);
  }
  t.same(wrong.slice(0, 3), []);
});
