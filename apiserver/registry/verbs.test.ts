/** Responses of the generic verbs where a kind has a rule of its own. */
import t from 'tap';
import { startTestApi } from '../test-support/test-api';
import { testPki } from '../test-support/test-server';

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
