/**
 * Goal: members of the last release and of this version agree on every entry, and take over each
 * other's unfinished sweeps (S2, S9).
 * Method: two states get the same random commands. One stays with the release and never sweeps. The
 * other has tiny limits, and is reopened by either version between slices.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { SeededRandom } from '../../base/ports/random';
import { MemoryEngine } from '../../store/engine';
import * as current from '../../store/state';
import { Commands, expectSame, exported } from '../../store/state/sweep/test-support';
import { at, Bench, CLUSTER } from '../../store/state/test-support';
import { tuningWith } from '../../store/tuning';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from './release';

const SEEDS = isLongRun ? 100 : 15;

t.setTimeout(600_000);

async function open({ StateStore }: typeof current, engine: MemoryEngine, keysMax: number) {
  const batches: current.BatchResult[] = [];
  const store = await StateStore.open({
    engine,
    clusterId: CLUSTER,
    tuning: tuningWith({ batchLimits: { keysMax, bytesMax: 1e6 } }),
    onApplied: (batch) => void batches.push(batch),
  });
  return new Bench(engine, store, batches);
}

async function runSeed(seed: number, released: typeof current): Promise<void> {
  const hashesOf = async ({ store }: Bench) => {
    await store.sweeper.finish();
    return [store.stateHash(), await store.events.historyHash(at(0))];
  };
  const random = new SeededRandom(`verdicts ${seed}`);
  const commands = new Commands(random);
  const keysMax = random.pick([1, 4, 1e6]);
  const old = await open(released, new MemoryEngine(), 1e6);
  let mixed = await open(current, new MemoryEngine(), keysMax);
  for (const each of [old, mixed]) await each.apply(...commands.setUp());
  const next = () => (seed % 2 === 0 ? commands.next(old.store.auth().revision) : commands.body());
  for (let step = 0; step < 60; step++) {
    const bodies = Array.from({ length: 1 + random.below(5) }, next);
    const wanted = await old.apply(...bodies);
    expectSame('results', (await mixed.apply(...bodies)).results, wanted.results);
    commands.revision = wanted.revision;
    for (let slices = random.below(4); slices > 0; slices--) await mixed.store.compactSlice(3);
    if (random.below(6) > 0) continue;
    const version = random.pick([current, current, released]);
    mixed = await open(version, mixed.engine.fork(), keysMax);
    if (version !== current) continue;
    expectSame('export', await hashesOf(await exported(mixed.store)), await hashesOf(old));
  }
  expectSame('hashes', await hashesOf(mixed), await hashesOf(old));
}

const skip = whyUnavailable(LAST_RELEASE);

t.test(`${LAST_RELEASE} gives the same results and hashes`, { skip }, async (t) => {
  const path = join(releaseFolder(LAST_RELEASE), 'dist/store/state');
  const released = createRequire(__filename)(path) as typeof current;
  for (let seed = 0; seed < SEEDS; seed++)
    await t.resolves(runSeed(seed, released), `seed ${seed}`);
});
