/** Warnings, findings and watches when a CRD's versions change. A scenario has the status codes. */
import t, { type Test } from 'tap';
import type { ApiServerOptions } from '../../api-server-options';
import type { FindingPage } from '../../control/finding-contract';
import { startTestApi } from '../../test-support/test-api';
import { versionWithSpec, widgetDefinition } from '../schema/test-support/definitions';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CRD = `${CRDS}/widgets.example.com`;
const widgets = (version: string) => `/apis/example.com/${version}/namespaces/default/widgets`;
const WIDGET = `${widgets('v2')}/a`;

const versionsOf = (...names: string[]) =>
  names.map((name, i) => ({
    ...versionWithSpec({ type: 'string' }),
    name,
    served: true,
    storage: i === 0,
  }));

/** Applies a widget as v1, and then makes v2 the storage version. */
async function start(t: Test, options: Pick<ApiServerOptions, 'withoutCache'> = {}) {
  const api = await startTestApi(t, {
    ...options,
    controllers: [
      'definition-names',
      'definition-removal',
      'garbage-collection',
      'namespace-deletion',
    ],
    control: { faults: true },
  });
  const patch = (url: string, body: object) => api.patch(url, 'merge', body);
  const apply = (version: string, fields = {}) => {
    const widget = {
      apiVersion: `example.com/${version}`,
      kind: 'Widget',
      metadata: { name: 'a' },
      spec: 'x',
      ...fields,
    };
    return api.apply(`${widgets(version)}/a`, 'm', widget);
  };
  const untilStatus = (version: string, status: number) =>
    api.until(async () => (await api.get(widgets(version))).status === status, `status ${status}`);
  await api.post(CRDS, widgetDefinition(versionsOf('v1')));
  await untilStatus('v1', 200);
  await apply('v1');
  await patch(CRD, { spec: { versions: versionsOf('v2', 'v1') } });
  await untilStatus('v2', 200);
  const removeV1 = async (spec: object = {}) => {
    await patch(`${CRD}/status`, { status: { storedVersions: ['v2'] } });
    await patch(CRD, { spec: { versions: versionsOf('v2'), ...spec } });
    await untilStatus('v1', 404);
  };
  const findings = async () =>
    (JSON.parse((await api.get('/keelson/v1/findings')).text) as FindingPage).items;
  return { api, patch, apply, removeV1, untilStatus, findings };
}

t.test('a complete migration is no finding', async (t) => {
  const { api, patch, apply, removeV1, findings } = await start(t);
  await patch(WIDGET, { metadata: { managedFields: [{}] } });
  await removeV1();
  t.equal((await api.get(widgets('v2'))).status, 200);
  t.equal((await apply('v2')).status, 200);
  t.same(await findings(), []);
});

t.test('an object that was not rewritten is a finding', async (t) => {
  const { api, removeV1, findings } = await start(t);
  await removeV1();
  t.equal((await api.get(widgets('v2').replace('default', 'other'))).status, 200);
  const message = /^widgets.example.com default\/a is stored as example.com\/v1/;
  t.match(await findings(), [
    { kind: 'broken-migration', message, remedy: /Put the version back/ },
  ]);
});

t.test('a manager that was left behind is a finding', async (t) => {
  const { patch, apply, removeV1, findings } = await start(t);
  await patch(WIDGET, {});
  await removeV1();
  const message = 'request to convert CR to an invalid group/version: example.com/v1';
  t.match(await apply('v2'), { status: 500, json: { message } });
  t.match(await findings(), [{ name: 'a', field: 'metadata.managedFields', remedy: /delete its/ }]);
});

t.test("a field that a manager's version lacks fails an apply, and is a finding", async (t) => {
  const { api, patch, apply, findings } = await start(t);
  const [v2, v1] = versionsOf('v2', 'v1');
  const properties = { spec: { type: 'string' }, added: { type: 'string' } };
  const schema = { openAPIV3Schema: { type: 'object', properties } };
  await patch(CRD, { spec: { versions: [{ ...v2, schema }, v1] } });
  const tried = () => patch(`${WIDGET}?dryRun=All`, { added: 'b' });
  await api.until(async () => 'added' in (await tried()).json);
  t.same(await findings(), [], 'an update succeeds');
  const { status, headers, json } = await apply('v2', { added: 'b' });
  t.equal(status, 500);
  t.match(
    json.message,
    /^failed to prune fields: .* version: \.added: field not declared in schema$/,
  );
  t.match(String(headers['warning']), /in example.com\/v1, .* An apply fails/);
  const expected = [/has managedFields in example.com\/v1, whose schema.* change apiVersion/];
  const found = (await findings()).map(({ message, remedy }) => `${message} ${remedy ?? ''}`);
  t.equal(found.length, 1);
  t.match(found, expected);
});

for (const withoutCache of [false, true]) {
  t.test(`it warns until the object is written (cache: ${!withoutCache})`, async (t) => {
    const { api, patch, apply, removeV1 } = await start(t, { withoutCache });
    await removeV1();
    t.match(await api.get(widgets('v2')), {
      json: { items: [{ apiVersion: 'example.com/v2', spec: 'x' }] },
      headers: { warning: [/a Widget is stored as example.com\/v1/] },
    });
    const { status, headers } = await patch(WIDGET, {});
    t.equal(status, 200);
    t.match(
      String(headers['warning']),
      /managedFields in example.com\/v1, which the CRD no longer/,
    );
    t.equal((await apply('v2')).status, 200, 'the patch has dropped the entry');
    await t.resolves(api.until(async () => !('warning' in (await api.get(WIDGET)).headers)));
  });
}

const schema = { openAPIV3Schema: { type: 'object', properties: { renamed: { type: 'string' } } } };
const RENAMED = { versions: [{ ...versionsOf('v2')[0], schema }] };
const webhook = { conversionReviewVersions: ['v1'], clientConfig: { url: 'https://127.0.0.1:1' } };

for (const [why, spec] of Object.entries({
  'would lose a field': RENAMED,
  'needs its webhook': { conversion: { strategy: 'Webhook', webhook } },
})) {
  t.test(`an object that ${why} is not served until its version is back`, async (t) => {
    const { api, patch, apply, removeV1, untilStatus, findings } = await start(t);
    await removeV1(spec);
    const message = 'request to convert CR from an invalid group/version: example.com/v1';
    const failure = {
      status: 500,
      json: { message },
      headers: { warning: [/restore the version/] },
    };
    t.match(await api.get(WIDGET), failure);
    t.match(await api.get(widgets('v2')), failure);
    t.match(await patch(WIDGET, { metadata: { labels: { a: 'b' } } }), failure);
    t.match(await apply('v2', { spec: undefined }), failure);
    const watch = await api.watch(`${widgets('v2')}?watch=1`);
    t.match(await watch.next(), { type: 'ERROR', object: { code: 500, message } });
    t.equal((await api.delete(`${WIDGET}?dryRun=All`)).status, 200);
    t.match(await api.get(`${WIDGET}?resourceVersion=0`), failure, 'a deletion caches nothing');
    t.match(await findings(), [{ kind: 'broken-migration', name: 'a' }]);
    const conversion = { strategy: 'None', webhook: null };
    await patch(CRD, { spec: { versions: versionsOf('v2', 'v1'), conversion } });
    await untilStatus('v1', 200);
    t.equal((await api.get(WIDGET)).json['spec'], 'x');
  });
}

t.test('such an object can be deleted, and loses nothing while a finalizer holds it', async (t) => {
  const { api, patch, removeV1, untilStatus } = await start(t);
  const owners = '/api/v1/namespaces/default/configmaps';
  const { uid } = (await api.post(owners, { metadata: { name: 'owner' } })).json.metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }];
  const managedFields = (await api.get(WIDGET)).json.metadata.managedFields;
  await api.post('/api/v1/namespaces', { metadata: { name: 'other' } });
  for (const [path, more] of Object.entries({
    'default/held': { finalizers: ['example.com/hold'], ownerReferences, managedFields },
    'other/b': {},
  })) {
    const [namespace, name] = path.split('/');
    const metadata = { name, namespace, uid: path, ...more };
    const value = JSON.stringify({
      kind: 'Widget',
      apiVersion: 'example.com/v1',
      metadata,
      spec: 'x',
    });
    const key = `/registry/example.com/widgets/${path}`;
    await api.kv.commit([{ key: Buffer.from(key), value: Buffer.from(value) }]);
  }
  await removeV1(RENAMED);
  const held = `${widgets('v2')}/held`;
  await api.delete(`${owners}/owner`, { propagationPolicy: 'Orphan' });
  await api.untilGone(`${owners}/owner`);
  t.equal((await api.delete(held)).status, 200);
  await api.delete(WIDGET, { propagationPolicy: 'Foreground' });
  await api.untilGone(WIDGET);
  await api.delete('/api/v1/namespaces/other');
  await api.untilGone('/api/v1/namespaces/other');
  await patch(CRD, { spec: { versions: versionsOf('v2', 'v1') } });
  await untilStatus('v1', 200);
  const { json } = await api.get(held);
  t.hasStrict(json, { spec: 'x', metadata: { ownerReferences: undefined, managedFields } });
  t.ok('deletionTimestamp' in json.metadata);
});
