/** Explores real processes: one planted bug per disturbance, the correct operator, and bad ends. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { findProcess } from '../command/process-table';
import { explore, type Progress } from './explore';
import { formatJunit } from './report/junit';
import { formatReport } from './report/text';
import {
  CREATE,
  env,
  PLANTED_BUGS,
  RECREATE,
  siteOperator,
  writeScenario,
} from './test-support/scenarios';

// The runs mostly wait.
t.jobs = 4;

/** Confirming a finding takes ten runs. `search.long.test.ts` finds the other bugs. */
const QUICK_BUGS = ['kill'];
const bugs = PLANTED_BUGS.filter(({ bug }) => isLongRun || QUICK_BUGS.includes(bug));

for (const { bug, plan, steps, result } of bugs) {
  t.test(`${bug} finds its planted bug`, async (t) => {
    const scenario = writeScenario(t, steps);
    const report = await explore({ scenario, command: siteOperator(bug), env, plans: [plan] });
    const text = formatReport(report);
    const results = report.findings.map(({ symptoms }) => symptoms.map(({ message }) => message));
    t.equal(results.length, 1, text);
    t.match(results[0]?.join('\n'), result);
    t.match(text, `--plan ${plan} --hold -- `);
    t.match(formatJunit(report), /tests="2" failures="1"/);
  });
}

t.test('the correct operator passes the same plans', async (t) => {
  const plans = PLANTED_BUGS.map(({ plan }) => plan);
  const scenario = writeScenario(t, RECREATE);
  const report = await explore({ scenario, command: siteOperator(), env, plans, jobs: 2 });
  const statuses = report.plans.map(({ status }) => status);
  t.same(statuses, Array(plans.length).fill('passed'), formatReport(report));
  const object = 'Secret default/a-token-* of Site a';
  const notCompared = [{ kind: 'Secret', object, fields: ['data.token'], reason: 'varies' }];
  t.same(report.baseline, { runs: 3, varying: ['Secret.data.token'], unstable: [], notCompared });
  t.match(formatReport(report), `Not compared:\n  ${object}: data.token (differs between clean`);
});

t.test('an operator that does not start ends in a message', async (t) => {
  const scenario = writeScenario(t, CREATE, { timeout: '1s' });
  const run = (script: string) => explore({ scenario, command: ['sh', '-c', script], env });
  await t.rejects(explore({ scenario, command: ['keelson-absent'], env }), /command not found/);
  await t.rejects(run('echo no config >&2; exit 3'), /code 3 during the start\n +\| no config/);
  const pidFile = join(dirname(scenario), 'pid');
  await t.rejects(
    run(`trap '' TERM; echo $$ > '${pidFile}'; sleep 60`),
    /made no request within 1 s/,
  );
  t.equal(findProcess(Number(readFileSync(pidFile, 'utf8'))), undefined, 'it ignored SIGTERM');
});

t.test('a step that fails in a clean run names its line', async (t) => {
  const scenario = writeScenario(t, '\n  - run: echo broken; false');
  const message =
    /scenario.yaml:6\.\n +Step 1 .* exited with code 1\n +\| broken\n +The operator's last output:\n +\| starting/;
  const command = ['sh', '-c', 'echo starting; exec "$@" >/dev/null 2>&1', 'sh', ...siteOperator()];
  const seen: Progress[] = [];
  const hooks = {
    signal: new AbortController().signal,
    onProgress: (each: Progress) => void seen.push(each),
  };
  await t.rejects(explore({ scenario, command, env }, hooks), message);
  t.same(seen.slice(1), [
    { kind: 'step', run: 1, step: 'the start' },
    { kind: 'step', run: 1, step: 'step 1 (run echo broken; false)' },
  ]);
});

t.test("the default kubeconfig is the run's, and the rest of the home folder stays", async (t) => {
  const scenario = writeScenario(t, CREATE);
  const HOME = dirname(scenario);
  mkdirSync(join(HOME, '.kube'));
  writeFileSync(join(HOME, '.kube/config'), 'production');
  const script = 'cmp ~/.kube/config "$KUBECONFIG" && test -f ~/site.json && exit 7';
  const command = ['sh', '-c', script];
  await t.rejects(explore({ scenario, command, env: { ...env, HOME } }), /code 7 during/);
  t.equal(readFileSync(join(HOME, '.kube/config'), 'utf8'), 'production');
  t.match(readFileSync(join(HOME, 'site.json'), 'utf8'), 'Site', 'the clean-up follows no link');
});
