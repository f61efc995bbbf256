/** The fields and steps of a scenario, operators with awkward habits, and the command line. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { findProcess } from '../command/process-table';
import { ControlClient } from '../../admin/api/client';
import { findControlTarget } from '../../admin/api/target';
import { explore } from './explore';
import type { ExploreReport } from './report/report';
import { formatReport } from './report/text';
import { CREATE, env, PLANTED_BUGS, siteOperator, writeScenario } from './test-support/scenarios';

const KEELSON = builtPath('bin/keelson.ts');

/** Unlike a `delete` step, it does not wait for finalizers. */
const DELETE_WITHOUT_WAITING = `${process.execPath} -e '
  require("${builtPath('testing/explore/test-support/kube-client.ts')}")
    .call("DELETE", "/api/v1/namespaces/default/secrets/h")'`;

const planOf = (name: string) => PLANTED_BUGS.find(({ bug }) => bug === name)!.plan;

t.test('a retry that comes after the patience, and after the timeout, is no finding', async (t) => {
  const scenario = writeScenario(t, CREATE, { retryDelay: '5s', timeout: '3s' });
  const plans = [planOf('error')];
  const report = await explore({ scenario, command: siteOperator('slow'), env, plans });
  t.match(report, { findings: { length: 0 }, plans: [{ status: 'slow' }] });
  t.match(formatReport(report), /only after a pause:\n.* It paused for \d s\./);
});

t.test('a patience above the timeout still finds a bug', async (t) => {
  const scenario = writeScenario(t, CREATE, { patience: '4s', timeout: '3s' });
  const plans = [planOf('kill')];
  const { findings } = await explore({ scenario, command: siteOperator('kill'), env, plans });
  t.match(findings, [{ symptoms: [{ message: /Secret .* is missing/ }] }]);
});

t.test('a watch stays silent through many requests that are no loop', async (t) => {
  const { findings } = await explore({
    scenario: writeScenario(t, CREATE),
    command: siteOperator('stale'),
    env: { ...env, LOOKUPS: '100' },
    plans: [planOf('stale')],
  });
  t.match(findings, [{ symptoms: [{ message: /a-token-\* .* instead of once/ }] }]);
});

t.test('a value that changes only after the first clean runs is no finding', async (t) => {
  const scenario = writeScenario(t, '\n  - apply: site.json');
  const script = 'echo >> starts; DAY=$(($(wc -l < starts) > 3)) exec "$@"';
  const command = ['sh', '-c', script, 'sh', ...siteOperator('dated')];
  const report = await explore({
    scenario,
    command,
    env,
    cwd: dirname(scenario),
    plans: ['error'],
  });
  t.same(new Set(report.plans.map(({ status }) => status)), new Set(['passed']));
  t.match(report.baseline, { runs: 4, varying: ['ConfigMap.data.day', 'Secret.data.token'] });
});

t.test(
  "a finding of the server is a symptom, unless it is ignored or another client's",
  async (t) => {
    const held = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'h', finalizers: ['a.io/b'] },
    };
    const steps = `${CREATE}\n  - apply: ${JSON.stringify(held)}\n  - run: ${JSON.stringify(DELETE_WITHOUT_WAITING)}`;
    const options = { command: siteOperator('noisy'), env, plans: [planOf('error')] };
    const { findings } = await explore({ ...options, scenario: writeScenario(t, steps) });
    const message = /user operator.* wrote sites.example.com default\/a \d+ times/;
    t.match(findings, { length: 1, 0: { symptoms: [{ type: 'finding', message }] } });
    const scenario = writeScenario(t, CREATE, { ignore: ['Site'] });
    t.same((await explore({ ...options, scenario })).findings, []);
  },
);

t.test('ignore covers kinds, and fields that never rest', async (t) => {
  const plans = [planOf('kill')];
  for (const [bug, ignore] of [
    ['kill', 'Secret'],
    ['heartbeat', 'ConfigMap.data.count'],
  ] as const) {
    const scenario = writeScenario(t, CREATE, { ignore: [ignore] });
    const report = await explore({ scenario, command: siteOperator(bug), env, plans });
    t.match(report, { findings: { length: 0 }, plans: [{ status: 'passed' }] }, ignore);
  }
});

t.test('with a serviceAccount, the operator has only its permissions', async (t) => {
  const run = (writable: string[]) => {
    const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: 'sites' } };
    const rules = [
      { apiGroups: ['*'], resources: ['*'], verbs: ['get', 'list', 'watch'] },
      { apiGroups: ['*'], resources: ['leases', ...writable], verbs: ['*'] },
    ];
    const binding = {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'sites' },
      subjects: [{ kind: 'ServiceAccount', namespace: 'team', name: 'sites' }],
    };
    const manifests = [
      'crd.json',
      { ...rbac, kind: 'Role', rules },
      { ...rbac, kind: 'RoleBinding', ...binding },
    ];
    const fields = { manifests, serviceAccount: 'team/sites' };
    const scenario = writeScenario(t, '\n  - apply: site.json', fields);
    return explore({ scenario, command: siteOperator(), env, plans: [planOf('kill'), 'recreate'] });
  };
  t.match(await run(['configmaps', 'secrets', 'sites/status']), {
    findings: { length: 0 },
    plans: [{ status: 'passed' }],
    warnings: ['the scenario has no write or step for a recreate plan.'],
  });
  const message = /serviceaccount:team:sites permission to update the status of sites/;
  t.match((await run(['configmaps', 'secrets'])).findings, [
    { plans: { length: 0 }, symptoms: [{ message }] },
  ]);
  await t.rejects(
    run([]),
    /^.*permission to create configmaps[^]*changed no object(?![^]*patience)/,
  );
});

t.test(
  'a delete takes manifests that remove each other, or name a needless namespace',
  async (t) => {
    const space = JSON.stringify({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: 'n', namespace: 'n' },
    });
    const steps = `${CREATE}\n  - apply: ${space}\n  - delete: [${space}, site.json, site/a, crd.json]`;
    const scenario = writeScenario(t, steps);
    // The operator's watch would end with the CRD.
    const script = `"$@"; exec sleep 60`;
    const command = ['sh', '-c', script, 'sh', ...siteOperator()];
    t.match(await explore({ scenario, command, env, budgetMs: 1 }), { baseline: { runs: 3 } });
  },
);

t.test('a step that cannot complete says where it is, and why', async (t) => {
  const cases = {
    'wait: site/b': /within 3 s\n +\| site\/b does not exist/,
    '{ wait: stie/a, for: delete }': /unknown resource "stie"/,
    '{ delete: namespace/a, namespace: b }': /cluster-scoped/,
  };
  for (const [step, why] of Object.entries(cases)) {
    const scenario = writeScenario(t, `\n  - ${step}`, { timeout: '3s' });
    const message = new RegExp(`scenario.yaml:7\\.\\n.*${why.source}`);
    await t.rejects(explore({ scenario, command: siteOperator(), env }), message);
  }
});

t.test('an operator that never goes quiet is told what it keeps writing', async (t) => {
  const scenario = writeScenario(t, CREATE, { timeout: '3s' });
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
  t.match(run(words('deaf', '--budget', '100ms')), {
    status: 2,
    stdout,
    stderr: /Nothing was tested/,
  });
  const unknown = run(words(undefined, '--plan', 'crash', '--junit', junit));
  t.match(unknown, { status: 2, stderr: /Unknown plan "crash"/ });
  t.match(readFileSync(junit, 'utf8'), /errors="1".*<error message="Unknown plan/s);
  const unseparated = run([KEELSON, 'explore', scenario, 'true', '--verbose']);
  t.match(unseparated, { status: 2, stderr: /then --, then the command/ });
  t.match(run(words(undefined, '--jobs', '0')), { status: 2 });

  const held = spawn(process.execPath, words('kill', '--plan', plan, '--hold'));
  t.teardown(() => held.kill());
  let kubeconfig: string | undefined;
  for await (const chunk of held.stderr.iterator({ destroyOnReturn: false })) {
    kubeconfig = /--kubeconfig (\S+)/.exec(String(chunk))?.[1];
    if (kubeconfig !== undefined) break;
  }
  const client = new ControlClient(findControlTarget({ dataDir: '', kubeconfig: kubeconfig! }));
  const query = { resource: 'configmaps', name: 'a' };
  t.match(await client.call('GET', 'object', { query }), { object: { data: { content: 'one' } } });
  client.close();
  held.kill('SIGINT');
  t.same(await once(held, 'exit'), [1, null]);
  t.notOk(existsSync(kubeconfig!));

  const early = spawn(process.execPath, words('kill', '--plan', plan, '--hold'));
  t.teardown(() => early.kill());
  for await (const chunk of early.stderr.iterator({ destroyOnReturn: false })) {
    if (String(chunk).includes('Replaying')) break;
  }
  early.kill('SIGINT');
  t.same(await once(early, 'exit'), [130, null], 'interrupted before there is a state to hold');
});

t.test('Ctrl-C reports the plans so far, and leaves no process or file', async (t) => {
  const scenario = writeScenario(t, CREATE, { retryDelay: '10m' });
  const cwd = dirname(scenario);
  const script = 'sleep 600 & echo $$ $! >> pids; exec "$@"';
  const command = ['sh', '-c', script, 'sh', ...siteOperator('kill')];
  const words = [KEELSON, 'explore', scenario, '-j', '2', '-o', 'json', '--', ...command];
  const search = spawn(process.execPath, words, { cwd, env: { ...env, TMPDIR: cwd } });
  t.teardown(() => search.kill());
  const ended = Promise.all([text(search.stdout), once(search, 'exit')]);
  let progress = '';
  for await (const chunk of search.stderr.iterator({ destroyOnReturn: false })) {
    progress += String(chunk);
    if (progress.includes(`Replaying ${planOf('kill')}`) && progress.includes(' passed ')) break;
  }
  search.kill('SIGINT');
  const [stdout, exit] = await ended;
  t.same(exit, [130, null]);
  const { plans, warnings } = JSON.parse(stdout) as ExploreReport;
  t.same(new Set(plans.map(({ status }) => status)), new Set(['unconfirmed', 'passed', 'skipped']));
  t.match(warnings, [/^interrupted with \d+ of the plans left/]);
  const pids = readFileSync(join(cwd, 'pids'), 'utf8').trim().split(/\s+/).map(Number);
  t.same(pids.filter(findProcess), []);
  t.notMatch(readdirSync(cwd).join(), 'keelson-explore');
});
