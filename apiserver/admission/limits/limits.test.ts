/** How LimitRanges default and bound pods and claims, and the quota usage of objects (K74). */
import t from 'tap';
import { amountsJson } from '../../machinery/amounts';
import { objectAt, objectsAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import {
  claimFaults,
  isInScope,
  podFaults,
  unsaidAmounts,
  usageOf,
  usersOf,
  withDefaults,
} from '.';

// How LimitRanges default and bound pods and claims (K74).

const range = (...limits: readonly JsonObject[]): KubernetesObject => ({
  metadata: {},
  spec: { limits },
});
const pod = (...containers: readonly JsonObject[]): KubernetesObject => ({
  metadata: { name: 'p' },
  spec: { containers: containers.map((resources, i) => ({ name: `c${String(i)}`, resources })) },
});

t.test('K74: requests and limits that a container omits are defaulted', (t) => {
  const limits = range({
    type: 'Container',
    default: { cpu: '1', memory: '1Gi' },
    defaultRequest: { cpu: '500m' },
  });
  const given = pod({}, { requests: { cpu: '2' }, limits: { cpu: '3', memory: '1Mi' } });
  const completed = withDefaults(given, [limits]);
  t.same(
    objectsAt(completed, 'spec', 'containers').map((each) => objectAt(each, 'resources')),
    [
      { requests: { cpu: '500m' }, limits: { cpu: '1', memory: '1Gi' } },
      { requests: { cpu: '2' }, limits: { cpu: '3', memory: '1Mi' } },
    ],
  );
  t.same(completed.metadata.annotations, {
    'kubernetes.io/limit-ranger':
      'LimitRanger plugin set: cpu request for container c0; cpu, memory limit for container c0',
  });
  t.equal(withDefaults(given, [range({ type: 'Pod', default: { cpu: '1' } })]), given);
  t.end();
});

t.test('K74: the first default of a resource wins, and the last addition is noted', (t) => {
  const ranges = [{ cpu: '1' }, { cpu: '2', memory: '2' }, { memory: '3', given: '3' }].map(
    (amounts) => range({ type: 'Container', default: amounts }),
  );
  const completed = withDefaults(pod({ limits: { given: '0' } }), ranges);
  t.same(objectAt(objectsAt(completed, 'spec', 'containers')[0], 'resources'), {
    limits: { given: '0', cpu: '1', memory: '2' },
  });
  t.same(completed.metadata.annotations, {
    'kubernetes.io/limit-ranger': 'LimitRanger plugin set: memory limit for container c0',
  });
  t.end();
});

t.test('all LimitRanges share the limits on defaults, checks and errors', (t) => {
  const amounts = (prefix: string): JsonObject =>
    Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`${prefix}${i}`, '1']));
  const ranges = (field: string, ...prefixes: string[]): KubernetesObject[] =>
    prefixes.map((prefix) => range({ type: 'Container', [field]: amounts(prefix) }));
  const bare = (length: number): KubernetesObject => pod(...Array.from({ length }, () => ({})));
  t.throws(() => withDefaults(bare(801), ranges('default', 'a', 'b')), { code: 413 });
  t.throws(() => podFaults(bare(101), ranges('max', 'a', 'b')), { message: /100000 errors/ });
  t.same(podFaults(bare(1000), ranges('max', 'a', 'b'), bare(1000)), []);
  t.throws(() => podFaults(bare(1001), ranges('max', 'a', 'b'), bare(1001)), {
    code: 422,
    message: 'the containers times the bounds of LimitRanges exceed the limit of 1000000',
  });
  t.end();
});

t.test('K74: amounts outside the bounds are rejected with the messages of Kubernetes', (t) => {
  const asking = (requests: JsonObject, limits: JsonObject = {}): JsonObject => ({
    requests,
    limits,
  });
  const cases: readonly (readonly [JsonObject, readonly JsonObject[], readonly string[]])[] = [
    [{ min: { cpu: '1' } }, [asking({ cpu: '1' })], []],
    [
      { min: { cpu: '1' } },
      [{}],
      ['minimum cpu usage per Container is 1.  No request is specified'],
    ],
    [
      { min: { cpu: '1' } },
      [asking({ cpu: '500m' }), asking({ cpu: '1' }, { cpu: '900m' })],
      [
        'minimum cpu usage per Container is 1, but request is 500m',
        'minimum cpu usage per Container is 1, but limit is 900m',
      ],
    ],
    [
      { max: { memory: '1Gi' } },
      [{}, asking({}, { memory: '1536Mi' })],
      [
        'maximum memory usage per Container is 1Gi.  No limit is specified',
        'maximum memory usage per Container is 1Gi, but limit is 1536Mi',
      ],
    ],
    [
      { maxLimitRequestRatio: { cpu: '2' } },
      [asking({ cpu: '1' }, { cpu: '2' }), asking({ cpu: '1' }, { cpu: '3' }), {}],
      [
        'cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000',
        'cpu max limit to request ratio per Container is 2, but no request is specified or ' +
          'request is 0',
      ],
    ],
    [
      { type: 'Pod', max: { cpu: '2' } },
      [asking({}, { cpu: '1500m' }), asking({}, { cpu: '1' })],
      ['maximum cpu usage per Pod is 2, but limit is 2500m'],
    ],
  ];
  for (const [limit, containers, faults] of cases) {
    const limits = range({ type: 'Container', ...limit });
    t.same(podFaults(pod(...containers), [limits]), faults, JSON.stringify(limit));
    t.same(
      podFaults(pod(...containers), [limits], pod(...containers)),
      [],
      'what it had, it may keep',
    );
  }
  t.end();
});

t.test("K74: a claim's storage request must be within the bounds", (t) => {
  const claim = (storage: string): KubernetesObject => ({
    metadata: {},
    spec: { resources: { requests: { storage } } },
  });
  const limits = range({
    type: 'PersistentVolumeClaim',
    min: { storage: '1Gi' },
    max: { storage: '2Gi' },
  });
  const about = 'storage usage per PersistentVolumeClaim is';
  t.same(claimFaults(claim('1Gi'), [limits]), []);
  t.same(claimFaults(claim('1Mi'), [limits]), [`minimum ${about} 1Gi, but request is 1Mi`]);
  t.same(claimFaults(claim('3Gi'), [limits]), [`maximum ${about} 2Gi, but request is 3Gi`]);
  t.same(claimFaults(claim('3Gi'), [limits], claim('3Gi')), []);
  t.end();
});

// The quota usage of objects (K74).

const PODS = { group: '', resource: 'pods' };
const object = (spec: JsonObject, more: JsonObject = {}): KubernetesObject => ({
  metadata: { name: 'x' },
  spec,
  ...more,
});
const asking = (requests: JsonObject, limits: JsonObject = {}): JsonObject => ({
  name: 'c',
  resources: { requests, limits },
});

t.test('K74: each kind is counted under its quota resource names', (t) => {
  const cases: readonly (readonly [string, KubernetesObject, JsonObject])[] = [
    ['configmaps', object({}), { 'count/configmaps': '1', configmaps: '1' }],
    ['deployments.apps', object({}), { 'count/deployments.apps': '1' }],
    [
      'pods',
      object({
        containers: [
          asking({ cpu: '1', 'x.io/gpu': '2' }, { memory: '1Gi' }),
          asking({ cpu: '1' }),
        ],
        initContainers: [asking({ cpu: '1500m', memory: '1Mi' })],
        overhead: { cpu: '100m' },
      }),
      {
        'count/pods': '1',
        pods: '1',
        cpu: '2100m',
        'requests.cpu': '2100m',
        'requests.x.io/gpu': '2',
        memory: '1Mi',
        'requests.memory': '1Mi',
        'limits.memory': '1Gi',
      },
    ],
    [
      'pods',
      object({ containers: [asking({ cpu: '1' })] }, { status: { phase: 'Succeeded' } }),
      { 'count/pods': '1' },
    ],
    [
      'services',
      object({ type: 'LoadBalancer', ports: [{}, { nodePort: 30_000 }] }),
      {
        'count/services': '1',
        services: '1',
        'services.nodeports': '2',
        'services.loadbalancers': '1',
      },
    ],
    [
      'persistentvolumeclaims',
      object({ storageClassName: 'fast', resources: { requests: { storage: '1Gi' } } }),
      {
        'count/persistentvolumeclaims': '1',
        persistentvolumeclaims: '1',
        'requests.storage': '1Gi',
        'fast.storageclass.storage.k8s.io/requests.storage': '1Gi',
        'fast.storageclass.storage.k8s.io/persistentvolumeclaims': '1',
      },
    ],
  ];
  for (const [name, counted, usage] of cases) {
    const [resource = '', ...group] = name.split('.');
    t.same(amountsJson(usageOf({ group: group.join('.'), resource }, counted, 0)), usage, name);
    for (const each of Object.keys(usage)) t.equal(usersOf(each), name, each);
  }
  t.end();
});

t.test('K74: a quota with scopes covers only matching pods', (t) => {
  const quota = (spec: JsonObject): KubernetesObject => object({ hard: { pods: '1' }, ...spec });
  const scoped = (...scopes: readonly string[]): KubernetesObject => quota({ scopes });
  const classes = (operator: string, ...values: readonly string[]): KubernetesObject =>
    quota({
      scopeSelector: { matchExpressions: [{ scopeName: 'PriorityClass', operator, values }] },
    });
  const high = object({ priorityClassName: 'high' }, { status: { qosClass: 'BestEffort' } });
  const ending = object({ activeDeadlineSeconds: 5 }, { status: { qosClass: 'Burstable' } });
  const cases: readonly (readonly [KubernetesObject, boolean, boolean])[] = [
    [quota({}), true, true],
    [scoped('BestEffort'), true, false],
    [scoped('NotBestEffort', 'Terminating'), false, true],
    [scoped('BestEffort', 'Terminating'), false, false],
    [scoped('NotTerminating'), true, false],
    [classes('In', 'high'), true, false],
    [classes('NotIn', 'high'), false, true],
    [classes('Exists'), true, false],
    [classes('DoesNotExist'), false, true],
    [scoped('CrossNamespacePodAffinity'), false, false],
  ];
  for (const [each, ...expected] of cases) {
    const found = [high, ending].map((pod) => isInScope(each, PODS, pod));
    t.same(found, expected, JSON.stringify(each['spec']));
  }
  t.notOk(isInScope(scoped('BestEffort'), { group: '', resource: 'services' }, high));
  t.end();
});

t.test('K74: each container must specify the resources that a quota limits', (t) => {
  const pod = object({ containers: [{ ...asking({ cpu: '1' }), name: 'a' }, { name: 'b' }] });
  t.equal(unsaidAmounts(['pods', 'requests.cpu'], pod), 'requests.cpu for: b');
  t.equal(unsaidAmounts(['limits.memory', 'cpu'], pod), 'cpu for: b; limits.memory for: a,b');
  t.equal(unsaidAmounts(['requests.ephemeral-storage'], pod), '');
  t.end();
});
