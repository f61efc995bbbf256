/** The quota usage of objects (K74). */
import t from 'tap';
import { amountsJson } from '../../machinery/amounts';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { isInScope, unsaidAmounts, usageOf, usersOf } from '.';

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
        ...{ 'count/services': '1', services: '1' },
        ...{ 'services.nodeports': '2', 'services.loadbalancers': '1' },
      },
    ],
    [
      'persistentvolumeclaims',
      object({ storageClassName: 'fast', resources: { requests: { storage: '1Gi' } } }),
      {
        ...{ 'count/persistentvolumeclaims': '1', persistentvolumeclaims: '1' },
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
