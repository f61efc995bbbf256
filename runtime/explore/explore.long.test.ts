/** The full search, and the command line. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { ControlClient } from '../control/client';
import { findControlTarget } from '../control/target';
import { explore } from './explore';
import { DISTURBANCES } from './model/plans';
import { formatReport } from './report/text';
import {
  CREATE,
  LIFE_CYCLE,
  PLANTED_BUGS,
  siteOperator,
  writeScenario,
} from './test-support/scenarios';

const env = { PATH: process.env['PATH'] };
const KEELSON = builtPath('bin/keelson.ts');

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

t.test('the full search finds each planted bug', async (t) => {
  for (const { bug, plan, steps } of PLANTED_BUGS) {
    await t.test(bug, async (t) => {
      const scenario = writeScenario(t, steps);
      const report = await explore({ scenario, command: siteOperator(bug), env, jobs: 3 });
      t.ok(
        report.findings.some(({ plans }) => plans.includes(plan)),
        formatReport(report),
      );
    });
  }
});

t.test('an operator that never goes quiet is told what it keeps writing', async (t) => {
  const scenario = writeScenario(t, CREATE, 'timeout: 3s');
  const message = /never goes quiet .* last Site a \(Site.status.syncs\)/;
  await t.rejects(explore({ scenario, command: siteOperator('loop'), env }), message);
});

t.test('the command line', async (t) => {
  const scenario = writeScenario(t, CREATE);
  const junit = join(dirname(scenario), 'junit.xml');
  const { plan } = PLANTED_BUGS[0]!;
  const words = (bug: string | undefined, ...flags: string[]) => [
    KEELSON,
    'explore',
    scenario,
    ...flags,
    '--',
    ...siteOperator(bug),
  ];
  const run = (args: string[]) => spawnSync(process.execPath, args, { encoding: 'utf8' });

  const found = run(words('kill', '--plan', plan, '-o', 'json', '--junit', junit));
  t.match(found, { status: 1, stderr: /1\/1 failed/ });
  t.match(JSON.parse(found.stdout), { findings: [{ plans: [plan] }] });
  t.match(readFileSync(junit, 'utf8'), /<failure message="Secret /);
  const stdout = /within 0.6 s of SIGTERM.*\n.*time budget ran out/;
  t.match(run(words('deaf', '--budget', '100ms')), { status: 0, stdout });
  t.match(run(words(undefined, '--plan', 'crash')), { status: 2, stderr: /Unknown plan "crash"/ });
  t.match(run(words(undefined, '--jobs', '0')), { status: 2 });

  const held = spawn(process.execPath, words('kill', '--plan', plan, '--hold'));
  t.teardown(() => held.kill());
  let kubeconfig: string | undefined;
  for await (const text of held.stderr.iterator({ destroyOnReturn: false })) {
    kubeconfig = /--kubeconfig (\S+)/.exec(String(text))?.[1];
    if (kubeconfig !== undefined) break;
  }
  const client = new ControlClient(findControlTarget({ dataDir: '', kubeconfig: kubeconfig! }));
  const query = { resource: 'configmaps', name: 'a' };
  t.match(await client.call('GET', 'object', { query }), { object: { data: { content: 'one' } } });
  client.close();
  held.kill('SIGINT');
  t.same(await once(held, 'exit'), [1, null]);
  t.notOk(existsSync(kubeconfig!));
});
