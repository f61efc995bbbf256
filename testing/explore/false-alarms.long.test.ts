/** One correct operator for each cause of a false alarm that a real operator has shown. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { buildSync } from 'esbuild';
import t, { type Test } from 'tap';
import { builtPath } from '../../base/node/package-info';
import { freePort } from '../worker/webhook-serving';
import { programsLayer, savedEntries, tarOf } from '../images/archive/test-support';
import { testAt } from '../images/test-support';
import { explore, type ExploreOptions } from './explore';
import type { ExploreReport } from './report/report';
import { formatReport } from './report/text';
import { env, writeScenario } from './test-support/scenarios';
import {
  IMAGE,
  OPERATOR_MANIFESTS,
  untidyOperator,
  WEBHOOK,
} from './test-support/untidy-manifests';

// The runs mostly wait.
t.jobs = 3;

const APPLY = '\n  - apply: site.json';

function search(habit: string, scenario: string, options: Partial<ExploreOptions> = {}) {
  const command = untidyOperator(habit);
  return explore({ scenario, command, env, cwd: dirname(scenario), plans: ['error'], ...options });
}

/** A step that fails unless the promise in this JavaScript resolves with a true value. */
function check(promise: string): string {
  const script = `${process.execPath} -e '${promise}.then((ok) => process.exit(ok ? 0 : 1))'`;
  return `\n  - run: ${JSON.stringify(script)}`;
}

function allPassed(t: Test, report: ExploreReport, count: number): void {
  const statuses = report.plans.map(({ status }) => status);
  t.same(statuses, Array(count).fill('passed'), formatReport(report));
}

t.test('a write that is batched for longer than quiet belongs to the baseline', async (t) => {
  const report = await search('batch', writeScenario(t, APPLY, { patience: '1s' }));
  allPassed(t, report, 3);
  t.same(report.races, []);
});

t.test("so does what keelson's own timer changes after the patience", async (t) => {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'a' }] } };
  const spec = { minReadySeconds: 8, selector: { matchLabels: labels }, template };
  const web = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec };
  const isAvailable = check(`require("${builtPath('testing/explore/test-support/kube-client.ts')}")
    .get("/apis/apps/v1/namespaces/default/deployments/web")
    .then(({ status }) => status.availableReplicas)`);
  const steps = `\n  - apply: [site.json, ${JSON.stringify(web)}]${isAvailable}`;
  const scenario = writeScenario(t, steps, { workloads: true, patience: '3s' });
  const report = await search('', scenario, { plans: ['down'] });
  allPassed(t, report, 1);
  t.same([report.races, report.baseline.varying], [[], []]);
});

t.test('each start waits for ready, although the operator looks quiet', async (t) => {
  const isReady = check(
    'fetch("http://127.0.0.1:" + process.env.KEELSON_PORT).then(({ ok }) => ok)',
  );
  const fields = { ready: 'http://127.0.0.1:$KEELSON_PORT/readyz', patience: '300ms' };
  const scenario = writeScenario(t, isReady + APPLY, fields);
  allPassed(t, await search('bootstrap', scenario, { plans: ['kill'] }), 2);
});

t.test('an operator that is never ready is told why', async (t) => {
  const scenario = writeScenario(t, APPLY, { ready: 'echo no leader; false', timeout: '2s' });
  await t.rejects(search('', scenario), /not become ready in the start: .* code 1: no leader/);
});

t.test("a step that a stopped operator's webhook rejects is tried again", async (t) => {
  const fields = { manifests: ['crd.json', WEBHOOK], webhooks: true };
  const options = { plans: ['down', 'kill'], jobs: 2 };
  const report = await search('bootstrap', writeScenario(t, APPLY, fields), options);
  allPassed(t, report, 3);
});

t.test('so is a delete, although its first object is gone by then', async (t) => {
  const secret = JSON.stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' } });
  const steps = `\n  - apply: [${secret}, site.json]\n  - delete: [secret/a, site/a]`;
  const scenario = writeScenario(t, steps, { manifests: ['crd.json', WEBHOOK], webhooks: true });
  allPassed(t, await search('', scenario, { plans: ['down'], steps: [2] }), 1);
});

t.test('webhooks that lead nowhere name the fields that connect them', async (t) => {
  const scenario = writeScenario(t, APPLY, { manifests: ['crd.json', WEBHOOK] });
  await t.rejects(search('', scenario), /add "images" or "webhooks" to the scenario/);
});

t.test('what clean runs show too is a race, and no finding', async (t) => {
  const report = await search('race', writeScenario(t, APPLY), { jobs: 1 });
  allPassed(t, report, 2);
  t.match(
    formatReport(report),
    /^Races.*\n {2}After step 1 .* has data.winner: "b" instead of "a"/,
  );
});

t.test('so is what a late response alone leads to', async (t) => {
  const report = await search('witness', writeScenario(t, APPLY), { plans: ['kill'] });
  t.same(report.findings, [], formatReport(report));
  // A busy machine can make the other plan's run late once, which leaves that plan unconfirmed.
  t.match(report.plans[0], { trigger: /ConfigMap/, status: 'passed' });
});

t.test('what a timer changes during the long wait of a replay is no finding', async (t) => {
  const report = await search('timer', writeScenario(t, APPLY, { retryDelay: '3s' }));
  t.same(report.findings, [], formatReport(report));
});

t.test('an operator with a fixed port runs alone, even if one run starts late', async (t) => {
  const PORT = String(await freePort('127.0.0.1'));
  const options = { command: untidyOperator('port', 'laggard'), env: { ...env, PORT } };
  const report = await search('', writeScenario(t, APPLY), options);
  allPassed(t, report, 2);
  t.match(report.warnings, [/runs did not overlap/]);
});

t.test('a search whose plans are mostly unstable stops, and says what helps', async (t) => {
  const steps = `\n  - run: echo >> runs; test $(wc -l < runs) -le 3${APPLY}`;
  const report = await search('', writeScenario(t, steps), { plans: [], jobs: 1 });
  t.match(report.stopped, /^\d plans were unstable. Most often: Step 1 .* set "ready"/);
  t.match(report.plans.at(-1), { status: 'skipped' });
});

t.test('so does one whose plans have all started by then', async (t) => {
  const steps = `\n  - run: echo >> runs; test $(wc -l < runs) -le 3${APPLY}`;
  const plans = ['kill', 'timeout', 'error'];
  const report = await search('', writeScenario(t, steps), { plans, jobs: 1 });
  t.match(report.stopped, /^6 plans were unstable/);
});

function podScenario(t: Test, ...habits: string[]): string {
  const command = untidyOperator('bootstrap', 'eager', 'install', ...habits);
  const manifests = ['crd.json', ...OPERATOR_MANIFESTS];
  return writeScenario(t, APPLY, { manifests, images: { [IMAGE]: command } });
}

t.test('Pods are ready when their webhook port listens, whatever the probe says', async (t) => {
  const report = await explore({ scenario: podScenario(t), env, plans: ['down', 'kill'] });
  allPassed(t, report, 4);
  t.match(report.plans.at(-1)?.trigger, /^At the start, .* ConfigMap default\/install/);
  t.same(report.races, []);
});

t.test('a kill restarts all replicas, and finds a bug of theirs', async (t) => {
  const scenario = podScenario(t, 'forgetful');
  const report = await explore({ scenario, env, plans: ['kill'], steps: [1] });
  const symptoms = [{ message: /^Site default\/a .*status/ }];
  const finding = { symptoms, replay: /--plan kill-\w+ --hold$/ };
  t.match(report.findings, { length: 1, 0: finding }, formatReport(report));
});

testAt(
  t,
  'isolated',
  'a kill restarts a loaded operator, and spares other loaded images',
  async (t) => {
    const containers = [
      { name: 'db', image: 'db', command: ['sleep', '999'] },
      { name: 'b', image: 'forgotten' },
    ];
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: { containers } };
    const steps = `\n  - { wait: pod/db, for: condition=Ready }${APPLY}`;
    const manifests = ['crd.json', ...OPERATOR_MANIFESTS, pod];
    const scenario = writeScenario(t, steps, { manifests, imageArchives: ['op.tar', 'db=db.tar'] });
    const write = (name: string, content: string | Buffer) =>
      writeFileSync(join(t.testdirName, name), content);
    const entryPoints = untidyOperator().slice(1);
    const [script] = buildSync({
      entryPoints,
      bundle: true,
      platform: 'node',
      write: false,
    }).outputFiles;
    // Some builds of Node.js find their libraries through `bin/../lib`.
    const files = Object.entries(programsLayer(['node'])).map(
      ([path, file]) => [path.replace(/.*\/\.\.\//, ''), file] as const,
    );
    const layers = [{ ...Object.fromEntries(files), 'op.js': script?.text ?? '' }];
    const config = { Entrypoint: ['node', '/op.js', 'forgetful'] };
    write('op.tar', tarOf(savedEntries({ name: IMAGE, layers, config })));
    write('db.tar', tarOf(savedEntries({ layers: [programsLayer(['sleep'])] })));
    const options = { env: { ...env, XDG_CACHE_HOME: t.testdirName }, plans: ['kill'], steps: [2] };
    const report = await explore({ scenario, ...options });
    const ofSite = { message: /^Site default\/a .*status/ };
    const symptoms = { length: 2, 0: ofSite, 1: ofSite };
    t.match(report.findings, { length: 1, 0: { symptoms } }, formatReport(report));
    t.match(report.warnings.join(), /Simulated images include forgotten/);
  },
);

t.test('there must be exactly one operator', async (t) => {
  const scenario = writeScenario(t, APPLY, { images: { other: untidyOperator() } });
  await t.rejects(explore({ scenario, env }), /No workload .* has one of the images other/);
  await t.rejects(search('', scenario), /Leave out a command/);
  await t.rejects(explore({ scenario: writeScenario(t, APPLY), env }), /There is no operator/);
});
