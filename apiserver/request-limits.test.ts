/** The limits on what a request becomes. `cluster-test/hostile-sizes` searches for missing ones. */
import t from 'tap';
import { LimitRanger } from './admission/plugins/limit-ranger';
import { keysIn } from './machinery/list-keys';
import { checkObjectSize, OBJECT_VALUES_MAX } from './machinery/size-budget';
import { PROTOBUF_TYPE } from './schema';
import { FieldWriter } from './schema/protobuf/codec';
import {
  DEFINITIONS,
  entry,
  listOf,
  startWith,
  times,
  versionWith,
  WIDGETS,
} from './test-support/large-requests';
import { startTestApi, type TestApi, type TestBody } from './test-support/test-api';
import { widget } from './test-support/widgets';
import { decodeResponse } from './webhook/response';

const PODS = '/api/v1/namespaces/default/pods';
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const HELD = { name: 'a', finalizers: ['example.com/hold'] };

function tooLarge(what: string, limit: string): object {
  const message = `Request entity too large: ${what} would exceed the limit of ${limit}`;
  return { code: 413, reason: 'RequestEntityTooLarge', message };
}

/** Replaces the schema, and waits until it is in use. */
async function redefine(api: TestApi, properties: object): Promise<void> {
  const versions = [versionWith({ ...properties, isNew: { type: 'boolean' } })];
  await api.patch(`${DEFINITIONS}/widgets.example.com`, 'merge', { spec: { versions } });
  const probe = widget('probe', { isNew: true });
  await api.until(
    async () => 'isNew' in (await api.post(`${WIDGETS}?dryRun=All`, probe)).json.spec,
  );
}

async function isRemovable(api: TestApi, path: string): Promise<boolean> {
  await api.delete(path);
  await api.patch(path, 'merge', { metadata: { finalizers: null } });
  return (await api.get(path)).status === 404;
}

t.test('an object is limited with its zero values and defaults', async (t) => {
  const api = await startTestApi(t);
  const pod = (count: number, item: unknown): TestBody => ({
    metadata: { name: 'a' },
    spec: { containers: times(count, () => item) },
  });
  const zeroValues = tooLarge("the object's defaults", '800000 values');
  t.match((await api.post(PODS, pod(400_001, {}))).json, zeroValues);
  t.match((await api.post(PODS, pod(300_000, null))).json, zeroValues);
  t.match((await api.post(PODS, pod(170_000, {}))).json, tooLarge('the object', '800000 values'));

  const out = new FieldWriter();
  out.message(2, () => out.message(2, () => times(400_001, () => out.message(2, () => undefined))));
  const body = Buffer.concat([Buffer.from('k8s\0'), out.finish()]);
  const headers = { 'content-type': PROTOBUF_TYPE };
  t.match((await api.call('POST', PODS, { body, headers })).json, zeroValues);
});

t.test('each verb limits the object, above the most that etcd can store', async (t) => {
  const api = await startWith(t, versionWith({ list: listOf({ type: 'integer' }) }));
  const zeros = (count: number): TestBody => widget('a', { list: times(count, () => 0) });
  t.equal((await api.post(`${WIDGETS}?dryRun=All`, zeros(1.5 * 2 ** 19))).status, 201);
  const { metadata } = (await api.post(WIDGETS, zeros(1))).json;
  const large = zeros(OBJECT_VALUES_MAX);
  const refusal = tooLarge('the object', '800000 values');
  t.match((await api.post(WIDGETS, large)).json, refusal);
  t.match((await api.put(`${WIDGETS}/a`, { ...large, metadata })).json, refusal);
  t.match((await api.patch(`${WIDGETS}/a`, 'merge', large)).json, refusal);
  t.match((await api.apply(`${WIDGETS}/a`, 'm', large)).json, refusal);
});

t.test('a stored object above the limit may stay as large, and managers do not count', (t) => {
  const list = times(OBJECT_VALUES_MAX, () => 0);
  t.doesNotThrow(() => checkObjectSize({ list: list.slice(1) }));
  t.throws(() => checkObjectSize({ list }, { list: list.slice(1) }), { code: 413 });
  t.doesNotThrow(() => checkObjectSize({ list }, { list }));
  t.throws(() => checkObjectSize({ list, more: list }, { list }), { code: 413 });
  t.doesNotThrow(() => checkObjectSize({ metadata: { managedFields: list } }));
  t.end();
});

t.test("a schema's defaults are limited, and an object stays usable without them", async (t) => {
  const item = (text: object): object => listOf({ type: 'object', properties: { text } });
  const api = await startWith(t, versionWith({ list: item({ type: 'string' }) }));
  const list = times(2000, () => ({}));
  t.equal((await api.post(WIDGETS, widget('a', { list }, { metadata: HELD }))).status, 201);

  const text = { type: 'string', default: 'x'.repeat(10_000) };
  const map = { type: 'object', additionalProperties: text };
  await redefine(api, { list: item(text), texts: listOf(text), map });
  const refusal = tooLarge("the object's defaults", '16777216 characters');
  const nulls = times(2000, () => null);
  for (const spec of [{ list }, { texts: nulls }, { map: { ...(nulls as object) } }]) {
    t.match((await api.post(WIDGETS, widget('b', spec))).json, refusal, Object.keys(spec).join());
  }
  const metadata = { name: 'b', deletionTimestamp: '2026-01-01T00:00:00Z' };
  t.match((await api.post(WIDGETS, widget('b', { list }, { metadata }))).json, refusal);
  t.match((await api.patch(`${WIDGETS}/a`, 'merge', { spec: { isNew: true } })).json, refusal);
  t.same((await api.get(`${WIDGETS}/a`)).json.spec, { list });
  t.ok(await isRemovable(api, `${WIDGETS}/a`));
});

t.test("a LimitRange's defaults are limited", async (t) => {
  const api = await startTestApi(t, {
    admissionPlugins: ({ storageOf }) => [
      new LimitRanger(storageOf({ group: '', resource: 'limitranges' })),
    ],
  });
  const amounts = Object.fromEntries(times(1000, (index) => [`example.com/r${index}`, '1']));
  const spec = { limits: [{ type: 'Container', max: amounts }] };
  await api.post('/api/v1/namespaces/default/limitranges', { metadata: { name: 'a' }, spec });
  const pod = (count: number): TestBody => ({
    metadata: { name: 'a' },
    spec: { containers: times(count, (index) => ({ name: `c${index}`, image: 'i' })) },
  });
  t.match((await api.post(PODS, pod(500))).json, { code: 413, message: /object's defaults/ });
});

t.test('errors are limited in number and in length', async (t) => {
  const api = await startTestApi(t);
  const pod = (count: number): TestBody => ({
    metadata: { name: 'a' },
    spec: { containers: times(count, (index) => ({ name: `c${index}` })) },
  });
  t.match((await api.post(PODS, pod(100_000))).json, {
    code: 422,
    message: /^Pod "a" is invalid: \[spec.containers\[0\].image: Required value, /,
    details: { causes: { length: 1000 } },
  });
  t.match((await api.post(PODS, pod(100_001))).json, {
    code: 422,
    reason: 'Invalid',
    message:
      'the request exceeds the limit of 100000 errors; the first is: spec.containers[0].image: Required value',
  });

  const requirements = times(100_000, () => ({}));
  const spec = { user: 'u', resourceAttributes: { labelSelector: { requirements } } };
  const review = await api.post('/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec });
  t.match(review.json, { code: 422, message: /exceeds the limit of / });
});

t.test(
  'errors below a long key are limited, but those of stored content are excused',
  async (t) => {
    const lists = (list: object): object => ({ type: 'object', additionalProperties: list });
    const numbers = listOf({ type: 'integer' });
    const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
    const structs = lists({ type: 'object' });
    const api = await startWith(t, versionWith({ sets: lists(numbers), open, structs }));
    const key = 'k'.repeat(100_000);
    const fields = (value: unknown): object => ({
      [key]: { ...(times(200, () => value) as object) },
    });
    const refusal = { code: 422, message: /limit of 16777216 characters of errors; the first is/ };
    const path = `${WIDGETS}/a`;

    t.equal((await api.apply(path, 'one', widget('a', { open: fields(1) }))).status, 201);
    t.match(
      (await api.apply(path, 'two', widget('a', { open: fields(2) }))).json,
      refusal,
      'conflicts',
    );
    const mistyped = { sets: { [key]: times(200, () => '') } };
    t.match((await api.apply(path, 'two', widget('a', mistyped))).json, refusal, 'wrong types');
    const strict = await api.post(
      `${WIDGETS}?fieldValidation=Strict`,
      widget('b', { structs: fields(1) }),
    );
    t.equal(strict.json.message.split('unknown field').length - 1, 168, 'the first unknown fields');

    const sets = { [key]: times(400, (index) => index >> 1) };
    t.equal((await api.patch(path, 'merge', { metadata: HELD, spec: { sets } })).status, 200);
    await redefine(api, { sets: lists({ ...numbers, 'x-kubernetes-list-type': 'set' }) });
    t.match((await api.post(WIDGETS, widget('b', { sets }))).json, refusal, 'duplicates');
    t.match((await api.patch(path, 'merge', { spec: { isNew: true } })).json, refusal);
    t.ok(await isRemovable(api, path));
  },
);

t.test("a Pod's annotation cannot have so many errors that they are excused", async (t) => {
  const api = await startTestApi(t);
  const spec = { containers: [{ name: 'c', image: 'i' }] };
  await api.post(PODS, { metadata: { name: 'a' }, spec });
  // Nearly the 256 KiB that annotations may have.
  const tolerations = JSON.stringify(times(87_360, () => ({})));
  const annotations = { 'scheduler.alpha.kubernetes.io/tolerations': tolerations };
  t.match((await api.patch(`${PODS}/a`, 'merge', { metadata: { annotations } })).json, {
    code: 422,
    message: /operator must be Exists/,
  });
});

t.test('the discarded errors of alternatives do not count, but their steps do', async (t) => {
  const anyOf = times(100, (index) => ({ maximum: index }));
  const required = times(5000, (index) => `f${index}`);
  const properties = {
    list: listOf({ type: 'integer', anyOf }),
    structs: listOf({ type: 'object', required }),
  };
  const api = await startWith(t, versionWith(properties));
  t.equal((await api.post(WIDGETS, widget('a', { list: times(2000, () => 99) }))).status, 201);
  t.match((await api.post(WIDGETS, widget('b', { structs: times(2000, () => ({})) }))).json, {
    code: 422,
    message: 'the validation by the schema exceeds the limit of 10000000 steps',
  });
});

t.test("the keys of a list of type map count as its items' defaults", async (t) => {
  const keys = times(1000, (index) => `k${index}`);
  const properties = Object.fromEntries(keys.map((key) => [key, { type: 'integer', default: 0 }]));
  const list = {
    ...listOf({ type: 'object', properties }),
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': keys,
  };
  const api = await startWith(t, versionWith({ list }));
  const apply = async (items: object[]): Promise<unknown> =>
    (await api.apply(`${WIDGETS}/a`, 'm', widget('a', { list: items }))).json;
  t.match(await apply([{ k5: 1 }, { k5: 2 }]), { spec: { list: [{ k5: 1 }, { k5: 2, k6: 0 }] } });
  t.match(await apply([{ k5: 0 }, { k6: 0 }]), { message: /duplicate entries for key/ });
  // Without the limit, these would be duplicates.
  const items = times(802, (index) => ({ k5: index >> 1 }));
  t.match(await apply(items), tooLarge("the object's defaults", '800000 values'));
});

t.test('an item is not searched for each of many keys', (t) => {
  const keys = times(1000, (index) => `k${index}`);
  let reads = 0;
  const get = (target: Record<string, number>, name: string): unknown => (reads++, target[name]);
  t.same(keysIn(new Proxy({ k9: 0, other: 0, k1: 0 }, { get }), keys), ['k1', 'k9']);
  t.equal(reads, 2);
  t.end();
});

t.test('a strategic patch may name an item again, within a limit', async (t) => {
  const api = await startTestApi(t);
  const path = '/api/v1/namespaces/default/podtemplates';
  const template = (containers: object[]): TestBody => ({ template: { spec: { containers } } });
  await api.post(path, { metadata: { name: 'a' }, ...template([{ name: 'c', image: 'i' }]) });
  const patch = (count: number): TestBody =>
    template(times(count, (index) => ({ name: 'c', env: [{ name: `e${index}` }] })));
  t.match(
    (await api.patch(`${path}/a`, 'strategic', patch(3000))).json,
    tooLarge('the items that the patch names more than once', '800000 values'),
  );
  const env = [{ name: 'e2' }, { name: 'e1' }, { name: 'e0' }];
  t.match((await api.patch(`${path}/a`, 'strategic', patch(3))).json, template([{ env }]));
});

t.test('thousands of managers are merged without a loss', async (t) => {
  const api = await startTestApi(t);
  const names = times(5000, (index) => `f:k${index}`);
  const managedFields = names.map((name) => entry(name, 'v1', { 'f:data': { [name]: {} } }));
  const body = { metadata: { name: 'a', managedFields }, data: { a: 'b' } };
  const { json, text } = await api.post(CONFIG_MAPS, body);
  t.equal(json.metadata.managedFields?.length, 10);
  t.equal(new Set(text.match(/(?<=")f:k\d+(?=":)/g)).size, names.length);
});

t.test("the conversions to managers' versions are limited", async (t) => {
  const version = versionWith({ list: listOf({ type: 'integer' }) });
  const names = times(100, (index) => `v${index + 1}`);
  const api = await startWith(
    t,
    ...names.map((name) => ({ ...version, name, storage: name === 'v1' })),
  );
  const managedFields = names.map((name) => entry(name, `example.com/${name}`, { 'f:other': {} }));
  const zeros = (count: number): TestBody =>
    widget('a', { list: times(count, () => 0) }, { metadata: { name: 'a', managedFields } });
  const refusal = tooLarge("the object in its managers' versions", '8000000 values');
  t.match((await api.post(WIDGETS, zeros(80_000))).json, refusal);
  t.equal((await api.post(WIDGETS, zeros(10))).status, 201);
  const applied = widget('a', { list: times(80_000, () => 0) });
  t.match((await api.apply(`${WIDGETS}/a`, 'm', applied)).json, refusal);
});

t.test('indentation and table cells do not multiply an object', async (t) => {
  const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const column = (index: number): object => ({
    name: `c${index}`,
    type: 'string',
    jsonPath: '.spec.open.text',
  });
  const api = await startWith(t, {
    ...versionWith({ open }),
    additionalPrinterColumns: times(20, column),
  });
  const deep = (count: number): object =>
    times(900, () => 0).reduce<object>(
      (inner) => [inner],
      times(count, () => 0),
    );
  const lines = async (name: string, fields: object): Promise<number> =>
    (await api.post(`${WIDGETS}?pretty=true`, widget(name, { open: fields }))).text.split('\n')
      .length;
  t.ok((await lines('a', { deep: deep(1000), text: 'x'.repeat(1_000_000) })) > 1000);
  t.equal(await lines('b', { deep: deep(10_000) }), 2);
  t.match((await api.get(`${WIDGETS}?pretty=true`)).json.items, { length: 2 });

  const { text } = await api.get(`${WIDGETS}/a`, {
    accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
  });
  t.match(text.replaceAll(/x{9,}/g, 'x'), `"cells":["a",${'"x",'.repeat(17)}null,null,null]`);
});

t.test("the values of a webhook's response are limited by the size of the request", (t) => {
  const body = Buffer.from(JSON.stringify({ list: times(OBJECT_VALUES_MAX, () => 0) }));
  const response = { status: 200, headers: {}, body };
  t.throws(() => decodeResponse(response, 1), {
    name: 'WebhookError',
    message: /limit of 800001 values/,
  });
  t.doesNotThrow(() => decodeResponse(response, 2));
  t.end();
});
