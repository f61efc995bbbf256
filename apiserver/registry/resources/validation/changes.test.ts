/** Validation of changes to stored objects. */
import fc from 'fast-check';
import t from 'tap';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import { objectAt } from '../fields';
import {
  changeRefusal,
  find,
  refusal,
  statusRefusal,
  storedResources,
  types,
} from './test-support/judge';

// Which fields of a stored object may change, and the errors for the others (K39).

const container = { name: 'c', image: 'busybox' };
const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [container] } };
const selector = { matchLabels: { a: 'b' } };

/** A pod whose only container has these fields, too. */
function podWith(fields: JsonObject, spec: JsonObject = {}): JsonObject {
  return { spec: { containers: [{ ...container, ...fields }], ...spec } };
}

const deployment: JsonObject = { spec: { selector, template } };
const statefulSet: JsonObject = { spec: { selector, serviceName: 'a', template } };
const other = { matchLabels: { a: 'b', c: 'd' } };
const doubleLabels = { metadata: { labels: { a: 'b', c: 'd' } }, spec: template.spec };
const binding = (name: string): JsonObject => ({ roleRef: { kind: 'ClusterRole', name } });
const claim = (storage: string): JsonObject => ({
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage } } },
});
const port = { name: 'a', port: 80, protocol: 'TCP', targetPort: 80 };
const given = { clusterIP: '10.96.0.9', clusterIPs: ['10.96.0.9'] };

/** Changes and their Kubernetes error messages; an empty message means accepted. */
const changes: readonly (readonly [
  resource: string,
  before: JsonObject,
  after: JsonObject,
  text: string,
])[] = [
  ['pods', podWith({}), podWith({ image: 'other' }), ''],
  ['pods', podWith({}), podWith({}, { activeDeadlineSeconds: 5 }), ''],
  [
    'pods',
    podWith({}),
    { spec: { containers: [container, { ...container, name: 'd' }] } },
    'spec.containers: Forbidden: pod updates may not add or remove containers',
  ],
  [
    'pods',
    podWith({}, { activeDeadlineSeconds: 5 }),
    podWith({}, { activeDeadlineSeconds: 6 }),
    'spec.activeDeadlineSeconds: Invalid value: 6: must be less than or equal to previous value',
  ],
  [
    'pods',
    podWith({}),
    podWith({ command: ['a'] }),
    'spec: Forbidden: pod updates may not change fields other than ' +
      '`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,' +
      '`spec.tolerations` (only additions to existing tolerations),' +
      '`spec.terminationGracePeriodSeconds` ' +
      '(allow it to be set to 1 if it was previously negative),' +
      '`spec.schedulingGates` (only deletions of existing scheduling gates),' +
      '`spec.nodeSelector` (only additions, and only while the pod has scheduling gates),' +
      '`spec.affinity.nodeAffinity` (only while the pod has scheduling gates)\n',
  ],
  [
    'deployments',
    deployment,
    { spec: { selector: other, template: doubleLabels } },
    'spec.selector: Invalid value: {"matchLabels":{"a":"b","c":"d"}}: field is immutable',
  ],
  ['statefulsets', statefulSet, { spec: { ...objectAt(statefulSet, 'spec'), replicas: 3 } }, ''],
  [
    'statefulsets',
    statefulSet,
    { spec: { ...objectAt(statefulSet, 'spec'), serviceName: 'b' } },
    'spec.serviceName: Invalid value: "b": field is immutable',
  ],
  [
    'configmaps',
    { immutable: true, data: { a: 'b' } },
    { immutable: true, data: { a: 'c' } },
    'data: Forbidden: field is immutable when `immutable` is set',
  ],
  ['secrets', { type: 'a' }, { type: 'b' }, 'type: Invalid value: "b": field is immutable'],
  [
    'rolebindings',
    binding('a'),
    binding('b'),
    'roleRef: Invalid value: {"APIGroup":"rbac.authorization.k8s.io","Kind":"ClusterRole",' +
      '"Name":"b"}: field is immutable',
  ],
  [
    'storageclasses',
    { provisioner: 'a/b' },
    { provisioner: 'a/b', parameters: { a: 'b' } },
    'parameters: Invalid value: {"a":"b"}: field is immutable',
  ],
  [
    'priorityclasses',
    { value: 1 },
    { value: 2 },
    'value: Forbidden: may not be changed in an update.',
  ],
  [
    'persistentvolumeclaims',
    claim('2Gi'),
    claim('1Gi'),
    'spec: Forbidden: spec is immutable after creation except resources.requests and ' +
      'volumeAttributesClassName for bound claims\n',
  ],
  ['services', { spec: { ...given, ports: [port] } }, { spec: { ports: [port] } }, ''],
  [
    'services',
    { spec: { ...given, ports: [port] } },
    { spec: { clusterIP: '10.96.0.10', ports: [port] } },
    'spec.clusterIPs[0]: Invalid value: ["10.96.0.10"]: may not change once set',
  ],
  [
    'services',
    { spec: { ...given, type: 'NodePort', ports: [{ ...port, nodePort: 30001 }] } },
    { spec: { ...given, externalTrafficPolicy: 'Cluster', ports: [{ ...port, nodePort: 30001 }] } },
    '',
  ],
  [
    'services',
    { spec: { ...given, ports: [port] } },
    { spec: { ...given, type: 'ExternalName', externalName: 'a.b', ports: [port] } },
    '',
  ],
];

t.test('an update may change only the fields that Kubernetes allows', (t) => {
  for (const [name, before, after, text] of changes) {
    t.equal(changeRefusal(find(name), before, after), text, `${name}: ${text}`);
  }
  t.end();
});

t.test('long lists are validated in linear time, not pairwise', (t) => {
  const each = <T>(make: (i: number) => T): T[] =>
    Array.from({ length: 40_000 }, (_, i) => make(i + 1));
  const tolerations = each((i) => ({ key: `k${i}`, operator: 'Exists' }));
  const image = { image: 'other' };
  t.equal(
    changeRefusal(find('pods'), podWith({}, { tolerations }), podWith(image, { tolerations })),
    '',
  );
  const ports = each((i) => ({ name: `p${i}`, port: i }));
  t.equal(changeRefusal(find('services'), { spec: { ports } }, { spec: { ports } }), '');
  const volumes = each((i) => ({ name: `v${i}`, emptyDir: {} }));
  const volumeClaimTemplates = each((i) => ({ metadata: { name: `c${i}` }, ...claim('1Gi') }));
  const spec = { ...template.spec, volumes };
  const set = { selector, serviceName: 'a', template: { ...template, spec }, volumeClaimTemplates };
  t.equal(refusal(find('statefulsets'), { spec: set }), '');
  t.end();
});

// Validation of writes through /status, and of pod-level resources (K39, K46).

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

// Validators see whatever the schema lets through, and objects stored by older versions.

/** Strings that get past a validator's first format check. */
const words = ['', 'a', 'None', '1', '-1', '10.0.0.1', '::1', 'a/b', '1Gi', '50%', '* * * * *'];

const anyText = fc.oneof(fc.constantFrom(...words), fc.string({ maxLength: 5 }));
const anyQuantity = fc.constantFrom('0', '-1', '500m', '1Gi');
const formats: Readonly<Record<string, string>> = {
  byte: 'YQ==',
  'date-time': '2026-01-01T00:00:00.000000Z',
};
const anyNumber = fc.constantFrom(-1, 0, 1, 80, 70_000);

/** Arbitrary values of a schema. Deeper levels have fewer fields, so that recursion ends. */
function valueOf(schema: StructuralSchema, depth: number): fc.Arbitrary<Json> {
  if (schema.$ref?.endsWith('.Quantity') === true) return anyQuantity;
  if (schema.$ref !== undefined) return valueOf(types.definition(schema.$ref) ?? {}, depth);
  if (schema['x-kubernetes-int-or-string'] === true) return fc.oneof(anyNumber, anyText);
  switch (schema.type) {
    case 'array':
      return fc.array(valueOf(schema.items ?? {}, depth), { maxLength: 2 });
    case 'boolean':
      return fc.boolean();
    case 'integer':
    case 'number':
      return anyNumber;
    case 'string': {
      const text = formats[schema.format ?? ''];
      return text === undefined ? anyText : fc.constant(text);
    }
    default:
      return objectOf(schema, depth);
  }
}

function objectOf(schema: StructuralSchema, depth: number): fc.Arbitrary<JsonObject> {
  if (depth === 0) return fc.constant({});
  if (typeof schema.additionalProperties === 'object') {
    return fc.dictionary(anyText, valueOf(schema.additionalProperties, depth - 1), { maxKeys: 2 });
  }
  const names = Object.keys(schema.properties ?? {});
  if (names.length === 0) return fc.constant({});
  return fc.subarray(names).chain((chosen) => {
    const fields = chosen.map((name) => [
      name,
      valueOf(schema.properties?.[name] ?? {}, depth - 1),
    ]);
    return fc.record(Object.fromEntries(fields) as Record<string, fc.Arbitrary<Json>>);
  });
}

t.test('no object that its schema allows makes a validator throw', (t) => {
  for (const definition of storedResources) {
    const schema = types.definition(types.schemaName(definition) ?? '') ?? {};
    const body = objectOf(schema, 9);
    const property = fc.property(body, body, (before, after) => {
      refusal(definition, before);
      changeRefusal(definition, before, after);
    });
    t.doesNotThrow(() => fc.assert(property, { numRuns: 50 }), definition.resource);
  }
  t.end();
});
