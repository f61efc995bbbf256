import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { generateName } from '../machinery/generate-name';
import type { KubernetesObject } from '../machinery/object';
import { formatTime } from '../machinery/time';
import { beforeUpdate } from './before-update';
import { newFinalizersText, type PropagationPolicy } from './finalizers';
import { newUid } from '../machinery/uid';
import { decideDeletion, type DeletionDecision } from './graceful-delete';
import type { ResourceDefinition } from './resource';
import { applyScale, scaleOf } from './scale';
import { featureGatesOf } from '../features';
import { coreEventKind, jobKind } from './resources/kinds';
import { strategyOf, type Strategy } from './strategy';
import { validateMetadata } from './validate-metadata';

function definition(strategy: Partial<Strategy> = {}): ResourceDefinition {
  return {
    group: '',
    version: 'v1',
    resource: 'things',
    kind: 'Thing',
    listKind: 'ThingList',
    singular: 'thing',
    isNamespaced: true,
    verbs: [],
    shortNames: [],
    categories: [],
    subresources: [],
    storageVersion: 'v1',
    keySegment: 'things',
    strategy: strategyOf(strategy),
  };
}

function thing(metadata: KubernetesObject['metadata']): KubernetesObject {
  return { kind: 'Thing', apiVersion: 'v1', metadata: { name: 'a', namespace: 'd', ...metadata } };
}

t.test('generated names are cut to 58 characters and end in five random ones (K42)', (t) => {
  const random = new SeededRandom('names');
  t.match(generateName('web-', random), /^web-[bcdfghjklmnpqrstvwxz2456789]{5}$/);
  t.equal(generateName('x'.repeat(80), random).length, 63);
  t.match(newUid(random), /^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  t.end();
});

t.test('finalizers and the grace period decide what a deletion does (K48)', (t) => {
  const nowMs = 1_700_000_000_000;
  const marked = (seconds: number, finalizers: readonly string[] = []): KubernetesObject =>
    thing({
      finalizers,
      generation: 2,
      deletionTimestamp: formatTime(nowMs + seconds * 1000),
      deletionGracePeriodSeconds: seconds,
    });
  const graceful: Partial<Strategy> = { gracePeriodSeconds: (_object, asked) => asked ?? 30 };
  const show = (decision: DeletionDecision): string => {
    if (decision.kind !== 'mark') return decision.kind;
    const { deletionTimestamp, deletionGracePeriodSeconds, generation } = decision.object.metadata;
    const inSeconds = (Date.parse(deletionTimestamp ?? '') - nowMs) / 1000;
    return `mark in ${inSeconds} grace ${String(deletionGracePeriodSeconds)} generation ${String(generation)}`;
  };
  const table: readonly [
    string,
    Partial<Strategy>,
    KubernetesObject,
    number | undefined,
    string,
  ][] = [
    ['nothing holds it', {}, thing({}), undefined, 'remove'],
    [
      'a finalizer',
      {},
      thing({ finalizers: ['a/b'] }),
      undefined,
      'mark in 0 grace 0 generation undefined',
    ],
    [
      'with generation',
      {},
      thing({ finalizers: ['a/b'], generation: 1 }),
      undefined,
      'mark in 0 grace 0 generation 2',
    ],
    ['grace without graceful deletion', {}, thing({}), 60, 'remove'],
    ['marked and still held', {}, marked(0, ['a/b']), undefined, 'keep'],
    ['marked and no longer held', {}, marked(0), undefined, 'remove'],
    ['graceful', graceful, thing({ generation: 1 }), undefined, 'mark in 30 grace 30 generation 2'],
    ['graceful, 0 asked', graceful, thing({ generation: 1 }), 0, 'mark in 0 grace 0 generation 2'],
    [
      'a negative grace is 1',
      graceful,
      thing({ generation: 1 }),
      -5,
      'mark in 1 grace 1 generation 2',
    ],
    ['again, nothing new', graceful, marked(30), undefined, 'keep'],
    ['again, longer', graceful, marked(30), 60, 'keep'],
    ['again, shorter', graceful, marked(30), 5, 'mark in 5 grace 5 generation 2'],
    ['again, at once', graceful, marked(30), 0, 'mark in 0 grace 0 generation 2'],
    ['again, at once, held', graceful, marked(30, ['a/b']), 0, 'mark in 0 grace 0 generation 2'],
  ];
  for (const [name, strategy, object, requestedSeconds, expected] of table) {
    const wish = { requestedSeconds, propagationPolicy: undefined, nowMs };
    const decision = decideDeletion(definition(strategy), object, wish);
    t.equal(show(decision), expected, name);
  }
  t.end();
});

t.test(
  'a propagation policy is recorded as a finalizer for the garbage collector (K47, K48)',
  (t) => {
    const jobs = { garbageCollection: jobKind(featureGatesOf()).garbageCollection };
    const events = { garbageCollection: coreEventKind.garbageCollection };
    const table: readonly [string, object, string[], PropagationPolicy | undefined, string][] = [
      ['nothing said', {}, [], undefined, 'remove'],
      ['background', {}, ['orphan'], 'Background', 'remove'],
      ['foreground', {}, ['a/b', 'orphan'], 'Foreground', 'a/b,foregroundDeletion'],
      ['orphan', {}, [], 'Orphan', 'orphan'],
      ['the object says it itself', jobs, ['foregroundDeletion'], undefined, 'foregroundDeletion'],
      ['jobs leave their pods', jobs, [], undefined, 'orphan'],
      ['the collector skips events', events, [], 'Foreground', 'remove'],
    ];
    for (const [name, strategy, finalizers, propagationPolicy, expected] of table) {
      const wish = { requestedSeconds: undefined, propagationPolicy, nowMs: 0 };
      const decide = (object: KubernetesObject): DeletionDecision =>
        decideDeletion(definition(strategy), object, wish);
      const decision = decide(thing({ finalizers }));
      const found = decision.kind === 'mark' ? decision.object.metadata.finalizers : undefined;
      t.equal(found?.join() ?? decision.kind, expected, name);
      if (decision.kind === 'mark') t.equal(decide(decision.object).kind, 'keep', `${name}, again`);
    }
    t.end();
  },
);

t.test('generation follows the spec and nothing else (K45, T17)', (t) => {
  const counted = definition({
    hasGeneration: true,
    // As for Deployments: a status write may change annotations, which count only in plain writes.
    changesGeneration: (object, old) =>
      object['spec'] !== old['spec'] || object['status'] !== old['status'],
    prepareForStatusUpdate: (object, old) => ({ ...old, status: object['status'] }),
  });
  const user = { name: 'jane', uid: '', groups: [], extra: {} };
  const old: KubernetesObject = { ...thing({ generation: 3, uid: 'u' }), spec: 'a', status: '1' };
  const generation = (change: Partial<KubernetesObject>, target: 'object' | 'status'): unknown =>
    beforeUpdate(
      counted,
      { object: { ...old, ...change }, old, target },
      { now: '', user, gates: featureGatesOf() },
    ).metadata.generation;
  t.equal(generation({ spec: 'b' }, 'object'), 4);
  t.equal(generation({ spec: 'a' }, 'object'), 3);
  t.equal(generation({ status: '2' }, 'status'), 3);
  t.equal(generation({ metadata: { name: 'a', generation: 99 } }, 'object'), 3);
  t.end();
});

t.test('new finalizers on a marked object are rejected and named (K48)', (t) => {
  t.equal(newFinalizersText(['a/b'], ['a/b', 'c/d']), undefined);
  t.equal(
    newFinalizersText(['a/b', 'd.e/f'], ['a/b']),
    'no new finalizers can be added if the object is being deleted, found new finalizers []string{"d.e/f"}',
  );
  t.end();
});

t.test('metadata validation uses the messages of Kubernetes', (t) => {
  const texts = (metadata: KubernetesObject['metadata']): readonly string[] =>
    validateMetadata(definition(), thing(metadata)).map(
      (error) => `${error.field}: ${error.message}`,
    );
  t.same(texts({ labels: { 'a.b/c': 'd', x: '' } }), []);
  t.match(texts({ name: '' }), ['metadata.name: Required value: name or generateName is required']);
  t.match(texts({ name: 'A_b' })[0], /^metadata\.name: Invalid value: "A_b": a lowercase RFC 1123/);
  t.match(texts({ labels: { 'b!': 'x' } })[0], /^metadata\.labels: Invalid value: "b!": name part/);
  t.match(
    texts({ labels: { b: 'x!' } })[0],
    /^metadata\.labels: Invalid value: "x!": a valid label/,
  );
  t.match(texts({ annotations: { a: 'x'.repeat(262_144) } }), [
    'metadata.annotations: Too long: may not be more than 262144 bytes',
  ]);
  t.match(texts({ ownerReferences: [{ kind: 'X', name: 'n', uid: 'u' }] })[0], /version must not/);
  t.end();
});

t.test('a Scale shows replicas and selector, and writes replicas (K46)', (t) => {
  const object: KubernetesObject = {
    ...thing({ resourceVersion: '5', uid: 'u' }),
    spec: {
      replicas: 2,
      selector: {
        matchLabels: { b: '1' },
        matchExpressions: [{ key: 'a', operator: 'In', values: ['z', 'y'] }],
      },
    },
    status: { replicas: 1 },
  };
  const scale = scaleOf(object);
  t.match(scale, { kind: 'Scale', apiVersion: 'autoscaling/v1', spec: { replicas: 2 } });
  t.same(scale['status'], { replicas: 1, selector: 'a in (y,z),b=1' });
  const scaled = applyScale(object, { ...scale, spec: { replicas: 7 } });
  t.match(scaled, { spec: { replicas: 7 }, metadata: { resourceVersion: '5' } });
  t.end();
});
