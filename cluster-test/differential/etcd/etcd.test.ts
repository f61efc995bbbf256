/**
 * The store responds as etcd does, except for the known differences. This short run has a fixed
 * seed, so that a failure is due to the current change; `npm run diff:etcd` tries other seeds.
 */
import t from 'tap';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { whyUnusable } from './etcd-oracle';
import { compareFollowers } from './follower-calls';
import { runSteps } from './run';
import { compareTransactions } from './txn-comparison';

t.setTimeout(600_000);

for (const face of ['wire', 'grpc'] as const) {
  const title = `random operations over ${face} get the same answers from etcd`;
  t.test(title, { skip: whyUnusable('etcd') ?? false }, async (t) => {
    const operations = isLongRun ? 10_000 : 600;
    const report = await runSteps({ etcd: 'etcd', seed: 'test', face, operations });
    t.same(report.complaints, []);
    t.same(report.failing, []);
    for (const outcome of [
      'txn answered',
      'range answered',
      'watch delivered',
      'compact answered',
    ]) {
      t.ok((report.outcomes.get(outcome) ?? 0) > 0, outcome);
    }
  });
}

t.test(
  'generated transactions get the same responses from etcd, inner headers included',
  { skip: whyUnusable('etcd') ?? false },
  async (t) => {
    const operations = isLongRun ? 5_000 : 400;
    const report = await compareTransactions({
      etcd: 'etcd',
      seed: 'test',
      face: 'grpc',
      operations,
    });
    t.equal(report.difference, undefined);
    const outcomes = [...report.outcomes.keys()].join();
    for (const outcome of [/wrote/, /read/, /duplicate/, /too many/, /future/, /lease not found/]) {
      t.match(outcomes, outcome);
    }
  },
);

t.test(
  'a follower responds to every method as a follower of etcd does',
  { skip: whyUnusable('etcd') ?? (!isLongRun && LONG_RUN_ONLY) },
  async (t) => t.same(await compareFollowers('etcd'), []),
);
