/** The full search on the correct operator, and in a long run on each planted bug. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { explore } from './explore';
import { DISTURBANCES } from './model/plans';
import { formatReport } from './report/text';
import {
  env,
  LIFE_CYCLE,
  PLANTED_BUGS,
  siteOperator,
  writeScenario,
} from './test-support/scenarios';

t.test('the full search raises no alarm on the correct operator', async (t) => {
  const scenario = writeScenario(t, LIFE_CYCLE);
  const report = await explore({ scenario, command: siteOperator(), env, jobs: 3 });
  t.comment(formatReport(report));
  t.same(
    report.plans.filter(({ status }) => status !== 'passed'),
    [],
  );
  t.same(new Set(report.plans.map((plan) => plan.disturbance.kind)), new Set(DISTURBANCES));
});

t.test('the search finds each planted bug', async (t) => {
  for (const { bug, plan, steps } of PLANTED_BUGS) {
    await t.test(bug, async (t) => {
      const scenario = writeScenario(t, steps);
      const options = { scenario, command: siteOperator(bug), env, jobs: 3 };
      const report = await explore(isLongRun ? options : { ...options, plans: [plan] });
      t.ok(
        report.findings.some(({ plans }) => plans.includes(plan)),
        formatReport(report),
      );
    });
  }
});
