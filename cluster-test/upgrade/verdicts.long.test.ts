/**
 * Goal: members of the last release and of this version agree on every entry, and whatever state
 * that release leaves or sends is converted whole (S2, S60).
 * Method: states of both get the same random commands. The release has tiny limits, so its sweeps
 * and compactions are unfinished. Now and then its engine or its snapshot replaces the other state.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import type { CommandBody } from '../../store/command';
import * as engines from '../../store/engine';
import { importRecords } from '../../store/legacy';
import type { StateStore } from '../../store/state';
import * as support from '../../store/state/test-support';
import type * as tunings from '../../store/tuning';
import { convert, describeState, enginesWith, expectSame, recordsOf } from './conversion/states';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from './release';

const { Bench, CLUSTER, at } = support;
const SEEDS = isLongRun ? 100 : 15;

t.setTimeout(600_000);

/** The random commands of the release's own tests. */
interface Commands {
  revision: number;
  setUp(): CommandBody[];
  next(authRevision: number): CommandBody;
  body(): CommandBody;
  past(): number;
}

function load(path: string): unknown {
  return createRequire(join(releaseFolder(LAST_RELEASE), 'dist/store/index.js'))(path);
}

/** Opens a state of the last release, on a fork of an engine or on a new one. */
function openReleased(
  options: { readonly keysMax: number; readonly retainsHistory: boolean },
  engine: engines.MemoryEngine | engines.MemoryEngineOptions,
): Promise<support.Bench> {
  const { MemoryEngine } = load('./engine') as typeof engines;
  const { tuningWith } = load('./tuning') as typeof tunings;
  const { keysMax, retainsHistory } = options;
  const tuning = tuningWith({ batchLimits: { keysMax, bytesMax: 1e6 } });
  const released = load('./state/test-support') as typeof support;
  const own = 'fork' in engine ? engine.fork() : new MemoryEngine(engine);
  return released.Bench.open(own, { tuning, retainsHistory });
}

async function received(store: StateStore): Promise<engines.MemoryEngine> {
  const source = store.export();
  const engine = new engines.MemoryEngine();
  const sink = importRecords({ engine, clusterId: CLUSTER, ...(await source.meta()) });
  for (let piece; (piece = await source.next(700));) await sink.write(piece);
  source.close();
  await sink.finish();
  return engine;
}

/** The release reports its state hash without the keys of a sweep only once that has ended. */
async function finished(
  engine: engines.MemoryEngine,
  retainsHistory: boolean,
): Promise<StateStore> {
  const { store } = await openReleased({ keysMax: 1e6, retainsHistory }, engine);
  await (store as unknown as { sweeper: { finish(): Promise<void> } }).sweeper.finish();
  return store;
}

async function converted(engine: engines.MemoryEngine, retainsHistory: boolean) {
  const set = await enginesWith(await recordsOf(engine));
  await convert(set);
  const bench = await Bench.open(set.current, { retainsHistory });
  const wanted = await describeState(await finished(engine, retainsHistory));
  expectSame('state', await describeState(bench.store), wanted);
  return bench;
}

async function runSeed(seed: number): Promise<void> {
  const hashesOf = async (store: StateStore) => [
    store.stateHash(),
    await store.events.historyHash(at(0)),
  ];
  const random = new SeededRandom(`verdicts ${seed}`);
  const released = load('./state/sweep/test-support') as {
    Commands: new (random: SeededRandom) => Commands;
  };
  const commands = new released.Commands(random);
  const retainsHistory = seed % 3 !== 0;
  // The keys of a scattered lease are swept within an apply, so only a kill leaves that undone.
  const killed: engines.MemoryEngine[] = [];
  let writes = 0;
  const onWrite = (): void => {
    if (++writes % 97 === 0) killed.push(old.engine.fork());
  };
  const keysMax = random.pick([1, 4, 1e6]);
  const old: support.Bench = await openReleased({ keysMax, retainsHistory }, { onWrite });
  let current = await Bench.open();
  for (const each of [old, current]) await each.apply(...commands.setUp());
  const next = () => (seed % 2 === 0 ? commands.next(old.store.auth().revision) : commands.body());
  for (let step = 0; step < 60; step++) {
    const bodies = Array.from({ length: 1 + random.below(5) }, next);
    const wanted = await old.apply(...bodies);
    expectSame('results', (await current.apply(...bodies)).results, wanted.results);
    commands.revision = wanted.revision;
    if (random.below(4) === 0) await old.store.retainer.release(commands.past());
    for (let slices = random.below(4); slices > 0; slices--) await old.store.compactSlice(3);
    if (random.below(4) > 0) continue;
    const reference = await finished(old.engine, retainsHistory);
    expectSame('hashes', await hashesOf(current.store), await hashesOf(reference));
    if (random.below(3) === 0) {
      current = await Bench.open(await received(old.store));
      expectSame('received hashes', await hashesOf(current.store), await hashesOf(reference));
      continue;
    }
    current = await converted(old.engine, retainsHistory);
  }
  for (const engine of killed) await converted(engine, retainsHistory);
}

const skip = whyUnavailable(LAST_RELEASE);

t.test(`${LAST_RELEASE} gives the same results and hashes`, { skip }, async (t) => {
  for (let seed = 0; seed < SEEDS; seed++) await t.resolves(runSeed(seed), `seed ${seed}`);
});
