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
    controllers: ['definition-names', 'definition-removal'],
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
  const removeV1 = async () => {
    await patch(`${CRD}/status`, { status: { storedVersions: ['v2'] } });
    await patch(CRD, { spec: { versions: versionsOf('v2') } });
    await untilStatus('v1', 404);
  };
  const findings = async () =>
    (JSON.parse((await api.get('/keelson/v1/findings')).text) as FindingPage).items;
  return { api, patch, apply, removeV1, findings };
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
  t.equal((await apply('v2')).status, 200);
  t.match(await findings(), [{ name: 'a', field: 'metadata.managedFields', remedy: /delete its/ }]);
});

t.test("a field that a manager's version lacks is a warning, and a finding", async (t) => {
  const { api, patch, apply, findings } = await start(t);
  const [v2, v1] = versionsOf('v2', 'v1');
  const properties = { spec: { type: 'string' }, added: { type: 'string' } };
  const schema = { openAPIV3Schema: { type: 'object', properties } };
  await patch(CRD, { spec: { versions: [{ ...v2, schema }, v1] } });
  const tried = () => patch(`${WIDGET}?dryRun=All`, { added: 'b' });
  await api.until(async () => 'added' in (await tried()).json);
  t.same(await findings(), [], 'an update succeeds');
  const { status, headers } = await apply('v2', { added: 'b' });
  t.equal(status, 200);
  t.match(String(headers['warning']), /in example.com\/v1, .* Kubernetes would fail an apply/);
  const expected = [/has managedFields in example.com\/v1, whose schema.* change apiVersion/];
  const found = (await findings()).map(({ message, remedy }) => `${message} ${remedy ?? ''}`);
  t.equal(found.length, 1);
  t.match(found, expected);
});

for (const withoutCache of [false, true]) {
  t.test(`it warns until the object is written (cache: ${!withoutCache})`, async (t) => {
    const { api, apply, removeV1 } = await start(t, { withoutCache });
    await removeV1();
    t.match(await api.get(widgets('v2')), {
      json: { items: [{ apiVersion: 'example.com/v2', spec: 'x' }] },
      headers: { warning: [/a Widget is stored as example.com\/v1/] },
    });
    const { status, headers } = await apply('v2');
    t.equal(status, 200);
    t.match(String(headers['warning']), /dropped the managedFields in example.com\/v1/);
    await t.resolves(api.until(async () => !('warning' in (await api.get(WIDGET)).headers)));
  });
}
