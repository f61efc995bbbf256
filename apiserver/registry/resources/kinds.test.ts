/** The table of built-in kinds, and what they add to new objects. */
import t from 'tap';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { builtTypesOf } from '../../schema/test-support/built-types';
import type { BuiltinKind } from './builtin-kind';
import { without } from './defaults/fill';
import { dropping, gated } from './gated-fields';
import { listAt, objectAt, textAt } from './fields';
import * as kinds from './kinds';
import { kindWith } from './builtin-kind';
import { featureGatesOf } from '../../features';
import { complete, find } from './validation/test-support/judge';

const gates = featureGatesOf();

t.test('each stored kind has one description, and each description a served kind', (t) => {
  const idOf = ({ group, kind }: { group: string; kind: string }) => `${group}/${kind}`;
  const stored = builtTypesOf('latest')
    .resources.filter(({ verbs }) => verbs.includes('watch'))
    .map(idOf);
  t.strictSame(
    Object.values(kinds)
      .map((kind) => idOf(kindWith(kind, gates)))
      .sort(),
    [...new Set(stored), '/ComponentStatus'].sort(),
  );
  t.end();
});

t.test('the selectable fields of built-in kinds, and their values (K24)', (t) => {
  const object = {
    metadata: { name: 'a' },
    spec: { hostNetwork: true, nodeName: 'n' },
    status: { podIPs: [{ ip: '10.0.0.1' }, { ip: 'fd00::1' }] },
    involvedObject: { name: 'p' },
    reportingComponent: 'kubelet',
  };
  const valuesOf = ({ selectableFields = [] }: BuiltinKind) =>
    Object.fromEntries(selectableFields.map((field) => [field.name, field.valueOf(object)]));
  t.has(valuesOf(kinds.podKind(gates)), {
    'spec.hostNetwork': 'true',
    'spec.nodeName': 'n',
    'status.podIPs': '10.0.0.1,fd00::1',
    'status.phase': '',
  });
  t.strictSame(valuesOf(kinds.nodeKind(gates)), { 'spec.unschedulable': 'false' });
  t.strictSame(valuesOf(kinds.deploymentKind(gates)), {});
  t.has(valuesOf(kinds.coreEventKind), { source: 'kubelet', 'involvedObject.name': 'p' });
  t.notOk('regarding.name' in valuesOf(kinds.coreEventKind));
  t.equal(valuesOf(kinds.eventKind)['regarding.name'], 'p');
  t.end();
});

t.test('a gated field is dropped, unless its gate is on or the stored object has it', (t) => {
  const drop = dropping([
    gated('GenericWorkload', without('status')),
    gated('RelaxedServiceNameValidation', without('spec')),
  ]);
  const object = { metadata: {}, spec: 1, status: 1 };
  t.strictSame(drop(object, undefined, { gates }), { metadata: {}, spec: 1 });
  t.strictSame(drop(object, { metadata: {} }, { gates }), { metadata: {}, spec: 1 });
  t.strictSame(drop(object, { metadata: {}, status: 2 }, { gates }), object);
  t.end();
});

// What the server writes into new objects, beyond what `resources.test.ts` covers (K42, K88).

const added = (name: string, body: JsonObject): JsonObject => complete(find(name), body);
const container = { name: 'c', image: 'busybox' };

t.test('a Job selects pods by its uid, unless it has its own selector', (t) => {
  const template = { spec: { containers: [container], restartPolicy: 'Never' } };
  const job = added('jobs', { metadata: { name: 'j', uid: 'u' }, spec: { template } });
  const uid = { 'batch.kubernetes.io/controller-uid': 'u' };
  t.strictSame(objectAt(job, 'spec', 'selector'), { matchLabels: uid });
  t.strictSame(objectAt(job, 'spec', 'template', 'metadata', 'labels'), {
    ...uid,
    'batch.kubernetes.io/job-name': 'j',
    'controller-uid': 'u',
    'job-name': 'j',
  });
  const own = { manualSelector: true, selector: { matchLabels: { a: 'b' } } };
  const manual = added('jobs', { spec: { ...own, template } });
  t.strictSame(objectAt(manual, 'spec', 'selector'), own.selector);
  t.end();
});

t.test('the server, not the client, sets the requester of a certificate', (t) => {
  const spec = { request: 'YQ==', signerName: 'a/b', usages: ['any'], username: 'root' };
  const request = added('certificatesigningrequests', { spec });
  t.equal(textAt(request, 'spec', 'username'), 'jane');
  t.end();
});

t.test('a pod with scheduling gates gets a condition that reports them', (t) => {
  const spec = { containers: [container], schedulingGates: [{ name: 'a/b' }] };
  t.match(listAt(added('pods', { spec }), 'status', 'conditions'), [
    { type: 'PodScheduled', status: 'False', reason: 'SchedulingGated' },
  ]);
  t.end();
});

t.test('the default image pull policy depends on the tag', (t) => {
  const images = {
    a: 'Always',
    'a:latest': 'Always',
    'r:5000/a': 'Always',
    'a:1': 'IfNotPresent',
    'a@sha256:0': 'IfNotPresent',
  };
  for (const [image, policy] of Object.entries(images)) {
    const pod = added('pods', { spec: { containers: [{ ...container, image }] } });
    t.equal(textAt(listAt(pod, 'spec', 'containers')[0], 'imagePullPolicy'), policy, image);
  }
  t.end();
});

t.test("an autoscaler's missing scaling behavior is defaulted", (t) => {
  const spec = {
    scaleTargetRef: { kind: 'Deployment', name: 'a' },
    maxReplicas: 3,
    behavior: { scaleUp: { selectPolicy: 'Min' } },
  };
  const autoscaler = added('horizontalpodautoscalers', { spec });
  t.match(objectAt(autoscaler, 'spec', 'behavior'), {
    scaleUp: { selectPolicy: 'Min', stabilizationWindowSeconds: 0 },
    scaleDown: { selectPolicy: 'Max', policies: [{ type: 'Percent', value: 100 }] },
  });
  t.end();
});

t.test('an externally reachable Service gets a default externalTrafficPolicy', (t) => {
  const ports = [{ port: 80 }];
  const policyOf = (spec: JsonObject): string =>
    textAt(added('services', { spec: { ports, ...spec } }), 'spec', 'externalTrafficPolicy');
  t.equal(policyOf({}), '');
  t.equal(policyOf({ externalIPs: ['1.2.3.4'] }), 'Cluster');
  t.equal(policyOf({ type: 'NodePort' }), 'Cluster');
  t.end();
});

t.test('after an upgrade, an object may keep an ambiguous address but not gain one', (t) => {
  const service = (...externalIPs: string[]) => ({
    metadata: {},
    spec: {
      type: 'ExternalName',
      externalName: 'a.example.com',
      sessionAffinity: 'None',
      externalIPs,
    },
  });
  const fieldsOf = (object: KubernetesObject, old?: KubernetesObject) =>
    kinds
      .serviceKind(gates)
      .validate?.(object, old)
      .map(({ field }) => field);
  const stored = service('192.0.02.1');
  t.strictSame(fieldsOf(stored), ['spec.externalIPs[0]']);
  t.strictSame(fieldsOf(service('192.0.02.2', '192.0.02.1'), stored), ['spec.externalIPs[0]']);
  t.end();
});

t.test('before 1.36, tables show no architecture and no default IngressClass', (t) => {
  const annotations = { 'ingressclass.kubernetes.io/is-default-class': 'true' };
  const object = {
    metadata: { name: 'a', annotations },
    status: { nodeInfo: { architecture: 'arm64' } },
  };
  for (const kind of [kinds.nodeKind, kinds.ingressClassKind]) {
    const rowIn = (kubernetesVersion: string) =>
      kind(featureGatesOf({ kubernetesVersion })).printer?.cells(object, 0).join();
    t.notMatch(rowIn('1.35'), /arm64|default/);
    t.match(rowIn('1.36'), /\((arm64|default)\)/);
  }
  t.end();
});

t.test('before 1.33, the node affinity of a volume may have any values', (t) => {
  const matchExpressions = [{ key: 'a', operator: 'In', values: ['-'] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const errorsIn = (kubernetesVersion: string) =>
    kinds
      .persistentVolumeKind(featureGatesOf({ kubernetesVersion }))
      .validate?.({ metadata: {}, spec: { nodeAffinity } })
      .filter(({ field }) => field.startsWith('spec.nodeAffinity'));
  t.equal(errorsIn('1.32')?.length, 0);
  t.equal(errorsIn('1.33')?.length, 1);
  t.end();
});
