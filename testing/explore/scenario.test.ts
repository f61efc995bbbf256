/** Scenarios as people type them, and the formats that CI reads. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { parseDurationMs } from '../../base/encoding/go-duration';
import type { Recording } from './model/recording';
import { timeoutOfStep, type Scenario } from './model/scenario';
import { readScenario } from './read-scenario';
import { unknownKindProblems } from './read/ignore';
import { exitCodeFor } from './report/exit-code';
import { formatJunit, formatJunitError } from './report/junit';
import type { ExploreReport, PlanStatus } from './report/report';

const STATUS = {
  type: 'object',
  properties: {
    lastSync: { type: 'string' },
    extra: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  },
};
const CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'sites.example.com' },
  spec: {
    group: 'example.com',
    names: { kind: 'Site', plural: 'sites' },
    versions: [{ schema: { openAPIV3Schema: { type: 'object', properties: { status: STATUS } } } }],
  },
};
const MAP = '{ apiVersion: v1, kind: ConfigMap, metadata: { name: a } }';
const folder = t.testdir({
  'crd.json': JSON.stringify(CRD),
  config: { samples: { 'a.yaml': MAP } },
  deployment: { web: { 'a.yaml': MAP } },
});
const FILE = join(folder, 's.yaml');

function read(text: string): Scenario {
  writeFileSync(FILE, `manifests: crd.json\n${text}`);
  return readScenario(FILE);
}

t.test('a duration is as in Go, with days and spaces', (t) => {
  const valid = { '1m30s': 90_000, '1.5h': 5_400_000, '5 s': 5000, '1m 30s': 90_000, '0': 0 };
  const days = { '7d': 604_800_000, '1h1d': 90_000_000, '0.5d': 43_200_000, '1d1ms': 86_400_001 };
  for (const [text, ms] of Object.entries({ ...valid, ...days })) {
    t.equal(parseDurationMs(text), ms, text);
  }
  for (const text of ['', '5', '-5s', '1d-5s', '1 2s', '1day', '1ds', 'd', '1,5s', '1d5']) {
    t.equal(parseDurationMs(text), undefined, text);
  }
  t.end();
});

t.test('a Kubernetes version is read as it was typed', (t) => {
  const versionOf = (text: string): string =>
    read(`steps: [{ run: a }]\nkubernetesVersion: ${text}`).features.kubernetesVersion;
  for (const text of ['1.33', '"1.33"', 'v1.33', '1.33.4', '1.33.x', '1.33 # old']) {
    t.equal(versionOf(text), '1.33', text);
  }
  t.equal(readScenario(FILE, {}, { kubernetesVersion: '1.32' }).features.kubernetesVersion, '1.32');
  t.equal(versionOf(''), '1.38');
  t.throws(() => versionOf('1.30'), /s.yaml:3: .* version "1.30"; the known ones are 1.32, /);
  t.throws(() => versionOf('1.330'), /unknown Kubernetes version "1.330"/);
  t.throws(() => versionOf('1.33\nfeatureGates:\n  Warp: true'), /s.yaml:5: featureGates.Warp: /);
  t.throws(() => versionOf('1.33\nfeatureGates: A=true'), /s.yaml:4: featureGates: .*be a map/);
  t.end();
});

t.test('a step has a name and a timeout of its own', (t) => {
  const scenario = read('timeout: 1m30s\nsteps: [{ name: Go, timeout: 1h, run: a }, { run: b }]');
  t.same(
    scenario.steps.map(({ title }) => title),
    ['Go', 'run b'],
  );
  t.same(
    [0, 1, 2].map((step) => timeoutOfStep(scenario, step)),
    [90_000, 3_600_000, 90_000],
  );
  t.end();
});

t.test('a delete takes a folder, unless it names a resource', (t) => {
  const paths = ['config/samples', './deployment/web', 'deployment/web', 'widget/a'];
  const [step] = read(`steps: [{ delete: [${paths.join(', ')}] }]`).steps;
  const targets = step?.kind === 'delete' ? step.targets : [];
  t.same(
    targets.map((each) => ('object' in each ? each.object.kind : each.resource)),
    ['ConfigMap', 'ConfigMap', 'deployment', 'widget'],
  );
  t.end();
});

t.test('ignore takes the names that kubectl and the findings use', (t) => {
  const entries = {
    ConfigMaps: 'ConfigMap',
    'deployments.apps': 'Deployment',
    'sites.status.lastSync': 'Site.status.lastSync',
    'Site.status.extra.any[0].thing': 'Site.status.extra.any[0].thing',
    'Site.metadata.annotations["a.io/b"]': 'Site.metadata.annotations.a.io/b',
    'Pod.status.conditions[type=Ready].reason': 'Pod.status.conditions[Ready].reason',
    'Pod.status.containerStatuses[*].ready': 'Pod.status.containerStatuses[*].ready',
  };
  const scenario = read(`ignore: ${JSON.stringify(Object.keys(entries))}\nsteps: [{ run: a }]`);
  t.same([[...scenario.ignore], scenario.unknownKinds], [Object.values(entries), []]);
  t.end();
});

t.test('an ignored kind is unknown unless a clean run installs it', (t) => {
  const scenario = read('steps: [{ run: a }]\nignore:\n  - Widget.status\n  - Gadget');
  const current = { ...CRD, spec: { ...CRD.spec, names: { kind: 'Widget' } } };
  t.same(unknownKindProblems(scenario, { changes: [{ current }] } as unknown as Recording), [
    `Invalid scenario ${FILE}:5: ignore: there is no kind Gadget`,
  ]);
  t.end();
});

t.test('a name that means nothing is an error with its line', (t) => {
  const ignoring = (entry: string) => `steps: [{ run: a }]\nignore:\n  - Pod\n  - ${entry}`;
  const cases = {
    [ignoring('widgets')]: ':5: ignore[1]: "widgets" is no kind',
    [ignoring('Site.status.lastSinc')]: ':5: ignore[1]: Site.status has no field "lastSinc"',
    [ignoring('Site.metadata.label')]: ':5: ignore[1]: Site.metadata has no field "label"',
    [ignoring('Site.status.lastSync.at')]: ':5: ignore[1]: Site.status.lastSync has no field "at"',
    [ignoring('Site.status[0]')]: ':5: ignore[1]: Site.status is not a list',
    [ignoring('Pod.spec.containers.image')]: ':5: ignore[1]: Pod.spec.containers is a list',
    'steps:\n  - wait: deploy/a\n    for:\n      status:\n        replicas: 1\n        redy: 1':
      ':7: steps[0].for.status.redy: Deployment.status has no field "redy"',
    'steps:\n  - wait: cm/a\n    for: condition=Ready': ':4: steps[0].for: ConfigMap has no field',
    'steps:\n  - podRule: { action: crash }': ':3: steps[0]: podRule needs "workloads: true"',
    'workloads: true\nsteps:\n  - podRule: { action: burn }': ':4: steps[0].podRule: ',
    'steps:\n  - run: a\n    timeout: 5': ':4: steps[0].timeout: expected a duration with a unit',
    'steps:\n  - run: a\n    timeout: 1ms': ':4: steps[0].timeout: expected at least 50ms',
    'steps:\n  - run: a\n    nmae: b': ':4: unknown field "steps[0].nmae"',
  };
  for (const [text, message] of Object.entries(cases)) {
    t.throws(() => read(text), { message: `Invalid scenario ${FILE}${message}` });
  }
  t.end();
});

function reportOf(...statuses: PlanStatus[]): ExploreReport {
  const plans = statuses.map((status) => ({ id: status, trigger: '', status, durationMs: 0 }));
  const finding = { plans: ['failed'], trigger: '', symptoms: [], timeline: [] };
  const findings = statuses.includes('failed') ? [finding] : [];
  const baseline = { unstable: [], notCompared: [] };
  return { scenario: 's', findings, plans, baseline, warnings: [], durationMs: 0 } as never;
}

t.test('a search in which no plan reached a verdict is an error', (t) => {
  const untested = reportOf('skipped', 'unstable', 'unreached', 'unconfirmed');
  const reports = [reportOf('skipped', 'passed'), reportOf('slow'), reportOf('failed'), untested];
  t.same(reports.map(exitCodeFor), [0, 0, 1, 2]);
  t.equal(exitCodeFor(reportOf()), 2, 'no plan was selected');
  t.equal(exitCodeFor({ ...reportOf('passed', 'unstable'), stopped: 'why' }), 2);
  t.match(formatJunit({ ...untested, stopped: 'Set ready.' }), 'unstable.\nSet ready.</error>');
  t.match(formatJunit(untested), 'tests="6" failures="0" errors="1" skipped="4"');
  t.match(formatJunit(untested), '<error message="Nothing was tested: every plan was skipped or');
  t.match(formatJunit(reportOf('failed')), 'tests="2" failures="1" errors="0" skipped="0"');
  t.end();
});

t.test('JUnit holds only characters that XML allows', (t) => {
  const xml = formatJunitError('a\nb', ']]></error> & \x1b\0\uffff\ufffe\ud800 \u{1f600}');
  t.match(xml, ']]&#62;&#60;/error&#62; &#38; \\u001b\\u0000\\uffff\\ufffe\\ud800 \u{1f600}<');
  t.match(xml, 'name="a&#10;b"');
  t.end();
});

t.test('a scenario with images may choose their level', (t) => {
  const rest = `imageLevel: shared\nsteps: [{ apply: ${MAP} }]`;
  t.equal(read(`images: { a: sh }\n${rest}`).imageLevel, 'shared');
  t.throws(() => read(rest), /it needs "images"/);
  t.end();
});
