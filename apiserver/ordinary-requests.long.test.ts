/** The largest and oddest requests that are still ordinary reach none of the limits. */
import t from 'tap';
import { LimitRanger } from './admission/plugins/limit-ranger';
import {
  entry,
  listOf,
  startWith,
  times,
  versionWith,
  WIDGETS,
} from './test-support/large-requests';
import { startTestApi, type TestAnswer } from './test-support/test-api';
import { widget } from './test-support/widgets';
import { decodeResponse } from './webhook/response';

t.setTimeout(180_000);

const PODS = '/api/v1/namespaces/default/pods';
const TEXT = { type: 'string' };
const OPEN = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

/** The status of a success, or else the message, for a test's failure to show. */
function outcomeOf({ status, json }: TestAnswer): number | string {
  return status < 300 ? status : json.message.slice(0, 500);
}

function rules(...texts: string[]): object {
  return { 'x-kubernetes-validations': texts.map((rule) => ({ rule })) };
}

t.test('a full object passes a length pattern, in the schema and in a rule', async (t) => {
  const text = { ...TEXT, maxLength: 1000 };
  const bounded = (items: object, more = {}): object => ({
    ...listOf(items),
    maxItems: 1500,
    ...more,
  });
  const api = await startWith(
    t,
    versionWith({
      schema: bounded({ ...text, pattern: '^.{1,1000}$' }),
      rule: bounded(text, rules("self.all(x, x.matches('^.{1,1000}$'))")),
      search: bounded(text, rules("self.all(x, x.find('^.{1,1000}$') == x)")),
    }),
  );
  const textsOf = (count: number, first: number, different: number): string[] =>
    times(count, (i) =>
      String.fromCharCode(...times(1000, (j) => first + ((i * 997 + j * j) % different))),
    );
  for (const texts of [textsOf(1500, 0x61, 26), textsOf(500, 0x4e00, 20_000)]) {
    for (const field of ['schema', 'rule', 'search']) {
      const created = await api.post(`${WIDGETS}?dryRun=All`, widget('a', { [field]: texts }));
      t.equal(outcomeOf(created), 201, field);
    }
  }
  const broken = await api.post(WIDGETS, widget('a', { schema: ['一\n'], rule: ['一'] }));
  t.match(outcomeOf(broken), /spec.schema\[0\] in body should match/);
});

t.test('a full object passes alternatives, defaults and a rule that it is immutable', async (t) => {
  const kinds = ['exact', 'prefix', 'suffix', 'regex', 'contains'];
  const oneKind = kinds.map((kind) => ({ required: [kind] }));
  const route = {
    type: 'object',
    oneOf: [{ not: { anyOf: oneKind } }, ...oneKind],
    properties: {
      ...Object.fromEntries(
        kinds.map((kind) => [kind, { ...TEXT, pattern: '^/[-a-z0-9/]{0,252}$' }]),
      ),
      port: { 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'integer' }, TEXT], default: 80 },
      protocol: { ...TEXT, enum: ['TCP', 'UDP'], default: 'TCP' },
    },
  };
  const api = await startWith(
    t,
    versionWith({ routes: { ...listOf(route), ...rules('self == oldSelf') } }),
  );
  const routes = times(30_000, (index) => ({ exact: `/${index}` }));
  const created = await api.post(WIDGETS, widget('a', { routes }));
  t.equal(outcomeOf(created), 201);
  t.ok(created.text.length > 1_300_000);
  const labelled = await api.patch(`${WIDGETS}/a`, 'merge', { metadata: { labels: { a: 'b' } } });
  t.equal(outcomeOf(labelled), 200);
});

t.test('a rule may compare all pairs of as many objects as its cost allows', async (t) => {
  const names = ['group', 'kind', 'namespace', 'section', 'name'];
  const properties = Object.fromEntries(names.map((name) => [name, { ...TEXT, maxLength: 63 }]));
  const unique = rules('self.all(a, self.exists_one(b, a == b))');
  const refs = { ...listOf({ type: 'object', properties }), maxItems: 256, ...unique };
  const api = await startWith(t, versionWith({ refs }));
  const common = Object.fromEntries(names.map((name) => [name, 'x'.repeat(63)]));
  const spec = { refs: times(256, (index) => ({ ...common, section: `s${index}` })) };
  t.equal(outcomeOf(await api.post(WIDGETS, widget('a', spec))), 201);
});

t.test('a large Pod passes many LimitRanges, and a patch that repeats its keys', async (t) => {
  const api = await startTestApi(t, {
    admissionPlugins: ({ storageOf }) => [
      new LimitRanger(storageOf({ group: '', resource: 'limitranges' })),
    ],
  });
  const amounts = (amount: string): object => ({
    cpu: amount,
    memory: amount,
    'ephemeral-storage': amount,
  });
  const bounds = { min: amounts('1'), max: amounts('4'), maxLimitRequestRatio: amounts('4') };
  for (const name of times(50, (index) => `r${index}`)) {
    const spec = { limits: [{ type: 'Container', ...bounds }] };
    await api.post('/api/v1/namespaces/default/limitranges', { metadata: { name }, spec });
  }
  const env = times(200, (index) => ({ name: `E${index}`, value: 'v' }));
  const spec = { containers: times(100, (index) => ({ name: `c${index}`, image: 'i', env })) };
  const pod = await api.post(`${PODS}?dryRun=All`, { metadata: { name: 'a' }, spec });
  t.equal(outcomeOf(pod), 201);
  t.match(pod.json.spec, { containers: { 99: { resources: { limits: amounts('4') } } } });

  // A chart that appends overrides to a list names each variable and port twice.
  const templates = '/api/v1/namespaces/default/podtemplates';
  await api.post(templates, { metadata: { name: 'a' }, template: { spec } });
  const ports = ['TCP', 'UDP'].map((protocol) => ({ containerPort: 53, protocol }));
  const overrides = env.map(({ name }) => ({ name, value: 'w' }));
  const containers = spec.containers.map(({ name }) => ({
    name,
    ports,
    env: [...env, ...overrides],
  }));
  const patch = { template: { spec: { containers } } };
  t.equal(outcomeOf(await api.patch(`${templates}/a`, 'strategic', patch)), 200);
});

t.test('an object may have a manager in each of 30 versions', async (t) => {
  const version = versionWith({ list: listOf(TEXT), open: OPEN });
  const names = times(30, (index) => `v${index + 1}`);
  const api = await startWith(
    t,
    ...names.map((name) => ({ ...version, name, storage: name === 'v1' })),
  );
  const managedFields = names.map((name) => ({
    ...entry(name, `example.com/${name}`, { 'f:spec': { 'f:open': { [`f:${name}`]: {} } } }),
    operation: 'Apply',
  }));
  await api.post(
    WIDGETS,
    widget('a', { open: Object.fromEntries(names.map((name) => [name, 1])) }),
  );
  await api.patch(`${WIDGETS}/a`, 'merge', { metadata: { managedFields } });
  const list = times(40_000, (index) => `host-${index}.cluster.example.com`);
  const applied = await api.apply(`${WIDGETS}/a`, 'm', widget('a', { list }));
  t.equal(outcomeOf(applied), 200);
  t.equal(applied.json.metadata.managedFields?.length, 31);
});

t.test('a full object fills five columns that search it, and is indented', async (t) => {
  const column = (index: number): object => ({
    name: `c${index}`,
    type: 'string',
    jsonPath: `.spec.open.nodes[?(@.name=="n${19_999 - index}")].phase`,
  });
  const additionalPrinterColumns = times(5, column);
  const api = await startWith(t, { ...versionWith({ open: OPEN }), additionalPrinterColumns });
  const nodes = times(20_000, (index) => ({
    name: `n${index}`,
    phase: 'Ready',
    at: { zone: 'a' },
  }));
  const deep = times(200, () => 0).reduce<object>((inner) => ({ inner }), {});
  const created = await api.post(`${WIDGETS}?pretty=true`, widget('a', { open: { nodes, deep } }));
  t.ok(created.text.split('\n').length > 100_000, 'indented');
  const { text } = await api.get(`${WIDGETS}/a`, {
    accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
  });
  t.match(text, `"cells":["a"${',"Ready"'.repeat(5)}]`);
});

t.test('a selector may be long, and have stray commas and empty values', async (t) => {
  const api = await startTestApi(t);
  const maps = '/api/v1/namespaces/default/configmaps';
  await api.post(maps, { metadata: { name: 'a', labels: { n: '7', empty: '' } } });
  for (const query of [
    { fieldSelector: ',metadata.name=a,,' },
    { fieldSelector: 'metadata.name!=' },
    { fieldSelector: 'metadata.name!=\\=\\,' },
    { labelSelector: 'empty=,n>0, n < 8,!other' },
    { labelSelector: 'empty in (,a)' },
    { labelSelector: `n in (${times(5000, String).join()})` },
  ]) {
    const search = new URLSearchParams(query).toString();
    t.match(
      (await api.get(`${maps}?${search}`)).json,
      { items: { length: 1 } },
      search.slice(0, 50),
    );
  }
});

t.test('a write may have thousands of errors or unknown fields', async (t) => {
  const api = await startWith(t, versionWith({ list: listOf(TEXT) }));
  const mistyped = await api.post(WIDGETS, widget('a', { list: times(20_000, () => 0) }));
  t.match(mistyped.json, { code: 422, details: { causes: { length: 1000 } } });
  const unknown = Object.fromEntries(times(50_000, (index) => [`f${index}`, 0]));
  t.same((await api.post(WIDGETS, widget('a', unknown))).json.spec, {});
});

t.test("a webhook's response may echo the densest object that can be stored", (t) => {
  const object = { list: times(1.5 * 2 ** 19, () => 0) };
  const request = { object, oldObject: object };
  const body = Buffer.from(JSON.stringify({ request, response: { allowed: true } }));
  const response = decodeResponse(
    { status: 200, headers: {}, body },
    JSON.stringify(request).length,
  );
  t.same(response['response'], { allowed: true });
  t.end();
});
