import t from 'tap';
import { CONTROLLER_NAMES } from './controllers';
import { startTestApi, TestApi, type TestBody, type TestDocument } from './test-support/test-api';
import { SCHEMA, V1, widget, widgets } from './test-support/widgets';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const DEFINITION = `${DEFINITIONS}/widgets.example.com`;
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';

type Test = Parameters<typeof startTestApi>[0];

/** Starts a server and waits until it serves the CRD. */
async function startWith(t: Test, definition: TestBody = widgets()): Promise<TestApi> {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await define(api, definition);
  return api;
}

async function define(api: TestApi, definition: TestBody): Promise<void> {
  const created = await api.post(DEFINITIONS, definition);
  if (created.status !== 201) throw new Error(created.text);
  const { name } = created.json.metadata;
  await api.until(async () =>
    isTrue((await api.get(`${DEFINITIONS}/${name}`)).json, 'Established'),
  );
}

function isTrue({ status }: TestDocument, type: string): boolean {
  const conditions = status.conditions as readonly { type: string; status: string }[] | undefined;
  return conditions?.some((each) => each.type === type && each.status === 'True') ?? false;
}

/** Changes the CRD to these versions and waits until `isSo` holds. */
async function redefine(
  api: TestApi,
  versions: readonly object[],
  isSo: () => Promise<boolean>,
): Promise<void> {
  const changed = await api.patch(DEFINITION, 'merge', { spec: { versions } });
  if (changed.status !== 200) throw new Error(changed.text);
  await api.until(isSo);
}

t.test('an established custom resource is served and described (K57, K60, K89, T19)', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  const before = await api.get('/apis', { accept });
  t.match((await api.get(WIDGETS)).json, { code: 404, message: '404 page not found' });
  const columns = [{ name: 'N', type: 'integer', jsonPath: '.spec.n' }];
  await define(api, widgets([{ ...V1, additionalPrinterColumns: columns }]));

  const made = await api.post(WIDGETS, widget('a', { n: 3, other: 1, open: { big: 1 } }));
  t.equal(made.status, 201, made.text);
  t.strictSame(made.json.spec, { color: 'red', n: 3, open: { big: 1 } }, 'pruned, with defaults');
  const list = (await api.get(WIDGETS)).json;
  t.match(list, { kind: 'WidgetList', metadata: { continue: '' } });
  t.match(list.items, [{ kind: 'Widget', apiVersion: 'example.com/v1' }], 'items have a kind (K9)');
  const table = await api.get(WIDGETS, { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' });
  t.strictSame(
    table.json.columnDefinitions.map(({ name }) => name),
    ['Name', 'N'],
  );
  t.match(table.json.rows, [{ cells: ['a', 3] }]);

  t.match((await api.get('/apis/example.com')).json, { kind: 'APIGroup', name: 'example.com' });
  const legacy = await api.get('/apis/example.com/v1');
  t.match(legacy.json, { resources: [{ name: 'widgets', kind: 'Widget', shortNames: ['wd'] }] });
  t.match(legacy.json, { resources: [{ storageVersionHash: 'gIwvi5rymmg=' }] });
  const after = await api.get('/apis', { accept });
  t.not(after.headers['etag'], before.headers['etag']);
  t.match(after.text, /"name":"example.com"/);

  const urlOf = async (): Promise<string> => {
    const { paths } = (await api.get('/openapi/v3')).json;
    const entry = paths['apis/example.com/v1'] as { serverRelativeURL: string } | undefined;
    return entry?.serverRelativeURL ?? '';
  };
  const url = await urlOf();
  const document = await api.get(url);
  t.match(document.headers['cache-control'], /immutable/);
  t.match(document.text, /"com.example.v1.Widget":\{.*"minimum":1/);
  const metadata = { description: /^Standard object's metadata/, allOf: [{ $ref: /ObjectMeta$/ }] };
  const schemas = { 'com.example.v1.Widget': { properties: { metadata } } };
  t.match(document.json, { components: { schemas } });
  const v1 = { ...V1, schema: { openAPIV3Schema: { ...SCHEMA, description: 'Changed.' } } };
  await redefine(api, [v1], async () => (await urlOf()) !== url);
  t.match((await api.get(await urlOf())).text, /Changed\./);
});

t.test('bodies of custom resources are validated as in Kubernetes (K30, K50, K89)', async (t) => {
  const api = await startWith(t);
  const bad = await api.post(WIDGETS, widget('b', { n: 0 }));
  t.equal(
    bad.json.message,
    'Widget.example.com "b" is invalid: spec.n: Invalid value: 0: ' +
      'spec.n in body should be greater than or equal to 1',
  );
  const refusals: readonly [TestBody, number, RegExp][] = [
    [{ ...widget('b'), kind: 'Gadget' }, 422, /kind: Invalid value: "Gadget": must be Widget/],
    [{ ...widget('b'), kind: undefined }, 400, /Object 'Kind' is missing in '/],
    [
      { ...widget('b'), apiVersion: 'example.com/v2' },
      400,
      /data \(example.com\/v2\) does not match/,
    ],
    [{ ...widget('b'), metadata: { name: 'b', labels: { a: 1 } } }, 400, /ObjectMeta\.labels/],
    [widget('B'), 422, /metadata.name: Invalid value: "B"/],
  ];
  for (const [body, status, text] of refusals) {
    const answer = await api.post(WIDGETS, body);
    t.equal(answer.status, status, answer.text);
    t.match(answer.json.message, text);
  }
  const strict = await api.post(`${WIDGETS}?fieldValidation=Strict`, widget('b', { x: 1 }));
  t.match(strict.json, { code: 400, message: /strict decoding error: unknown field "spec.x"/ });
  const warned = await api.post(
    `${WIDGETS}?fieldValidation=Warn&dryRun=All`,
    widget('b', { x: 1 }),
  );
  t.equal(warned.status, 201);
  t.match(warned.headers['warning'], /unknown field/);
  t.equal((await api.get(`${WIDGETS}/b`)).status, 404, 'a dry run stores nothing');
  const type = 'application/vnd.kubernetes.protobuf';
  const binary = await api.call('POST', WIDGETS, {
    body: 'k8s',
    headers: { 'content-type': type },
  });
  t.equal(binary.status, 415);
  const exact = `{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"c"},
    "spec":{"open":{"big":9007199254740993}}}`;
  t.match((await api.post(WIDGETS, exact)).text, /9007199254740993/, 'T18');
});

t.test('patches of custom resources: merge and JSON, not strategic (K52)', async (t) => {
  const api = await startWith(t);
  await api.post(WIDGETS, widget('a', { n: 1 }));
  const merged = await api.patch(`${WIDGETS}/a`, 'merge', { spec: { n: 2, color: null } });
  t.strictSame(merged.json.spec, { color: 'red', n: 2 }, 'defaults come back');
  t.equal(merged.json.metadata.generation, 2);
  const operations = [{ op: 'replace', path: '/spec/n', value: 0 }];
  t.equal((await api.patch(`${WIDGETS}/a`, 'json', operations)).status, 422);
  const strategic = await api.patch(`${WIDGETS}/a`, 'strategic', { spec: { n: 2 } });
  t.equal(strategic.status, 415);
  t.notMatch(strategic.json.message, /strategic/);
});

t.test('custom resources are applied by the list types of their schema (K54, K55)', async (t) => {
  const item = { type: 'object', properties: { name: { type: 'string' }, n: { type: 'integer' } } };
  const keyed = { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['name'] };
  const items = { type: 'array', ...keyed, items: { ...item, required: ['name'] } };
  const spec = { type: 'object', properties: { items } };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const api = await startWith(t, widgets([{ ...V1, schema }]));
  const apply = (manager: string, ...names: readonly string[]): ReturnType<TestApi['apply']> => {
    const wanted = names.map((name) => ({ name, n: manager.length }));
    return api.apply(`${WIDGETS}/a`, manager, widget('a', { items: wanted }));
  };
  t.equal((await apply('one', 'x')).status, 201);
  const both = await apply('second', 'y');
  t.strictSame(both.json.spec['items'], [
    { name: 'x', n: 3 },
    { name: 'y', n: 6 },
  ]);
  t.match((await apply('second', 'x')).json, { code: 409, message: /conflict with "one"/ });
  t.strictSame((await apply('second')).json.spec['items'], [{ name: 'x', n: 3 }]);
});

t.test('status and scale of a custom resource (K46, T17)', async (t) => {
  const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
  const subresources = { status: {}, scale: { ...scale, labelSelectorPath: '.status.selector' } };
  const api = await startWith(t, widgets([{ ...V1, subresources }]));
  const status = { replicas: 2, selector: 'a=b' };
  const made = await api.post(WIDGETS, widget('a', { n: 1 }, { status }));
  t.equal(made.json.status, undefined, 'status is not written with the object');
  const written = await api.patch(`${WIDGETS}/a/status`, 'merge', { spec: { n: 9 }, status });
  t.match(written.json, { status, spec: { n: 1 }, metadata: { generation: 1 } });

  const absent = await api.get(`${WIDGETS}/a/scale`);
  t.match(absent.json, {
    code: 500,
    message: /spec replicas field ".spec.replicas" does not exist/,
  });
  const scaled = await api.patch(`${WIDGETS}/a/scale`, 'merge', { spec: { replicas: 5 } });
  t.match(scaled.json, {
    kind: 'Scale',
    spec: { replicas: 5 },
    status: { replicas: 2, selector: 'a=b' },
  });
  t.match((await api.get(`${WIDGETS}/a`)).json.spec, { replicas: 5, n: 1 });
  t.match((await api.get(`${WIDGETS}/a/other`)).json, { code: 404, reason: 'NotFound' });
  const discovered = (await api.get('/apis/example.com/v1')).text;
  t.match(discovered, /"widgets\/scale".*"group":"autoscaling"/);
});

t.test('versions are added and removed while watches are open (K78, K89)', async (t) => {
  const api = await startWith(t);
  await api.post(WIDGETS, widget('a', { n: 1 }));
  const watch = await api.watch(`${WIDGETS}?watch=true`);
  t.match(await watch.next(), { type: 'ADDED', object: { metadata: { name: 'a' } } });
  const inV2 = WIDGETS.replace('v1', 'v2');
  const added = {
    spec: {
      type: 'object',
      properties: { n: { type: 'integer' }, size: { type: 'integer', default: 7 } },
    },
  };
  const v2 = {
    name: 'v2',
    served: true,
    storage: false,
    schema: { openAPIV3Schema: { type: 'object', properties: added } },
  };
  await redefine(api, [V1, v2], async () => (await api.get(inV2)).status === 200);
  const shown = (await api.get(`${inV2}/a`)).json;
  t.strictSame(shown.spec, { n: 1 }, 'what v2 knows, with the defaults of the stored version');
  await api.post(inV2, { ...widget('b', { n: 2 }), apiVersion: 'example.com/v2' });
  t.match(
    await watch.next(),
    { type: 'ADDED', object: { apiVersion: 'example.com/v1', metadata: { name: 'b' } } },
    'the watch of the version that did not change goes on',
  );

  const isStoredInBoth = async (): Promise<boolean> =>
    (await api.get(DEFINITION)).text.includes('"storedVersions":["v1","v2"]');
  const oldV1 = { ...V1, storage: false };
  const newV2 = { ...v2, storage: true };
  await redefine(api, [oldV1, newV2], isStoredInBoth);
  t.ok(await watch.ended(), 'its clients read anew what is stored otherwise now');
  t.match((await api.get(`${inV2}/a`)).json, {
    apiVersion: 'example.com/v2',
    spec: { n: 1 },
  });
  t.match((await api.get(`${WIDGETS}/a`)).json, { apiVersion: 'example.com/v1', spec: { n: 1 } });
  const taken = await api.patch(DEFINITION, 'merge', { spec: { versions: [newV2] } });
  t.match(taken.json, { code: 422, message: /status.storedVersions\[0\]/ });
  await redefine(api, [{ ...oldV1, served: false }, newV2], async () => {
    return (await api.get(WIDGETS)).status === 404;
  });
  t.equal((await api.get(`${inV2}/a`)).status, 200);
});

t.test('only one CRD gets a name, which is released when it is deleted (K89)', async (t) => {
  const api = await startWith(t);
  const other = { ...widgets([V1], { plural: 'gadgets', singular: 'gadget' }) };
  const gadgets = { ...other, metadata: { name: 'gadgets.example.com' } };
  t.equal((await api.post(DEFINITIONS, gadgets)).status, 201);
  const url = `${DEFINITIONS}/gadgets.example.com`;
  const isRefused = async (): Promise<boolean> => {
    const { text } = await api.get(url);
    return text.includes('"Widget\\" is already in use"') || text.includes('KindConflict');
  };
  await api.until(isRefused);
  const gadgetsUrl = WIDGETS.replace('widgets', 'gadgets');
  t.equal((await api.get(gadgetsUrl)).status, 404);
  await api.delete(DEFINITION);
  await api.until(async () => isTrue((await api.get(url)).json, 'Established'));
  t.equal((await api.get(gadgetsUrl)).status, 200);
});

t.test('deleting a CRD deletes its objects first (K87, K89)', async (t) => {
  const api = await startWith(t);
  const held = { ...widget('a'), metadata: { name: 'a', finalizers: ['example.com/hold'] } };
  await api.post(WIDGETS, held);
  await api.post(WIDGETS, widget('b'));
  await api.delete(DEFINITION);
  await api.untilGone(`${WIDGETS}/b`);
  t.ok(isTrue((await api.get(DEFINITION)).json, 'Terminating'));
  const late = await api.post(WIDGETS, widget('c'));
  t.match(late.json, { code: 403, message: /create not allowed while custom resource definition/ });
  await api.patch(`${WIDGETS}/a`, 'merge', { metadata: { finalizers: null } });
  await api.untilGone(DEFINITION);
  await api.until(async () => (await api.get('/apis/example.com')).status === 404);
  await define(api, widgets());
  t.strictSame((await api.get(WIDGETS)).json.items, [], 'none came back');
});

t.test('deleting a CRD that serves no version also deletes its objects (K87)', async (t) => {
  const api = await startWith(t);
  await api.post(WIDGETS, widget('a'));
  await redefine(api, [{ ...V1, served: false }], async () => {
    return (await api.get(WIDGETS)).status === 404;
  });
  await api.delete(DEFINITION);
  await api.untilGone(DEFINITION);
  await define(api, widgets());
  t.strictSame((await api.get(WIDGETS)).json.items, [], 'none came back');
});

t.test('custom resources are deleted with their owners and namespaces (K84, K85)', async (t) => {
  const api = await startWith(t);
  const owner = (await api.post(WIDGETS, widget('owner'))).json.metadata;
  const ownerReferences = [
    { apiVersion: 'example.com/v1', kind: 'Widget', name: 'owner', uid: owner.uid },
  ];
  await api.post('/api/v1/namespaces/default/configmaps', {
    metadata: { name: 'c', ownerReferences },
  });
  await api.post(WIDGETS, { ...widget('owned'), metadata: { name: 'owned', ownerReferences } });
  await api.delete(`${WIDGETS}/owner`);
  await api.untilGone(`${WIDGETS}/owned`);
  await api.untilGone('/api/v1/namespaces/default/configmaps/c');

  await api.post('/api/v1/namespaces', { metadata: { name: 'short' } });
  const inShort = WIDGETS.replace('default', 'short');
  t.equal((await api.post(inShort, widget('a'))).status, 201);
  await api.delete('/api/v1/namespaces/short');
  await api.untilGone('/api/v1/namespaces/short');
  t.strictSame((await api.get('/apis/example.com/v1/widgets')).json.items, []);
});

t.test('declared fields can be selected (K24)', async (t) => {
  const selectableFields = [{ jsonPath: '.spec.color' }];
  const api = await startWith(t, widgets([{ ...V1, selectableFields }]));
  await api.post(WIDGETS, widget('a', { color: 'blue' }));
  await api.post(WIDGETS, widget('b'));
  const blue = await api.get(`${WIDGETS}?fieldSelector=spec.color%3Dblue`);
  t.strictSame(
    blue.json.items.map(({ metadata }) => metadata.name),
    ['a'],
  );
  const spec = {
    ...SCHEMA.properties.spec,
    properties: { size: { type: 'string', default: 'L' } },
  };
  const schema = { openAPIV3Schema: { ...SCHEMA, properties: { spec } } };
  const isLarge = `${WIDGETS}?fieldSelector=spec.size%3DL`;
  const younger = { ...V1, schema, selectableFields: [{ jsonPath: '.spec.size' }] };
  await redefine(api, [younger], async () => (await api.get(isLarge)).status === 200);
  t.equal((await api.get(isLarge)).json.items.length, 2, 'defaults that are younger than objects');
  await redefine(api, [{ ...V1, selectableFields }], async () => {
    return (await api.get(isLarge)).status === 400;
  });
  const other = await api.get(`${WIDGETS}?fieldSelector=spec.n%3D1`);
  t.match(other.json, { code: 400, message: 'field label not supported: spec.n' });
});

t.test('every API server serves a CRD once one of them does (K25, K89)', async (t) => {
  const api = await startWith(t);
  const other = new TestApi({ kv: api.kv, clock: api.clock, name: 'other' });
  t.teardown(() => other.close());
  await other.server.start();
  t.equal((await other.post(WIDGETS, widget('a'))).status, 201);
  const { metadata } = (await api.get(`${WIDGETS}/a`)).json;
  t.equal(metadata.name, 'a');
  const gadgets = {
    ...widgets([V1], { plural: 'gadgets', kind: 'Gadget', shortNames: [] }),
    metadata: { name: 'gadgets.example.com' },
  };
  await define(api, gadgets);
  const made = await other.post(WIDGETS.replace('widgets', 'gadgets'), {
    ...widget('a'),
    kind: 'Gadget',
  });
  t.equal(made.status, 201, 'without a wait');
  // The request made this server load the CRD, so all its documents list it too.
  const aggregated = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  t.match((await other.get('/apis', { accept: aggregated })).text, /"resource":"gadgets"/);
  t.match((await other.get('/apis/example.com/v1')).text, /"name":"gadgets"/);
  t.match((await other.get('/openapi/v3/apis/example.com/v1')).text, /com.example.v1.Gadget/);
  t.match((await other.get('/openapi/v2')).text, /com.example.v1.Gadget/);
});
