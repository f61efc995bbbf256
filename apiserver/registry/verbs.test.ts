/** Responses of the generic verbs in special cases. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import type { Status } from '../machinery/status';
import { startTestApi } from '../test-support/test-api';
import { testPki } from '../test-support/test-server';

// Responses of the generic verbs where a kind has a rule of its own.

const CORE = '/api/v1/namespaces/default';
const metadata = { name: 'a' };

t.test('verbs', async (t) => {
  const api = await startTestApi(t);

  await t.test('an object with very many errors gets a 422 of bounded size', async (t) => {
    const controller = { apiVersion: 'v1', kind: 'Pod', name: 'p', controller: true };
    for (const [owner, length] of [
      [controller, 1100],
      [{}, 50_000],
    ] as const) {
      const ownerReferences = Array.from({ length }, (_, i) => ({ ...owner, uid: String(i) }));
      const { status, text } = await api.post(`${CORE}/configmaps`, {
        metadata: { ...metadata, ownerReferences },
      });
      t.equal(status, 422);
      t.ok(text.length < 2 ** 20, `${text.length} characters`);
    }
  });

  await t.test('an unbound pod is marked and then removed', async (t) => {
    const spec = { containers: [{ name: 'c', image: 'i' }] };
    const { json } = await api.post(`${CORE}/pods`, { metadata, spec });
    const watch = await api.watch(
      `${CORE}/pods?watch=1&resourceVersion=${json.metadata.resourceVersion}`,
    );
    const object = { metadata: { generation: 2, deletionGracePeriodSeconds: 0 } };
    t.has((await api.delete(`${CORE}/pods/a?dryRun=All`)).json, object);
    t.has((await api.delete(`${CORE}/pods/a`)).json, object);
    t.has(await watch.next(), { type: 'MODIFIED', object });
    t.has(await watch.next(), { type: 'DELETED', object });
  });

  await t.test(
    'deleting returns a Service, and is denied for a system priority class',
    async (t) => {
      await api.post(`${CORE}/services`, { metadata, spec: { clusterIP: 'None' } });
      t.equal((await api.delete(`${CORE}/services/a`)).json.kind, 'Service');
      const systemClass = '/apis/scheduling.k8s.io/v1/priorityclasses/system-node-critical';
      t.equal((await api.delete(systemClass)).status, 403);
    },
  );

  await t.test('a different uid is a conflict in a PUT, and invalid in a patch', async (t) => {
    await api.post(`${CORE}/configmaps`, { metadata });
    const body = { metadata: { ...metadata, uid: 'other' } };
    t.equal((await api.put(`${CORE}/configmaps/a`, body)).status, 409);
    t.equal((await api.patch(`${CORE}/configmaps/a`, 'merge', body)).status, 422);
  });

  await t.test('each resource has its own selectors', async (t) => {
    for (const [url, status] of [
      [`${CORE}/pods?fieldSelector=spec.host=a`, 200],
      [`${CORE}/pods?labelSelector=a+in+()`, 200],
      ['/api/v1/persistentvolumes?fieldSelector=metadata.namespace=', 200],
      ['/api/v1/nodes?fieldSelector=metadata.namespace=', 400],
      ['/apis/resource.k8s.io/v1/resourceslices?fieldSelector=spec.driver=a', 200],
      ['/apis/events.k8s.io/v1/events?fieldSelector=regarding.name=a', 200],
      ['/apis/events.k8s.io/v1/events?fieldSelector=involvedObject.name=a', 400],
    ] as const) {
      t.equal((await api.get(url)).status, status, url);
    }
  });

  await t.test('a TLS Secret warns unless its key belongs to its certificate', async (t) => {
    const { serving, client } = await testPki();
    for (const [certificate, key, warning] of [
      [serving.certificate, serving.key, /^$/],
      [serving.certificate, client.key, /private key does not match public key/],
      [serving.key, serving.certificate, /PEM inputs may have been switched/],
    ] as const) {
      const stringData = { 'tls.crt': certificate, 'tls.key': key };
      const secret = { metadata, type: 'kubernetes.io/tls', stringData };
      const { status, headers } = await api.post(`${CORE}/secrets?dryRun=All`, secret);
      t.equal(status, 201);
      t.match(String(headers['warning'] ?? ''), warning);
    }
  });

  // kube-apiserver 1.34 lacks these, so the comparison with it does not cover them.
  await t.test('mutating policies and declared node features are validated', async (t) => {
    const policies = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
    const rule = {
      apiGroups: ['a'],
      apiVersions: ['v1'],
      resources: ['b'],
      operations: ['DELETE'],
    };
    const spec = {
      matchConstraints: { resourceRules: [rule] },
      mutations: [{ patchType: 'JSONPatch' }],
    };
    const { message } = (await api.post(policies, { metadata, spec })).json;
    t.match(message, 'resourceRules.operations: Unsupported value: "DELETE"');
    t.match(message, 'spec.mutations[0].jsonPatch: Required value');
    t.match(message, 'spec.reinvocationPolicy: Required value');
    const node = { metadata, status: { declaredFeatures: ['B', 'A'] } };
    t.match((await api.post('/api/v1/nodes', node)).json.message, 'must be sorted alphabetically');
  });
});

// The kind and group in the details of errors. The expected values are kube-apiserver's.

t.test('an error names the kind or resource that Kubernetes names (K39)', async (t) => {
  const api = await startTestApi(t);
  const metadata = { name: 'a' };
  const events = '/apis/events.k8s.io/v1/namespaces/default/events';
  const controllers = '/api/v1/namespaces/default/replicationcontrollers';
  const event = {
    metadata,
    eventTime: '2020-01-01T00:00:00.000000Z',
    type: 'Normal',
    reason: 'a',
    action: 'a',
    reportingController: 'a',
    reportingInstance: 'a',
  };
  const spec = { containers: [{ name: 'c', image: 'i' }] };
  await api.post(events, event);
  await api.post('/api/v1/namespaces', { metadata });
  await api.post(controllers, {
    metadata,
    spec: { template: { metadata: { labels: { a: 'b' } }, spec } },
  });
  const otherUid = { preconditions: { uid: 'x' } };
  const responses = [
    await api.post(events, event),
    await api.delete(`${events}/b`),
    await api.delete(`${events}/a`, otherUid),
    await api.delete('/api/v1/namespaces/a', otherUid),
    await api.patch(`${controllers}/a/scale`, 'merge', { metadata: { uid: 'x' } }),
  ];
  t.strictSame(
    responses.map(({ status, text }) => [status, (JSON.parse(text) as Status).details]),
    [
      [409, { name: 'a', group: 'events.k8s.io', kind: 'events' }],
      [404, { name: 'b', group: 'events.k8s.io', kind: 'events' }],
      [409, { name: 'a', kind: 'Event' }],
      [409, { name: 'a', kind: 'namespaces' }],
      [409, { name: 'a', kind: 'replicationcontrollers/scale' }],
    ],
  );
});

// Objects that an earlier release stored, and that today's rules reject, stay manageable.

const template = {
  metadata: { labels: { app: 'a' } },
  spec: { containers: [{ name: 'c', image: 'i' }] },
};

const stored = [
  {
    key: 'persistentvolumeclaims',
    path: '/api/v1/namespaces/default/persistentvolumeclaims',
    object: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec: {} },
    worse: { spec: { volumeMode: 'Other' } },
  },
  {
    // Its name has a dot, and it lacks every default.
    key: 'statefulsets',
    path: '/apis/apps/v1/namespaces/default/statefulsets',
    object: {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      spec: { selector: { matchLabels: { app: 'a' } }, template },
    },
    worse: { spec: { serviceName: 'immutable' } },
  },
  {
    key: 'ingress',
    path: '/apis/networking.k8s.io/v1/namespaces/default/ingresses',
    object: {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      spec: { rules: [{ host: 'Bad' }] },
    },
    worse: { spec: { rules: [{ host: 'Worse' }] } },
  },
];

t.test('an invalid stored object can be labelled, finalized and deleted', async (t) => {
  const api = await startTestApi(t);
  for (const { key, path, object, worse } of stored) {
    const url = `${path}/old.one`;
    const created = await api.post(path, { ...object, metadata: { name: 'old.one' } });
    t.equal(created.status, 422, `${key}: rejected as a new object`);
    const finalizers = ['example.com/hold', 'unqualified'];
    const metadata = { name: 'old.one', namespace: 'default', uid: 'u', generation: 1, finalizers };
    const value = utf8(JSON.stringify({ ...object, metadata }));
    await api.kv.commit([{ key: utf8(`/registry/${key}/default/old.one`), value }]);

    const labelled = await api.patch(url, 'merge', { metadata: { labels: { a: 'b' } } });
    t.match(labelled.json, { metadata: { labels: { a: 'b' }, generation: 1 } });
    t.equal((await api.put(url, labelled.json)).status, 200);
    t.equal((await api.patch(url, 'merge', worse)).status, 422, 'a new error is rejected');
    t.equal((await api.delete(url)).status, 200);
    for (const finalizer of finalizers) {
      const removal = [{ op: 'remove', path: '/metadata/finalizers/0' }];
      t.equal((await api.patch(url, 'json', removal)).status, 200, `removes ${finalizer}`);
    }
    t.equal((await api.get(url)).status, 404);
  }
});
