/** Selectors and list options, with kube-apiserver's responses to the same requests. */
import t from 'tap';
import { encodeContinueToken } from './storage/continue-token';
import { configMap } from './test-support/bodies';
import { startTestApi, type TestAnswer, type TestApi } from './test-support/test-api';
import { SCHEMA, V1, widget, widgets } from './test-support/widgets';

const DEFAULT = '/api/v1/namespaces/default';
const CM = `${DEFAULT}/configmaps`;
const EVENTS = `${DEFAULT}/events`;
const V1_34 = { kubernetesVersion: '1.34' } as const;

const names = ({ json }: TestAnswer): string => json.items.map((each) => each.metadata.name).join();

const byLabels = (api: TestApi, selector: string): Promise<TestAnswer> =>
  api.get(`${CM}?labelSelector=${encodeURIComponent(selector)}`);

async function createEvent(api: TestApi, name: string): Promise<string> {
  const involvedObject = { namespace: 'default' };
  const { json } = await api.post(EVENTS, { metadata: { name }, involvedObject });
  return json.metadata.resourceVersion;
}

t.test('K24: malformed bounds and sets in label selectors', async (t) => {
  const api = await startTestApi(t, V1_34);
  const later = await startTestApi(t, { kubernetesVersion: '1.35' });
  for (const [selector, message] of [
    ['n>-1', 'values[0][n]: Invalid value: "-1": a valid label must be'],
    ['n<+3', 'values[0][n]: Invalid value: "+3": a valid label must be'],
    [`n>${'0'.repeat(64)}`, 'must be no more than 63 characters'],
    ['n in (2,,)', "found ')', expected: ',', or identifier"],
    ['n in (,,,2,,,,)', "found ')', expected: ',', or identifier"],
  ] as const) {
    t.match((await byLabels(api, selector)).json, { code: 400, message }, selector);
  }
  for (const selector of ['n in (2,)', 'n in (2,,,)', 'n in (,,2)', 'n in (,2,)', 'n in ()']) {
    t.equal((await byLabels(api, selector)).status, 200, selector);
  }
  t.equal((await byLabels(later, 'n in (2,,)')).status, 200);
  t.match((await byLabels(later, `n>${'0'.repeat(64)}`)).json.message, 'more than 63 bytes');
  t.match((await byLabels(later, 'a/b/c')).json.message, ': a valid label key must');
  t.match((await byLabels(api, 'a/b/c')).json.message, ': a qualified name must');
});

t.test('K24: unknown fields and the order of faults', async (t) => {
  const api = await startTestApi(t, V1_34);
  for (const [path, message] of [
    [CM, '"x" is not a known field selector: only "metadata.name", "metadata.namespace"'],
    [`${DEFAULT}/pods`, 'field label not supported: x'],
    ['/apis/batch/v1/jobs', 'field label "x" not supported for Job'],
    [
      '/apis/resource.k8s.io/v1/resourceslices',
      'field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: x',
    ],
  ] as const) {
    t.equal((await api.get(`${path}?fieldSelector=x=y`)).json.message, message);
  }
  t.equal((await api.get(`${CM}?fieldSelector=x=y&resourceVersionMatch=Exact`)).status, 422);
  t.equal((await api.get(`${CM}?fieldSelector=x&resourceVersionMatch=Exact`)).status, 400);
  t.match((await api.get(`${CM}?continue=x&resourceVersion=5`)).json.message, /^invalid continue/);
  const watch = `${CM}?watch=1&sendInitialEvents=true&resourceVersionMatch=Exact&continue=x`;
  t.match((await api.get(watch)).json.message, /requires setting.*Unsupported.*when continue/);
});

t.test('K11: Pods by Node end with their last page', async (t) => {
  const api = await startTestApi(t, V1_34);
  const pods = `${DEFAULT}/pods`;
  for (const [name, nodeName] of Object.entries({ a: 'one', b: 'one', c: 'two' })) {
    const containers = [{ name: 'main', image: 'app' }];
    await api.post(pods, { metadata: { name }, spec: { nodeName, containers } });
  }
  const continues = async (query: string): Promise<boolean> =>
    Boolean((await api.get(`${pods}?${query}`)).json.metadata.continue);
  t.ok(await continues('fieldSelector=spec.nodeName=one&limit=1'));
  t.notOk(await continues('fieldSelector=spec.nodeName=one&limit=2'));
  const { resourceVersion } = (await api.get(pods)).json.metadata;
  t.ok(
    await continues(`fieldSelector=spec.nodeName=one&limit=2&resourceVersion=${resourceVersion}`),
  );
  t.ok(await continues('fieldSelector=spec.nodeName!=two&limit=2'), 'no index tells');
});

t.test('K24: a deletion reaches no more objects than its selector names', async (t) => {
  const api = await startTestApi(t);
  const pods = `${DEFAULT}/pods`;
  const { resourceVersion } = (await api.post(CM, configMap('earlier'))).json.metadata;
  const addresses = { a: ['10.0.0.1'], b: ['10.0.0.2', 'fd00::2'], c: [] };
  for (const [name, ips] of Object.entries(addresses)) {
    const containers = [{ name: 'main', image: 'app' }];
    await api.post(pods, { metadata: { name }, spec: { containers } });
    const status = { podIPs: ips.map((ip) => ({ ip })) };
    await api.patch(`${pods}/${name}/status`, 'merge', { status });
  }
  t.equal(names(await api.get(`${pods}?fieldSelector=status.podIPs=10.0.0.1`)), 'a');
  t.equal(names(await api.get(`${pods}?fieldSelector=status.podIPs=10.0.0.2%5C,fd00::2`)), 'b');
  t.equal(names(await api.get(`${pods}?fieldSelector=status.podIPs!=10.0.0.1`)), 'b,c');
  t.equal(names(await api.delete(`${pods}?fieldSelector=status.podIPs=`)), 'c');
  for (const query of ['fieldSelector==', 'fieldSelector=!=', 'labelSelector=%00app=web']) {
    t.equal((await api.get(`${pods}?${query}`)).status, 400, query);
    t.equal((await api.delete(`${pods}?${query}`)).status, 400, query);
  }
  const past = `${pods}?fieldSelector=metadata.name=a&resourceVersion=${resourceVersion}`;
  t.equal(names(await api.delete(past)), '');
  t.equal(names(await api.get(pods)), 'a,b');
});

for (const withoutCache of [false, true]) {
  t.test(
    `K11: a selected namespace bounds the pages, cache ${String(!withoutCache)}`,
    async (t) => {
      const api = await startTestApi(t, { ...V1_34, withoutCache });
      await api.post(CM, configMap('x'));
      await api.post(CM, configMap('y'));
      const other = '/api/v1/namespaces/kube-public/configmaps';
      const { resourceVersion } = (await api.post(other, configMap('x'))).json.metadata;
      await api.post(other, configMap('y'));
      const selected = '/api/v1/configmaps?fieldSelector=metadata.namespace=default';
      for (const at of ['', `&resourceVersion=${resourceVersion}`]) {
        const first = await api.get(`${selected}&limit=1${at}`);
        const second = await api.get(
          `${selected}&limit=1&continue=${first.json.metadata.continue}`,
        );
        t.same([names(first), names(second), second.json.metadata.continue], ['x', 'y', undefined]);
      }
    },
  );
}

t.test('K5: what a limit means beside a resourceVersion', async (t) => {
  const api = await startTestApi(t, V1_34);
  const { resourceVersion } = (await api.post(CM, configMap('a'))).json.metadata;
  for (const name of ['b', 'c']) await api.post(CM, configMap(name));
  const past = `limit=1&resourceVersion=${resourceVersion}&fieldSelector=metadata.name=b`;
  t.equal(names(await api.get(`${CM}?${past}`)), 'b', 'one key is read at the present');
  t.equal(names(await api.get(`/api/v1/configmaps?${past},metadata.namespace=default`)), 'b');
  t.equal(names(await api.get(`/api/v1/configmaps?${past}`)), '', 'a range is read exactly');
  t.equal(names(await api.get(`${CM}?${past}&resourceVersionMatch=Exact`)), '');
  t.equal(names(await api.get(`${CM}?limit=1&resourceVersion=0`)), 'a,b,c');
  t.equal(names(await api.get(`${CM}?limit=1&resourceVersion=00`)), 'a');
  const token = encodeContinueToken({ revision: -1, start: 'b' });
  const later = `${CM}?limit=1&continue=${token}`;
  t.equal(names(await api.get(`${later}&resourceVersion=0`)), 'b,c');
  const named = await api.get(`${later}&fieldSelector=metadata.name=b`);
  t.ok(named.json.metadata.continue, 'a later page is no point read');
  const older = await startTestApi(t, { kv: api.kv, kubernetesVersion: '1.33' });
  t.equal(names(await older.get(`${later}&resourceVersion=0`)), 'b');
});

t.test("K12: a malformed token is reported in Go's words", async (t) => {
  const api = await startTestApi(t, V1_34);
  const encoded = (json: string): string => Buffer.from(json).toString('base64url');
  const v = '"v":"meta.k8s.io/v1"';
  for (const [token, end] of [
    ['e30=', 'illegal base64 data at input byte 3'],
    ['abcde', 'illegal base64 data at input byte 4'],
    [encoded('{'), 'unexpected end of JSON input'],
    [encoded('[]'), 'json: cannot unmarshal array into Go value of type storage.continueToken'],
    [encoded('{"v":"v1"}'), 'server does not recognize this encoded version v1'],
    [encoded('{"rv":1.5}'), 'number 1.5 into Go struct field continueToken.rv of type int64'],
    [encoded('{"start":5}'), 'number into Go struct field continueToken.start of type string'],
  ] as const) {
    const { code, message } = (await api.get(`${CM}?continue=${token}`)).json;
    t.same([code, message.slice(-end.length)], [400, end]);
  }
  await api.post(CM, configMap('a'));
  t.equal(names(await api.get(`${CM}?continue=${encoded(`{${v},"rv":-2,"start":"/"}`)}`)), 'a');
});

t.test('K3, K34: a watch with a bad resourceVersion or a negative timeout', async (t) => {
  const api = await startTestApi(t, V1_34);
  const message = 'resourceVersion: Invalid value: "x": strconv.ParseUint: parsing "x": invalid';
  t.match((await api.get(`${CM}?watch=1&resourceVersion=x`)).json, { code: 500, message });
  const ending = await api.watch(`${CM}?watch=1&timeoutSeconds=-1`);
  api.clock.advance(1);
  t.ok(await ending.ended());
});

t.test('K3: in 1.32, a bad resourceVersion is a 500 only in a list from the cache', async (t) => {
  const api = await startTestApi(t, { kubernetesVersion: '1.32' });
  for (const [url, code] of [
    [`${CM}?resourceVersion=x`, 500],
    [`${CM}?resourceVersion=x&limit=1&resourceVersionMatch=NotOlderThan`, 500],
    [`${CM}?resourceVersion=x&limit=1`, 400],
    [`${CM}?resourceVersion=x&resourceVersionMatch=Exact`, 400],
    [`${EVENTS}?resourceVersion=x`, 400],
  ] as const) {
    t.equal((await api.get(url)).status, code, url);
  }
});

t.test('K5, K14, K15: Events are read as if they had no watch cache', async (t) => {
  const first = await startTestApi(t);
  const resourceVersion = await createEvent(first, 'a');
  await createEvent(first, 'b');
  const api = await startTestApi(t, { kv: first.kv, cacheLimits: { historyLoadMs: 0 } });
  for (const path of [EVENTS, '/apis/events.k8s.io/v1/events']) {
    const page = await api.get(`${path}?resourceVersion=0&limit=1`);
    t.same([names(page), page.json.metadata.remainingItemCount], ['a', 1], path);
  }
  const watch = `${EVENTS}?watch=1&allowWatchBookmarks=true&timeoutSeconds=90`;
  const resumed = await api.watch(`${watch}&resourceVersion=${resourceVersion}`);
  t.match(await resumed.next(), { type: 'ADDED', object: { metadata: { name: 'b' } } });
  const initial = await api.watch(watch);
  const types = [await initial.next(), await initial.next(), await initial.next()];
  t.same(
    types.map(({ type }) => type),
    ['ADDED', 'ADDED', 'BOOKMARK'],
  );
  const cached = await api.watch(`${CM}?watch=1&allowWatchBookmarks=true&resourceVersion=0`);
  await cached.next();
  api.clock.advance(60_000);
  t.equal((await cached.next()).type, 'BOOKMARK', 'a minute has passed');
  await createEvent(api, 'c');
  for (const each of [resumed, initial]) t.equal((await each.next()).type, 'ADDED');
  await first.kv.compact(await first.kv.currentRevision());
  const expired = await api.watch(`${watch}&resourceVersion=${resourceVersion}`);
  t.match(await expired.next(), { type: 'ERROR', object: { code: 410 } });
});

t.test(
  'K89: versions must agree in both schemas and selectable fields, or in neither',
  async (t) => {
    const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    const selectableFields = [{ jsonPath: '.spec.color' }];
    const schema = { openAPIV3Schema: { ...SCHEMA, description: 'other' } };
    const crd = (second: object) =>
      widgets([
        { ...V1, selectableFields },
        { ...V1, name: 'v2', storage: false, ...second },
      ]);
    const api = await startTestApi(t, V1_34);
    const tried = (second: object) => api.post(`${definitions}?dryRun=All`, crd(second));
    t.match((await tried({ schema, selectableFields })).json, {
      code: 422,
      message: 'spec.selectableFields: Invalid value: "": may only be set when validations.schema',
    });
    t.match((await tried({})).json, {
      code: 422,
      message: /is invalid: spec.versions\[0\].selectableFields: Invalid value: "": may only/,
    });
    for (const second of [{ selectableFields }, { schema }]) {
      t.match(await tried(second), { status: 201, headers: { warning: undefined } });
    }
  },
);

for (const [withoutCustomResourceHistory, type] of [
  [false, 'ADDED'],
  [true, 'ERROR'],
] as const) {
  t.test(`K14: a watch from before a custom resource's cache gets ${type}`, async (t) => {
    const controllers = ['definition-names'] as const;
    const path = '/apis/example.com/v1/namespaces/default/widgets';
    const first = await startTestApi(t, { controllers });
    await first.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', widgets());
    await first.until(async () => (await first.get(path)).status === 200);
    const { resourceVersion } = (await first.post(CM, configMap('a'))).json.metadata;
    await first.post(CM, configMap('b'));
    await first.post(path, widget('a'));
    const api = await startTestApi(t, { kv: first.kv, withoutCustomResourceHistory });
    const firstEvent = async (collection: string): Promise<string> => {
      const watch = await api.watch(`${collection}?watch=1&resourceVersion=${resourceVersion}`);
      return (await watch.next()).type;
    };
    t.equal(await firstEvent(path), type);
    t.equal(await firstEvent(CM), 'ADDED', 'a built-in kind resumes');
  });
}
