/** Validation of writes through /status, and of pod-level resources (K39, K46). */
import t from 'tap';
import type { JsonObject } from '../../../machinery/object';
import { find, refusal, statusRefusal } from './test-support/judge';

t.test('an inconsistent status is rejected', (t) => {
  const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [] } };
  const workload = { selector: { matchLabels: { a: 'b' } }, template };
  const balanced = { type: 'LoadBalancer', ports: [{ port: 80 }] };
  const at = (ingress: JsonObject): JsonObject => ({ loadBalancer: { ingress: [ingress] } });
  const ip = { ip: '10.0.0.1', ipMode: 'VIP' };
  const place = 'status.loadBalancer.ingress';
  const cases: readonly (readonly [string, JsonObject, JsonObject, string])[] = [
    ['deployments', workload, { replicas: 2, readyReplicas: 2, availableReplicas: 1 }, ''],
    [
      'deployments',
      workload,
      { observedGeneration: -1 },
      'status.observedGeneration: Invalid value: -1: must be greater than or equal to 0',
    ],
    [
      'replicasets',
      workload,
      { replicas: 2, readyReplicas: 3 },
      'status.readyReplicas: Invalid value: 3: cannot be greater than status.replicas',
    ],
    [
      'deployments',
      workload,
      { replicas: 2, readyReplicas: 1, availableReplicas: 2 },
      'status.availableReplicas: Invalid value: 2: cannot be greater than readyReplicas',
    ],
    ['services', balanced, at(ip), ''],
    [
      'services',
      balanced,
      at({ ip: '10.0.0', ipMode: 'VIP' }),
      `${place}[0].ip: Invalid value: "10.0.0": must be a valid IP address, (e.g. 10.9.8.7 or ` +
        '2001:db8::ffff)',
    ],
    [
      'services',
      { ...balanced, type: 'ClusterIP' },
      at(ip),
      `${place}: Forbidden: may only be used when \`spec.type\` is 'LoadBalancer'`,
    ],
  ];
  for (const [resource, spec, status, text] of cases) {
    t.equal(statusRefusal(find(resource), { spec, status }), text, JSON.stringify(status));
  }
  t.end();
});

t.test("a pod must request at least the sum of its containers' requests", (t) => {
  const asking = (requests: JsonObject, limits: JsonObject = {}): JsonObject => ({
    resources: { requests, limits },
  });
  const pod = (whole: JsonObject, ...each: readonly JsonObject[]): JsonObject => ({
    spec: {
      ...whole,
      containers: each.map((one, i) => ({ name: `c${String(i)}`, image: 'i', ...one })),
    },
  });
  const half = asking({ cpu: '500m' });
  const cases: readonly (readonly [JsonObject, string])[] = [
    [pod(asking({ cpu: '1' }), half, half), ''],
    [
      pod(asking({ cpu: '800m' }), half, half),
      'spec.resources.requests[cpu]: Invalid value: "800m": must be greater than or equal to ' +
        'aggregate container requests of 1',
    ],
    [
      pod(asking({}, { cpu: '300m' }), asking({ cpu: '100m' }, { cpu: '400m' })),
      'spec.resources.containers[0][cpu].limits: Invalid value: "400m": must be less than or ' +
        'equal to pod limits of 300m',
    ],
    [
      pod(asking({}, { 'ephemeral-storage': '1Gi' }), {}),
      'spec.resources.limits[ephemeral-storage]: Unsupported value: "ephemeral-storage": ' +
        'supported values: "cpu", "hugepages-", "memory"',
    ],
  ];
  for (const [body, text] of cases) t.equal(refusal(find('pods'), body), text);
  t.end();
});
