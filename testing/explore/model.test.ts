/** The scenario file, and the pure parts on made-up recordings. */
import { join } from 'node:path';
import t from 'tap';
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { learnBaseline } from './model/baseline';
import { IdleTimer } from './model/idle-timer';
import { isIgnoredFinding, judgeState } from './model/judge';
import type { ObjectChange, Recording } from './model/recording';
import type { Scenario } from './model/scenario';
import { whyUnmet } from './model/waits';
import { readScenario } from './read-scenario';

t.test('a broken scenario names file and line', (t) => {
  const cases = {
    'steps: []': ':1: steps: at least one step',
    'steps:\n  - run: a\n  - aply: b': ':3: steps[1]: expected one of apply',
    'steps:\n  - run: a\n    run: b': ':3: duplicate field',
    'steps:\n  - run: a\n    wait: b/c': ':2: steps[0]: has both',
    'steps:\n  - run: a\n  - apply: absent.yaml': ':3: steps[1].apply: Cannot read the manifest',
    'steps:\n  - wait: a/b\n    for: Ready': ':3: steps[0].for: expected condition=TYPE',
    'steps:\n  - patch: a': ':2: steps[0].with: expected the fields',
    'steps:\n  - delete: a': ':2: steps[0].delete: expected RESOURCE/NAME',
    'steps: [{ run: a }]\r\nquiet: 5': ':2: quiet: expected a duration with a unit',
    'steps: [{ run: a }]\nworkload: true': ':2: unknown field "workload"',
    'steps: [{ run: a }]\nworkloads:\n  - job\n  - jb': ':4: workloads[1]: Workloads have no part',
    'steps: [{ run: a }]\ncontrollers: [gc]': ':2: controllers[0]: ',
    'steps: [{ run: a }]\nimages: [a]': ':2: images: expected a map',
    'steps: [{ run: a }]\nimages:\n  b: sh\n  a.io/op:v1: ./op':
      ':4: images.a.io/op:v1: Cannot run',
    'steps: [{ run: a }]\nimages: { a: sh }\nworkloads: false': ':3: workloads: "images" needs',
    'steps: [{ run: a }]\nwebhooks:\n  port: web': ':3: webhooks.port: expected',
    [`steps: []\n---${'\n'.repeat(60)}`]: ':1: steps: at least one step',
    'steps: [{ run: a }]\n---\nsteps: []': ':3: a scenario is a single YAML document',
    'steps: [{ run: a }]\n--- { steps: [] }': ':2: a scenario is a single YAML document',
    'steps: [{ run: a }]\n...\nsteps: []': ':3: a scenario is a single YAML document',
  };
  const folder = t.testdir(Object.fromEntries(Object.keys(cases).entries()));
  for (const [index, message] of Object.values(cases).entries()) {
    const file = join(folder, String(index));
    t.throws(() => readScenario(file), { message: `Invalid scenario ${file}${message}` });
  }
  t.end();
});

t.test('a scenario says how the operator runs', (t) => {
  const folder = t.testdir({
    'op.mjs': '',
    a: 'steps: [{ run: a }]\nimages: { a: /bin/sh -v, b: [/bin/sh, op.mjs, c] }\nready: nc -z a 1',
    b: 'steps: [{ run: a }]\nwebhooks: { port: 9443 }\nready: http://localhost:8081/readyz',
  });
  const [a, b] = ['a', 'b'].map((name) => readScenario(join(folder, name)));
  const images = { a: ['/bin/sh', '-v'], b: ['/bin/sh', join(folder, 'op.mjs'), 'c'] };
  t.same([a?.images, a?.workloads, a?.webhooks], [images, true, undefined]);
  t.same([b?.images, b?.workloads, b?.webhooks], [{}, false, { port: 9443 }]);
  t.same(a?.ready, { kind: 'command', script: 'nc -z a 1' });
  t.same(b?.ready, { kind: 'url', url: 'http://localhost:8081/readyz' });
  t.end();
});

const SCENARIO = {
  steps: [{ number: 1 }],
  ignore: new Set(),
  manifests: [],
  images: {},
} as unknown as Scenario;

let lastId = 0;
const uid = () => `00000000-0000-0000-0000-${String(++lastId).padStart(12, '0')}`;
const suffix = () => String(10_000 + ++lastId);
const job = (): KubernetesObject => ({
  kind: 'Job',
  metadata: { generateName: 'b-', name: `b-${suffix()}`, uid: uid() },
});

/** An operator's run: a Job, a Secret whose name and value it makes up, and a status. */
function run(edit: (objects: KubernetesObject[]) => KubernetesObject[] = (all) => all): Recording {
  const first = job();
  const status = { job: first.metadata.name!, of: first.metadata.uid!, ready: true };
  const objects = edit([
    first,
    { kind: 'Secret', metadata: { name: `key-${suffix()}`, uid: uid() }, data: { a: suffix() } },
    { kind: 'Backup', metadata: { name: 'b', uid: uid() }, status },
  ]);
  const changes = objects.map((current, revision) => {
    const key = current.metadata.name!;
    return { revision, step: 1, key, resource: '', previous: undefined, current };
  });
  const operatorWrites = new Map(changes.map(({ revision }) => [revision, { verb: 'create' }]));
  return { changes, operatorWrites, stepWrites: new Set(), watched: new Map() } as never;
}

function judge(actual: Recording, clean = [run(), run(), run()]) {
  const baseline = learnBaseline(SCENARIO, clean);
  const symptoms = judgeState(actual, { baseline, states: baseline.states[1]!, maySkip: false });
  return symptoms.map(({ message }) => message);
}

t.test('what varies is ignored, and what differs is named', (t) => {
  t.same(judge(run()), []);
  t.same(judge(run((all) => [...all, job()])), ['Job b-* exists twice instead of once']);
  t.same(judge(run((all) => all.toSpliced(1, 1))), ['Secret key-* is missing']);
  const unready = (all: KubernetesObject[]) =>
    all.with(2, { ...all[2]!, status: { ...(all[2]!['status'] as object), ready: false } });
  t.same(judge(run(unready)), ['Backup b has status.ready: false instead of true']);
  t.end();
});

t.test('an object that was created and deleted again still counts', (t) => {
  const actual = run((all) => [...all, job()]);
  const extra = actual.changes.at(-1)!;
  const changes = [...actual.changes, { ...extra, previous: extra.current, current: undefined }];
  t.same(judge({ ...actual, changes }), [
    'Job b-* was created twice instead of once',
    'Job b-* was deleted once instead of 0 times',
  ]);
  t.end();
});

t.test('an object that was created for a deleted owner does not count, nor its dependent', (t) => {
  const withOrphans = (count: number): Recording => {
    const recording = run();
    const created = recording.changes.at(-1)!;
    const ownerReferences = [{ kind: 'Backup', name: 'b', uid: created.current!.metadata.uid! }];
    const orphans = Array.from({ length: count }, () => {
      const current = { kind: 'Job', metadata: { name: 'late', uid: uid(), ownerReferences } };
      const owners = [{ kind: 'Job', name: 'late', uid: current.metadata.uid }];
      const child = {
        kind: 'Job',
        metadata: { name: 'child', uid: uid(), ownerReferences: owners },
      };
      return [current, child].map((each) => ({
        ...created,
        key: each.metadata.name,
        current: each,
      }));
    }).flat();
    const removal = (change: ObjectChange) => ({
      ...change,
      previous: change.current,
      current: undefined,
    });
    const later = [removal(created), ...orphans.flatMap((each) => [each, removal(each)])];
    return { ...recording, changes: [...recording.changes, ...later] };
  };
  t.same(judge(withOrphans(2), [0, 0, 0].map(withOrphans)), []);
  t.end();
});

t.test('objects whose number differs between clean runs are unstable, and not judged', (t) => {
  const clean = [run(), run((all) => [...all, job()]), run()];
  const { unstable } = learnBaseline(SCENARIO, clean);
  t.same([...unstable.values()], ['Job b-*: 1, 2, 1 objects after step 1']);
  t.same(
    judge(
      run((all) => [...all, job(), job()]),
      clean,
    ),
    [],
  );
  t.end();
});

t.test('idle time excludes a busy operator and a late observer', (t) => {
  const timer = new IdleTimer();
  const idleAfter = (timeMs: number, activityCount: number, isBusy = false) => {
    timer.add({ timeMs, activityCount, isBusy });
    return timer.idleMs;
  };
  t.same(
    [idleAfter(0, 1), idleAfter(30, 1), idleAfter(60, 1, true), idleAfter(90, 1)],
    [0, 30, 30, 30],
  );
  t.same([idleAfter(5000, 1), idleAfter(5030, 2)], [75, 0]);
  t.end();
});

t.test('a wait takes a condition as kubectl does, and says what is lacking', (t) => {
  const status = { observedGeneration: 1, conditions: [{ type: 'Ready', status: 'True' }] };
  const site = { metadata: { generation: 1, finalizers: ['a.io/b'] }, status };
  const ready = { kind: 'condition', type: 'ready', status: 'true' } as const;
  t.equal(whyUnmet(site, ready), undefined);
  t.equal(whyUnmet(site, { ...ready, status: 'False' }), 'has ready=True');
  t.match(whyUnmet({ status, metadata: { generation: 2 } }, ready), 'from generation 1');
  t.match(whyUnmet(site, { kind: 'deleted' }), 'finalizers a.io/b');
  const withType = (type: string) =>
    whyUnmet(site, { kind: 'fields', fields: { status: { conditions: [{ type }] } } });
  t.equal(withType('Ready'), undefined);
  t.equal(withType('Done'), 'does not have the wanted status.conditions');
  t.end();
});

t.test('a wait reads a path as ignore does', (t) => {
  const conditions = [
    { type: 'Done', status: 'False' },
    { type: 'Ready', status: 'True' },
  ];
  const object = { data: { mode: 'fast', a: 'x', 'a.yaml': 'y' }, status: { conditions } };
  const why = (path: string, value: string | null) =>
    whyUnmet(object, { kind: 'fields', fields: { [path]: value } });
  const values = {
    'data.mode': 'fast',
    'data.a.yaml': 'y',
    'data["a.yaml"]': 'y',
    'data.modes': null,
    'status.conditions[Ready].status': 'True',
    'status.conditions[type=Done].status': 'False',
    'status.conditions[*].status': 'True',
    'status.conditions[1].type': 'Ready',
  };
  for (const [path, value] of Object.entries(values)) {
    t.same([why(path, value), why(path, 'other')], [undefined, `does not have the wanted ${path}`]);
  }
  t.ok(why('data.mode', null), 'a field that is there is not absent');
  t.ok(why('status.conditions[Done].status', 'True'), 'another item does not count');
  t.end();
});

t.test('ignore names the field of a finding as the report does, and by kind', (t) => {
  const isIgnored = (field: string, ignored: string, kind = 'hot-loop') =>
    isIgnoredFinding({ kind, field } as never, 'Site', new Set([ignored]));
  t.ok(isIgnored('status.conditions[type=Ready].at', 'Site.status.conditions[Ready].at'));
  t.ok(isIgnored('status.conditions[type=Ready].at', 'Site.status.conditions'));
  t.ok(isIgnored('metadata.annotations["a.io/at"]', 'Site.metadata.annotations.a.io/at'));
  t.notOk(isIgnored('status.at', 'Pod.status'));
  t.notOk(isIgnored('status.attempts', 'Site.status.at'));
  t.notOk(isIgnored('', 'Site', 'rbac-denied'));
  t.end();
});
