/** What the judge compares and what it tolerates, on made-up recordings. */
import t from 'tap';
import type { JsonObject, KubernetesObject } from '../../apiserver/machinery/object';
import { learnBaseline } from './model/baseline';
import { judgeState } from './model/judge';
import type { Recording } from './model/recording';
import type { Scenario } from './model/scenario';
import { baselineSummary, notComparedLines } from './report/not-compared';

/** The objects of one run. Runs 1 to 3 are clean, and run 4 is judged. */
type Objects = (run: number) => readonly KubernetesObject[];

function object(kind: string, name: string, fields: JsonObject, metadata = {}): KubernetesObject {
  return { kind, metadata: { name, uid: name, ...metadata }, ...fields };
}

function recordingOf(objects: readonly KubernetesObject[]): Recording {
  const changes = objects.map((current, revision) => {
    return { revision, step: 1, key: String(revision), resource: '', previous: undefined, current };
  });
  return { changes, operatorWrites: new Map(), stepWrites: new Set(), watched: new Map() } as never;
}

function baselineOf(objects: Objects, fields: object = {}) {
  const defaults = { steps: [{ number: 1 }], ignore: new Set(), manifests: [], images: {} };
  const runs = [1, 2, 3].map((run) => recordingOf(objects(run)));
  return learnBaseline({ ...defaults, ...fields } as unknown as Scenario, runs);
}

function judge(objects: Objects, fields: object = {}): string[] {
  const baseline = baselineOf(objects, fields);
  const expectation = { baseline, states: baseline.states[1]!, maySkip: false };
  return judgeState(recordingOf(objects(4)), expectation).map(({ message }) => message);
}

/** Judges one object that is the same in all clean runs. */
function change(kind: string, clean: JsonObject, actual: JsonObject, fields?: object): string[] {
  return judge((run) => [object(kind, 'a', run < 4 ? clean : actual)], fields);
}

t.test('the name of a field does not exempt it', (t) => {
  const names = ['zone', 'nodeName', 'nodePort', 'containerID', 'resourceVersion'];
  for (const name of [...names, 'observedGeneration']) {
    t.same(change('ConfigMap', { data: { [name]: 'x' } }, { data: { [name]: 'y' } }), [
      `ConfigMap a has data.${name}: "y" instead of "x"`,
    ]);
  }
  t.same(change('Site', { spec: { nodeName: 'x' } }, { spec: { nodeName: 'y' } }).length, 1);
  t.end();
});

t.test('a Pod may be on any Node, but must be on one', (t) => {
  const on = (nodeName: string) => ({ spec: { nodeName } });
  t.same(change('Pod', on('x'), on('y')), []);
  t.same(change('Pod', on('x'), { spec: {} }), [
    'Pod a has spec.nodeName: nothing instead of "<placement>"',
  ]);
  const slice = (zone: string) => ({
    endpoints: [{ zone, hints: { forZones: [{ name: zone }] } }],
  });
  t.same(change('EndpointSlice', slice('zone-a'), slice('zone-b')), []);
  t.end();
});

t.test('an empty map is a value, and an empty list or status is none', (t) => {
  t.same(change('NetworkPolicy', { spec: { ingress: [{}] } }, { spec: {} }), [
    'NetworkPolicy a has spec.ingress[0]: nothing instead of {}',
  ]);
  t.same(change('Site', { spec: {} }, { spec: { selector: {} } }), [
    'Site a has spec.selector: {} instead of nothing',
  ]);
  const template = { metadata: { creationTimestamp: null, labels: {} } };
  const empty = { spec: { a: [], b: null, template }, status: {} };
  t.same(change('Site', { spec: { template: {} } }, empty), []);
  t.end();
});

t.test('what the cluster chose is recognized wherever it is copied', (t) => {
  const objects: Objects = (run) => {
    const n = run < 4 ? 1 : 2;
    const pods = [`web-aaaa${n}`, `web-zzzz${n}`];
    const status = {
      leader: `keelson-node-${n} at 198.18.0.${n}, 198-18-0-${n}.default.pod`,
      url: `http://198.19.0.${n}:3000${n}`,
      externalPort: 30_000 + n,
      container: `keelson://${String(n).repeat(64)}`,
      sourceResourceVersion: `${n}`,
      members: Object.fromEntries(pods.map((pod, i) => [pod, (i + n) % 2 ? 'leader' : 'follower'])),
      conditions: [{ type: 'Ready', observedGeneration: n }],
    };
    return [
      ...pods.map((name) => object('Pod', name, {}, { generateName: 'web-' })),
      object('Service', 'a', { spec: { ports: [{ nodePort: 30_000 + n }] } }),
      object('Site', 'a', { status: { ...status, timeoutMs: 30_001 } }),
    ];
  };
  t.same(judge(objects), []);
  const steps = [{ number: 1, patch: { node: 'keelson-node-1', port: 30_001 } }];
  const paths = judge(objects, { steps }).map((message) => /has (\S+):/.exec(message)?.[1]);
  const compared = ['spec.ports[0].nodePort', 'status.externalPort', 'status.leader', 'status.url'];
  t.same(paths, compared, 'unless a step names it');
  t.end();
});

t.test('a field varies in one object, not in its kind, and must still be there', (t) => {
  const secrets = (last: JsonObject, fixed: string): string[] =>
    judge((run) => [
      object('Secret', 'random', { data: run < 4 ? { key: `r${run}` } : last }),
      object('Secret', 'copy', { data: { key: run < 4 ? 'same' : fixed } }),
    ]);
  t.same(secrets({ key: 'r4' }, 'same'), []);
  t.same(secrets({ key: 'r4' }, 'other'), ['Secret copy has data.key: *** instead of ***']);
  t.same(secrets({}, 'same'), ['Secret random has data.key: nothing instead of ***']);
  const optional: Objects = (run) => {
    const status = { ...(run % 2 === 1 && { a: run }), ...(run > 2 && { b: run }) };
    return [object('Site', 'a', { status })];
  };
  t.same(judge(optional), [], 'unless a clean run lacks it');
  t.end();
});

t.test('random keys do not hide the other keys of their map', (t) => {
  const maps = (mode: string) =>
    judge((run) => [object('Site', 'a', { data: { [run]: 'x', mode: run < 4 ? 'on' : mode } })]);
  t.same(maps('on'), []);
  t.same(maps('off'), ['Site a has data.mode: "off" instead of "on"']);
  t.end();
});

t.test('objects with one generated name are paired, in any order', (t) => {
  const shards = (last: readonly number[]) =>
    judge((run) =>
      (run === 4 ? last : [run % 2, (run + 1) % 2]).map((shard, index) => {
        const spec = { shard, token: `${run}-${index}` };
        return object('Job', `b-000${run}${index}`, { spec }, { generateName: 'b-' });
      }),
    );
  t.same(shards([1, 0]), []);
  t.same(shards([0, 0]), ['Job b-* has spec.shard: 0 instead of 1']);
  const job = (name: string, spec: JsonObject) =>
    object('Job', name, { spec }, { generateName: 'b-' });
  const twins = judge((run) => [job('b-00001', {}), job('b-00002', run < 4 ? {} : { a: 1 })]);
  t.same(twins, ['Job b-* has spec.a: 1 instead of nothing']);
  t.end();
});

t.test('creations count only for the objects that the operator itself creates or deletes', (t) => {
  /** The operator creates the first Pod, and a controller of the cluster the second. */
  const replacing = (...indexes: number[]): Recording => {
    const recording = recordingOf([object('Pod', 'own', {}), object('Pod', 'other', {})]);
    const again = indexes.flatMap((index) => {
      const created = { ...recording.changes[index]!, revision: 2 };
      return [{ ...created, previous: created.current, current: undefined }, created];
    });
    const operatorWrites = new Map([[0, { verb: 'create' }]]);
    return { ...recording, changes: [...recording.changes, ...again], operatorWrites } as never;
  };
  const baseline = baselineOf(() => replacing().changes.map(({ current }) => current!));
  const expectation = { baseline, states: baseline.states[1]!, maySkip: false };
  t.same(
    judgeState(replacing(0, 1), expectation).map(({ message }) => message),
    ['Pod own was created twice instead of once', 'Pod own was deleted once instead of 0 times'],
  );
  t.end();
});

t.test('a condition or a missing item takes one line', (t) => {
  const ready = { type: 'Ready', status: 'True', reason: 'Done', message: 'a', since: 'b' };
  const of = (...conditions: JsonObject[]) =>
    change('Site', { status: { conditions: [ready] } }, { status: { conditions } });
  const start = 'Site a has status.conditions[Ready]';
  t.same(of(), [`${start}: nothing instead of True (Done)`]);
  t.same(of({ ...ready, status: 'False', reason: 'Busy', message: 'c' }), [
    `${start}: False (Busy) instead of True (Done)`,
  ]);
  t.same(of({ ...ready, message: 'c', since: 'd' }), [`${start}.message: "c" instead of "a"`]);
  t.same(change('Site', { spec: { items: [{ name: 'x', a: [{ b: 1 }] }] } }, { spec: {} }), [
    'Site a has spec.items[x]: nothing instead of {"a":[{"b":1}],"name":"x"}',
  ]);
  t.end();
});

t.test('ignore covers a field of one kind, in one item or in all', (t) => {
  const status = (at: number) => ({ status: { at, attempts: at, parts: [{ name: 'a.b', at }] } });
  const left = (...ignore: string[]) =>
    change('Site', status(1), status(2), { ignore: new Set(ignore) }).length;
  t.same([left(), left('Pod.status'), left('Site.status.parts[c].at')], [3, 3, 3]);
  t.same([left('Site.status.at'), left('Site.status.parts[a.b]')], [2, 2]);
  t.same([left('Site.status.parts[*].at'), left('Site.status')], [2, 0]);
  t.end();
});

const LABELS = { app: 'manager' };
const TEMPLATE = { metadata: { labels: LABELS }, spec: { containers: [{ image: 'op:v1' }] } };
const SHIPPED = {
  images: { op: ['op'] },
  manifests: [
    { object: object('Deployment', 'manager', { spec: { template: TEMPLATE } }) },
    { object: object('Service', 'hooks', { spec: { selector: LABELS } }) },
  ],
};

t.test("the operator's own Pods are not compared, but those that it manages are", (t) => {
  const objects: Objects = (run) => {
    const status = { restarts: Number(run === 4) };
    return [
      object('Deployment', 'manager', { status }),
      object('ReplicaSet', 'manager-1', { status }, { labels: LABELS }),
      object('Pod', 'manager-1-a', { status }, { labels: { ...LABELS, hash: '1' } }),
      object('Endpoints', 'hooks', { status }),
      object(
        'EndpointSlice',
        'h',
        { status },
        { labels: { 'kubernetes.io/service-name': 'hooks' } },
      ),
      object('Pod', 'worker', { spec: TEMPLATE.spec, status }),
      object('Pod', 'other', { status }, { namespace: 'shop', labels: LABELS }),
    ];
  };
  t.same(judge(objects, SHIPPED), [
    'Pod worker has status.restarts: 1 instead of 0',
    'Pod shop/other has status.restarts: 1 instead of 0',
  ]);
  t.equal(judge(objects, { ...SHIPPED, images: {} }).length, 7);
  t.end();
});

t.test("a Pod with the operator's labels is its own only if its workload owns it", (t) => {
  const labels = { ...LABELS, 'pod-template-hash': 'x' };
  const objects: Objects = (run) =>
    ['ReplicaSet manager-x', 'ReplicaSet web-x', 'Site a'].map((owner) => {
      const [kind = '', name = ''] = owner.split(' ');
      const status = { restarts: Number(run === 4) };
      return object('Pod', name, { status }, { labels, ownerReferences: [{ kind, name }] });
    });
  t.same(judge(objects, SHIPPED), [
    'Pod web-x has status.restarts: 1 instead of 0',
    'Pod a has status.restarts: 1 instead of 0',
  ]);
  t.end();
});

t.test('the report says what was not compared', (t) => {
  const objects: Objects = (run) => {
    const webhooks = ['x', 'y'].map((name) => ({ name, caBundle: `ca${run}` }));
    return ['a', 'b'].map((name) => object('Hook', name, { webhooks }));
  };
  const ignore = new Set(['Pod', 'Site.status.at']);
  const { notCompared } = baselineSummary(baselineOf(objects, { ...SHIPPED, ignore }));
  t.same(notComparedLines(notCompared), [
    'Hook a and 1 more: webhooks[*].caBundle (differs between clean runs)',
    'Pod (ignored by the scenario)',
    'Site: status.at (ignored by the scenario)',
    "Deployment default/manager (the operator's own, with its Pods and endpoints)",
  ]);
  t.end();
});

t.test('a condition that has lapsed to False may be absent, but no other', (t) => {
  const history = (...statuses: string[]): Recording => {
    const versions = statuses.map((status) => {
      const own = status === '' ? [] : [{ type: 'Progressing', status }];
      return object('Site', 'a', { status: { conditions: own } });
    });
    const recording = recordingOf(versions);
    return { ...recording, changes: recording.changes.map((each) => ({ ...each, key: 'a' })) };
  };
  const scenario = { steps: [{ number: 1 }], ignore: new Set(), manifests: [], images: {} };
  const differs = (clean: Recording, actual: Recording): boolean => {
    const baseline = learnBaseline(scenario as unknown as Scenario, [clean, clean]);
    return judgeState(actual, { baseline, states: baseline.states[1]!, maySkip: false }).length > 0;
  };
  t.notOk(differs(history('True', 'False'), history('')));
  t.notOk(differs(history(''), history('True', 'False')));
  t.notOk(differs(history('True', 'False'), history('False')));
  t.ok(differs(history('False'), history('')), 'it was never True');
  t.ok(differs(history('True', 'False'), history('True')));
  t.ok(differs(history('True'), history('')));
  t.end();
});
