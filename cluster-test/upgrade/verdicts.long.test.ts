/**
 * Goal: members of the last release and of this version agree on every entry, and each takes over
 * whatever state the other leaves or sends (S2, S60).
 * Method: states of both get the same random commands, under tiny limits. Now and then one's engine
 * or snapshot replaces the other's state.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import * as engines from '../../store/engine';
import * as applying from '../../store/state/apply/test-support';
import * as support from '../../store/state/test-support';
import * as tunings from '../../store/tuning';
import { describeState, expectSame, fill, recordsOf } from './conversion/states';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from './release';

const SEEDS = isLongRun ? 100 : 15;

t.setTimeout(600_000);

/** One release's store, with the support of its own tests. */
type Code = typeof engines & typeof applying & typeof support & typeof tunings;

const CURRENT: Code = { ...engines, ...applying, ...support, ...tunings };

function releasedCode(): Code {
  const load = createRequire(join(releaseFolder(LAST_RELEASE), 'dist/store/index.js'));
  const paths = ['./engine', './state/apply/test-support', './state/test-support', './tuning'];
  return Object.assign({}, ...paths.map((path): unknown => load(path))) as Code;
}

/** Opens a state on a copy of the records of `from`, or an empty one. */
async function open(code: Code, random: SeededRandom, from?: support.Bench) {
  const engine = new code.MemoryEngine();
  if (from !== undefined) await fill(engine, await recordsOf(from.engine));
  const batchLimits = { keysMax: random.pick([1, 4, 1e6]), bytesMax: 1e6 };
  return code.Bench.open(engine, { tuning: code.tuningWith({ batchLimits }) });
}

/** The state that `code` makes of what the other member has stored or sends. */
function takeOver(code: Code, random: SeededRandom, from: support.Bench): Promise<support.Bench> {
  return random.below(2) === 0 ? open(code, random, from) : code.exported(from.store);
}

async function runSeed(seed: number, released: Code): Promise<void> {
  const random = new SeededRandom(`verdicts ${seed}`);
  const commands = new released.Commands(random);
  let old = await open(released, random);
  let current = await open(CURRENT, random);
  for (const each of [old, current]) await each.apply(...commands.setUp());
  const next = () => (seed % 2 === 0 ? commands.next(old.store.auth().revision) : commands.body());
  for (let step = 0; step < 60; step++) {
    const bodies = Array.from({ length: 1 + random.below(5) }, next);
    const wanted = await old.apply(...bodies);
    expectSame('results', (await current.apply(...bodies)).results, wanted.results);
    commands.revision = wanted.revision;
    for (const { store } of [old, current]) {
      for (let slices = random.below(4); slices > 0; slices--) await store.compactSlice(3);
    }
    if (random.below(4) > 0) continue;
    await expectSameContent(current, old);
    if (random.below(2) === 0) current = await takeOver(CURRENT, random, old);
    else old = await takeOver(released, random, current);
    await expectSameContent(current, old);
  }
}

async function expectSameContent(found: support.Bench, wanted: support.Bench): Promise<void> {
  const contentOf = async ({ store }: support.Bench) => ({
    ...(await describeState(store)),
    // The rest of that record describes the member's own journal.
    applied: store.applied().index,
  });
  expectSame('state', await contentOf(found), await contentOf(wanted));
}

const skip = whyUnavailable(LAST_RELEASE);

t.test(`${LAST_RELEASE} gives the same results and hashes`, { skip }, async (t) => {
  const released = releasedCode();
  for (let seed = 0; seed < SEEDS; seed++)
    await t.resolves(runSeed(seed, released), `seed ${seed}`);
});
