/** Validation accepts and rejects the same objects as Kubernetes, with the same messages (K39). */
import t from 'tap';
import type { JsonObject } from '../../../machinery/object';
import type { ResourceDefinition } from '../../resource';
import { find, refusal, storedResources } from './test-support/judge';
import { validObjects } from './test-support/valid-objects';

t.test('well-known objects of every built-in kind are accepted', (t) => {
  for (const definition of storedResources) {
    const bodies = validObjects[definition.resource] ?? [];
    t.ok(bodies.length > 0, `there is an example of ${definition.resource}`);
    for (const body of bodies) {
      if (body['apiVersion'] !== undefined && body['apiVersion'] !== apiVersion(definition))
        continue;
      t.equal(refusal(definition, body), '', `${definition.resource} ${JSON.stringify(body)}`);
    }
  }
  t.end();
});

function apiVersion({ group, version }: ResourceDefinition): string {
  return group === '' ? version : `${group}/${version}`;
}

const container = { name: 'c', image: 'busybox' };
const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [container] } };
const selector = { matchLabels: { a: 'b' } };
const batch = { spec: { containers: [container], restartPolicy: 'Never' } };

/** A pod whose only container has these fields, too. */
function podWith(fields: JsonObject, spec: JsonObject = {}): JsonObject {
  return { spec: { containers: [{ ...container, ...fields }], ...spec } };
}

const dnsLabel =
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must " +
  "start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for " +
  "validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')";
const configKey =
  "a valid config key must consist of alphanumeric characters, '-', '_' or '.' (e.g. 'key.name', " +
  " or 'KEY_NAME',  or 'key-name', regex used for validation is '[-._a-zA-Z0-9]+')";

/** Objects that Kubernetes rejects, with its messages. */
const refused: readonly (readonly [resource: string, body: JsonObject, text: string])[] = [
  ['pods', { spec: {} }, 'spec.containers: Required value'],
  [
    'pods',
    { spec: { containers: [container, container] } },
    'spec.containers[1].name: Duplicate value: "c"',
  ],
  [
    'pods',
    podWith({}, { restartPolicy: 'Foo' }),
    'spec.restartPolicy: Unsupported value: "Foo": ' +
      'supported values: "Always", "OnFailure", "Never"',
  ],
  [
    'pods',
    { spec: { containers: [{ name: 'A' }] } },
    `[spec.containers[0].name: Invalid value: "A": ${dnsLabel}, ` +
      'spec.containers[0].image: Required value]',
  ],
  [
    'pods',
    podWith({ ports: [{ containerPort: 70000 }] }),
    'spec.containers[0].ports[0].containerPort: Invalid value: 70000: ' +
      'must be between 1 and 65535, inclusive',
  ],
  [
    'pods',
    podWith({ volumeMounts: [{ name: 'v', mountPath: '/v' }] }),
    'spec.containers[0].volumeMounts[0].name: Not found: "v"',
  ],
  [
    'pods',
    podWith({ resources: { requests: { cpu: '2' }, limits: { cpu: '500m' } } }),
    'spec.containers[0].resources.requests: Invalid value: "2": ' +
      'must be less than or equal to cpu limit of 500m',
  ],
  [
    'pods',
    podWith({
      env: [{ name: 'A', value: 'x', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } }],
    }),
    'spec.containers[0].env[0].valueFrom: Invalid value: "": ' +
      'may not be specified when `value` is not empty',
  ],
  [
    'pods',
    podWith({ livenessProbe: {} }),
    'spec.containers[0].livenessProbe: Required value: must specify a handler type',
  ],
  [
    'pods',
    podWith({ imagePullPolicy: 'Sometimes' }),
    'spec.containers[0].imagePullPolicy: Unsupported value: "Sometimes": ' +
      'supported values: "Always", "IfNotPresent", "Never"',
  ],
  [
    'pods',
    podWith({}, { volumes: [{ name: 'v', emptyDir: {}, hostPath: { path: '/' } }] }),
    'spec.volumes[0].hostPath: Forbidden: may not specify more than 1 volume type',
  ],
  [
    'pods',
    podWith({}, { tolerations: [{ key: '', operator: 'Equal' }] }),
    'spec.tolerations[0].operator: Invalid value: "Equal": operator must be Exists when `key` is ' +
      'empty, which means "match all values and all keys"',
  ],
  [
    'pods',
    { ...podWith({}), metadata: { finalizers: ['mine'] } },
    'metadata.finalizers[0]: Invalid value: "mine": ' +
      'name is neither a standard finalizer name nor is it fully qualified',
  ],
  [
    'deployments',
    { spec: { template } },
    '[spec.selector: Required value, spec.template.metadata.labels: Invalid value: {"a":"b"}: ' +
      '`selector` does not match template `labels`]',
  ],
  [
    'deployments',
    { spec: { selector: { matchLabels: { a: 'c' } }, template } },
    'spec.template.metadata.labels: Invalid value: {"a":"b"}: ' +
      '`selector` does not match template `labels`',
  ],
  [
    'deployments',
    { spec: { replicas: -1, selector, template } },
    'spec.replicas: Invalid value: -1: must be greater than or equal to 0',
  ],
  [
    'deployments',
    {
      spec: {
        selector,
        template: { ...template, spec: { ...template.spec, restartPolicy: 'Never' } },
      },
    },
    'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"',
  ],
  [
    'jobs',
    { spec: { template: { spec: { containers: [container] } } } },
    'spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"',
  ],
  [
    'cronjobs',
    { spec: { schedule: '* * *', jobTemplate: { spec: { template: batch } } } },
    'spec.schedule: Invalid value: "* * *": expected exactly 5 fields, found 3: [* * *]',
  ],
  [
    'cronjobs',
    { spec: { schedule: '61 * * * *', jobTemplate: { spec: { template: batch } } } },
    'spec.schedule: Invalid value: "61 * * * *": end of range (61) above maximum (59): 61',
  ],
  ['services', { spec: {} }, 'spec.ports: Required value'],
  [
    'services',
    { spec: { ports: [{ port: 80 }, { port: 81 }] } },
    '[spec.ports[0].name: Required value, spec.ports[1].name: Required value]',
  ],
  [
    'services',
    { spec: { type: 'Foo', ports: [{ port: 80 }] } },
    'spec.type: Unsupported value: "Foo": ' +
      'supported values: "ClusterIP", "ExternalName", "LoadBalancer", "NodePort"',
  ],
  [
    'services',
    { spec: { ports: [{ port: 80, nodePort: 30000 }] } },
    "spec.ports[0].nodePort: Forbidden: may not be used when `type` is 'ClusterIP'",
  ],
  [
    'services',
    { spec: { ports: ['a', 'b'].map((name) => ({ name, port: 80 })) } },
    'spec.ports[1]: Duplicate value: {"Name":"","Protocol":"TCP","AppProtocol":null,"Port":80,' +
      '"TargetPort":0,"NodePort":0}',
  ],
  ['configmaps', { data: { 'a/b': '' } }, `data[a/b]: Invalid value: "a/b": ${configKey}`],
  [
    'configmaps',
    { data: { a: 'x'.repeat(1024 * 1024 + 1) } },
    '[]: Too long: may not be more than 1048576 bytes',
  ],
  [
    'secrets',
    { type: 'kubernetes.io/tls' },
    '[data[tls.crt]: Required value, data[tls.key]: Required value]',
  ],
  [
    'ingresses',
    { spec: { rules: [{ http: { paths: [{ path: 'a', pathType: 'Exact', backend: {} }] } }] } },
    '[spec.rules[0].http.paths[0].path: Invalid value: "a": must be an absolute path, ' +
      'spec.rules[0].http.paths[0].backend: Invalid value: "": ' +
      'resource or service backend is required]',
  ],
  [
    'ingresses',
    { spec: { rules: [{ http: { paths: [{ path: '/', backend: {} }] } }] } },
    'spec.rules[0].http.paths[0].pathType: Required value: pathType must be specified',
  ],
  [
    'ingresses',
    { spec: { rules: [{ http: { paths: [{ pathType: 'exact', backend: {} }] } }] } },
    '[spec.rules[0].http.paths[0].pathType: Unsupported value: "exact": ' +
      'supported values: "Exact", "ImplementationSpecific", "Prefix", ' +
      'spec.rules[0].http.paths[0].backend: Invalid value: "": ' +
      'resource or service backend is required]',
  ],
  [
    'networkpolicies',
    { spec: { podSelector: {}, ingress: [{ from: [{}] }] } },
    'spec.ingress[0].from[0]: Required value: must specify a peer',
  ],
  [
    'endpoints',
    { subsets: [{ addresses: [{ ip: '127.0.0.1' }] }] },
    'subsets[0].addresses[0].ip: Invalid value: "127.0.0.1": ' +
      'may not be in the loopback range (127.0.0.0/8, ::1/128)',
  ],
  [
    'persistentvolumeclaims',
    { spec: {} },
    '[spec.accessModes: Required value: at least 1 access mode is required, ' +
      'spec.resources[storage]: Required value]',
  ],
  [
    'persistentvolumes',
    { spec: { capacity: { storage: '1Gi' }, accessModes: ['ReadWriteOnce'] } },
    'spec: Required value: must specify a volume type',
  ],
  [
    'storageclasses',
    { provisioner: 'a/b', reclaimPolicy: 'Recycle' },
    'reclaimPolicy: Unsupported value: "Recycle": supported values: "Delete", "Retain"',
  ],
  [
    'roles',
    { rules: [{ verbs: ['get'] }] },
    '[rules[0].apiGroups: Required value: resource rules must supply at least one api group, ' +
      'rules[0].resources: Required value: resource rules must supply at least one resource]',
  ],
  [
    'clusterrolebindings',
    { roleRef: { kind: 'Role', name: 'r' } },
    'roleRef.kind: Unsupported value: "Role": supported values: "ClusterRole"',
  ],
  [
    'events',
    { involvedObject: { namespace: 'other' } },
    'involvedObject.namespace: Invalid value: "other": does not match event.namespace',
  ],
  [
    'leases',
    { spec: { leaseDurationSeconds: 0 } },
    'spec.leaseDurationSeconds: Invalid value: 0: must be greater than 0',
  ],
  [
    'priorityclasses',
    { value: 1_000_000_001 },
    'value: Forbidden: maximum allowed value of a user defined priority is 1000000000',
  ],
  [
    'poddisruptionbudgets',
    { spec: { minAvailable: '120%' } },
    'spec.minAvailable: Invalid value: "120%": must not be greater than 100%',
  ],
  [
    'horizontalpodautoscalers',
    { spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' } } },
    '[spec.maxReplicas: Required value: must be set and greater than 0, ' +
      'spec.maxReplicas: Invalid value: 0: must be greater than or equal to `minReplicas`]',
  ],
  [
    'resourcequotas',
    { spec: { hard: { foo: '1' } } },
    '[spec.hard[foo]: Invalid value: "foo": must be a standard resource type or fully qualified, ' +
      'spec.hard[foo]: Invalid value: "foo": must be a standard resource for quota]',
  ],
  [
    'limitranges',
    { spec: { limits: [{ type: 'Pod', min: { cpu: '2' }, max: { cpu: '1' } }] } },
    'spec.limits[0].min[cpu]: Invalid value: "2": min value 2 is greater than max value 1',
  ],
  [
    'validatingwebhookconfigurations',
    { webhooks: [{ name: 'a.b', sideEffects: 'None', admissionReviewVersions: ['v1'] }] },
    '[webhooks[0].name: Invalid value: "a.b": ' +
      'should be a domain with at least three segments separated by dots, ' +
      'webhooks[0].clientConfig: Required value: exactly one of url or service is required]',
  ],
  ['nodes', { spec: { taints: [{ key: 'a' }] } }, 'metadata.taints[0].effect: Required value'],
];

t.test('invalid objects are rejected with the messages of Kubernetes (K39)', (t) => {
  for (const [name, body, text] of refused) t.equal(refusal(find(name), body), text, text);
  t.end();
});

t.test('a megabyte string is validated in linear time', (t) => {
  const signerName = 'a.'.repeat(500_000);
  const request = refusal(find('certificatesigningrequests'), { spec: { signerName } });
  t.match(request, /fully qualified domain and path/);
  const fieldRef = { fieldPath: "a['".repeat(300_000) };
  const pod = podWith({ env: [{ name: 'A', valueFrom: { fieldRef } }] });
  t.match(refusal(find('pods'), pod), /field label not supported/);
  t.end();
});
