/** `startRaftNode` over a range of seeds; `KEELSON_SEEDS=from..to` chooses another one. */
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { runCatchUpSeed } from './catch-up-seed';
import { runEmbeddedSeed } from './run-embedded-seed';

const chosen = process.env['KEELSON_SEEDS']?.split('..').map(Number);
const [from = 0, to = 0] = chosen ?? [0, isLongRun ? 300 : 10];

t.setTimeout(1_800_000);

t.test('no caller sees a state that the majority does not have (R96)', async (t) => {
  const totals = { served: 0, diverged: 0, ties: 0 };
  for (let seed = from; seed < to; seed++) {
    const report = await runEmbeddedSeed(`embedded ${seed}`);
    t.strictSame(report.violations.slice(0, 5), [], `seed ${seed}`);
    totals.served += report.served;
    totals.diverged += report.diverged;
    totals.ties += Number(report.isTied);
  }
  t.comment(JSON.stringify(totals));
  if (chosen === undefined) t.ok(totals.served > 1_000 && totals.diverged > 2 && totals.ties > 0);
});

t.test('every member catches up under writes, with at most one snapshot (R113)', async (t) => {
  let snapshots = 0;
  // These seeds are costlier.
  for (let seed = from; seed < (from + to) / 2; seed++) {
    const report = await runCatchUpSeed(`catch-up ${seed}`);
    t.equal(report.kind, 'caughtUp', `seed ${seed}`, report);
    snapshots += report.snapshots;
  }
  if (chosen === undefined) t.ok(snapshots > 0);
});

t.test('a seed is deterministic', async (t) => {
  t.strictSame(await runEmbeddedSeed('twice'), await runEmbeddedSeed('twice'));
});
