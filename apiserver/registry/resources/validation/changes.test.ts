/** Which fields of a stored object may change, and the errors for the others (K39). */
import t from 'tap';
import type { JsonObject } from '../../../machinery/object';
import { objectAt } from '../fields';
import { changeRefusal, find, refusal } from './test-support/judge';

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
      '(allow it to be set to 1 if it was previously negative)\n',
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
    "spec: Forbidden: updates to statefulset spec for fields other than 'replicas', 'ordinals', " +
      "'template', 'updateStrategy', 'revisionHistoryLimit', " +
      "'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden",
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
      '"Name":"b"}: cannot change roleRef',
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
