/**
 * Malformed requests get the Status that kube-apiserver returns, and never cause an exception, a
 * hang or a 500. Slow and half-closed connections are in `http/server.test.ts`.
 */
import fc from 'fast-check';
import t from 'tap';
import { isLongRun } from '../base/test-support/run-size';
import { CONTROLLER_NAMES } from './controllers';
import { encodeContinueToken } from './storage/continue-token';
import {
  startTestApi,
  type TestAnswer,
  type TestApi,
  type TestRequest,
} from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const JSON_PATCH = 'application/json-patch+json';

type Row = readonly [what: string, url: string, code: number, message: RegExp, body?: Body];

interface Body {
  readonly method?: string;
  readonly type?: string;
  readonly text: string;
}

const yaml = (text: string): Body => ({ type: 'application/yaml', text });
const patch = (type: string, text: string): Body => ({ method: 'PATCH', type, text });
const token = (start: string, revision = 5): string => encodeContinueToken({ revision, start });
const operations = (count: number): string =>
  JSON.stringify(Array.from({ length: count }, () => ({ op: 'test', path: '/kind', value: 'x' })));

const ROWS: readonly Row[] = [
  ['cut JSON', CM, 400, /json parse error: unexpected end of JSON input/, { text: '{"kind":' }],
  ['cut YAML', CM, 400, /ConfigMap\): yaml: line /, yaml('a: [b')],
  ['empty YAML', CM, 422, /name or generateName is required/, yaml('# nothing')],
  [
    'unknown fields',
    `${CM}?fieldValidation=Strict`,
    400,
    /line 2: key "名\\u009b" already set in map, unknown field "名\\u009b"/,
    yaml('"名\\x9b": 1\n"名\\x9b": 2'),
  ],
  ['a list', CM, 400, /cannot unmarshal array into Go value/, { text: '[1]' }],
  ['no UTF-8', CM, 400, /invalid character/, { text: '\ufeff{}' }],
  ['4 MiB', CM, 413, /^Request entity too large: limit is 3145728$/, { text: 'x'.repeat(2 ** 22) }],
  ['deep JSON', CM, 400, /exceeded max depth/, { text: `{"data":${'['.repeat(20_000)}` }],
  ['deep YAML', CM, 400, /exceeded max depth/, yaml(`data: ${'['.repeat(20_000)}`)],
  [
    'a duplicate key',
    `${CM}?fieldValidation=Strict`,
    400,
    /strict decoding error: duplicate field "data\.a"/,
    { text: '{"metadata":{"name":"x"},"data":{"a":"1","a":"2"}}' },
  ],
  ['a wrong type', CM, 400, /cannot unmarshal number/, { text: '{"data":{"a":1}}' }],
  ['an unknown version', CM, 400, /apps\/v9/, { text: '{"apiVersion":"apps/v9"}' }],
  ['an unknown media type', CM, 415, /unknown format/, { type: 'text/csv', text: 'a,b' }],
  ['a path upwards', `${CM}/..%2F..%2Fsecrets%2Fdefault%2Fs`, 404, /could not find/],
  ['a name of dots', `${CM}/%2e%2e`, 400, /may not be/],
  ['a namespace of dots', '/api/v1/namespaces/%2e%2e/configmaps', 400, /may not be/],
  ['a label selector', `${CM}?labelSelector=a+in+(b`, 400, /unable to parse requirement/],
  ['a field selector', `${CM}?fieldSelector=x%3Dy`, 400, /^"x" is not a known field selector/],
  [
    'a field that only ReplicationControllers have',
    '/apis/apps/v1/replicasets?fieldSelector=status.replicas%3D1',
    400,
    /status\.replicas/,
  ],
  ['a revision', `${CM}?resourceVersion=-1`, 400, /strconv\.ParseUint/],
  ['a token that is none', `${CM}?continue=%00`, 400, /^invalid continue token: /],
  ['a token of revision 0', `${CM}?continue=${token('a', 0)}`, 400, /start resourceVersion/],
  ['a token upwards', `${CM}?continue=${token('../../secrets/')}`, 400, /^invalid continue token/],
  ['a patch that is none', `${CM}/a`, 400, /./, patch(JSON_PATCH, '{}')],
  ['10,001 operations', `${CM}/a`, 413, /10000/, patch(JSON_PATCH, operations(10_001))],
  ['10,000 operations', `${CM}/a`, 422, /./, patch(JSON_PATCH, operations(10_000))],
  ['an unknown patch', `${CM}/a`, 415, /unknown format/, patch('application/json', '{}')],
];

t.test('bad input gets the Status that kube-apiserver returns', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, { metadata: { name: 'a' } });
  for (const [what, url, code, message, body] of ROWS) {
    const method = body?.method ?? (body === undefined ? 'GET' : 'POST');
    const headers = body?.type === undefined ? {} : { 'content-type': body.type };
    const { status, json } = await api.call(method, url, { body: body?.text, headers });
    t.match(json, { kind: 'Status', status: 'Failure', code, message }, what);
    t.equal(status, code, what);
  }
});

t.test('a key may have the name of an inherited property', async (t) => {
  const api = await startTestApi(t);
  const secrets = '/api/v1/namespaces/default/secrets';
  const head = 'apiVersion: v1, kind: ConfigMap';
  const created = [
    await api.post(CM, '{"metadata":{"name":"a"},"data":{"__proto__":"x"}}'),
    await api.apply(`${CM}/b`, 'm', `{${head}, metadata: {name: b}, data: {__proto__: x}}`),
    await api.post(secrets, '{"metadata":{"name":"a"},"stringData":{"__proto__":"x"}}'),
  ];
  for (const { text } of created) t.match(text, /"data":\{"__proto__":"(x|eA==)"\}/);
  t.equal((await api.get(`${CM}?labelSelector=constructor`)).json.items.length, 0);
});

t.test('a token of another prefix stays within its own list (K12)', async (t) => {
  const api = await startTestApi(t);
  await api.post('/api/v1/namespaces/default/secrets', { metadata: { name: 's' } });
  await api.post(CM, { metadata: { name: 'a' } });
  for (const start of ['secrets/default/s', 'zzz/../a', '\uffff', 'a\0']) {
    const { json } = await api.get(`${CM}?limit=1&continue=${token(start, -1)}`);
    const names = json.kind === 'Status' ? [] : json.items.map(({ metadata }) => metadata.name);
    t.ok(names.length === 0 || names[0] === 'a', `${start}: ${names.join()}`);
  }
});

/** Advances the test clock until the response arrives. */
async function answered<T>({ clock, kv }: TestApi, answer: Promise<T>): Promise<T> {
  const state = { isDone: false };
  const done = answer.finally(() => (state.isDone = true));
  for (let turn = 0; turn < 100; turn++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (state.isDone) return done;
    // A store outside this process responds in real time.
    await kv.currentRevision();
    clock.advance(1_000);
  }
  throw new Error('Not within 100 virtual seconds: the response arrives');
}

const oneOf = (...texts: string[]): fc.Arbitrary<string> => fc.constantFrom(...texts);
const mostly = (usual: fc.Arbitrary<string>): fc.Arbitrary<string> =>
  fc.oneof({ weight: 15, arbitrary: usual }, { weight: 1, arbitrary: fc.string() });

const collection = oneOf(
  CM,
  '/api/v1/pods',
  '/apis/apps/v1/namespaces/default/deployments',
  '/api/v1/nodes',
  '/api/v1/namespaces',
  '/apis/rbac.authorization.k8s.io/v1/clusterroles',
  '/api/v1/events',
);
const segment = mostly(
  oneOf('a', 'b', '..', '.', '%2e%2e', 'a%2Fb', '%', 'status', 'scale', 'log'),
);
const path = fc
  .tuple(mostly(collection), fc.array(segment, { maxLength: 3 }))
  .map(([first, rest]) => [first, ...rest].join('/').replaceAll(/[?#]/g, '_'));

const selector = mostly(
  oneOf('a=b', 'a in (b,c', '!a,b notin (c)', 'a>1', 'metadata.name=a', 'a=\\', ',', '=', 'a==b,'),
);
const PARAMETERS: Readonly<Record<string, fc.Arbitrary<string>>> = {
  labelSelector: selector,
  fieldSelector: selector,
  continue: fc.oneof(
    fc.string(),
    fc
      .tuple(mostly(oneOf('a', '../b', 'a\0', '/')), fc.integer({ min: -2 }))
      .map(([start, at]) => token(start, at)),
  ),
  limit: mostly(oneOf('1', '0', '-1', '1e3')),
  resourceVersion: mostly(oneOf('0', '1', '7', '99999999999999999999', '01', '-1')),
  resourceVersionMatch: mostly(oneOf('Exact', 'NotOlderThan')),
  watch: mostly(oneOf('1', 'false')),
  sendInitialEvents: mostly(oneOf('true')),
  timeout: mostly(oneOf('1s', '0', '-1s', '1e9h')),
  timeoutSeconds: mostly(oneOf('1', '-1', '1e99')),
  dryRun: mostly(oneOf('All')),
  fieldValidation: mostly(oneOf('Strict', 'Ignore')),
  fieldManager: fc.string(),
  propagationPolicy: mostly(oneOf('Foreground', 'Orphan')),
  gracePeriodSeconds: mostly(oneOf('0', '-5', '1e9')),
  pretty: mostly(oneOf('true')),
};
const parameter = fc
  .constantFrom(...Object.keys(PARAMETERS))
  .chain((name) => fc.tuple(fc.constant(name), PARAMETERS[name] ?? fc.string()));
const query = fc.oneof(
  fc.constant(''),
  fc.array(parameter, { maxLength: 3 }).map((all) => new URLSearchParams(all).toString()),
);

/** Nearly valid objects, with an arbitrary value somewhere in them. */
const object = fc.record(
  {
    kind: mostly(oneOf('ConfigMap', 'Pod', 'Deployment', 'DeleteOptions')),
    apiVersion: mostly(oneOf('v1', 'apps/v1')),
    metadata: fc.oneof(fc.jsonValue(), fc.record({ name: segment, labels: fc.jsonValue() })),
    data: fc.oneof(fc.jsonValue(), fc.dictionary(fc.string(), fc.string())),
    spec: fc.jsonValue(),
    status: fc.jsonValue(),
    $patch: oneOf('replace', 'delete', 'x'),
  },
  { requiredKeys: [] },
);
const pointer = mostly(
  oneOf('/metadata', '/data/a', '/metadata/labels/a~1b', '', '/-', '/data/~2'),
);
const jsonPatch = fc.array(
  fc.record(
    {
      op: mostly(oneOf('add', 'remove', 'replace', 'move', 'copy', 'test')),
      path: pointer,
      from: pointer,
      value: fc.jsonValue(),
    },
    { requiredKeys: [] },
  ),
  { maxLength: 5 },
);
const good = fc.record({
  metadata: fc.constant({ generateName: 'x-' }),
  data: fc.dictionary(oneOf('a', 'b'), fc.string()),
});
const body = fc.oneof(
  good.map((value) => JSON.stringify(value)),
  fc.oneof(object, jsonPatch, fc.jsonValue()).map((value) => JSON.stringify(value)),
  fc.tuple(object, fc.nat(200)).map(([value, end]) => JSON.stringify(value).slice(0, end)),
  fc.string(),
  fc.uint8Array(),
);
const patchType = oneOf(
  ...['merge-patch', 'strategic-merge-patch', 'json-patch'].map(
    (each) => `application/${each}+json`,
  ),
);
const mediaType = fc.oneof(
  oneOf('application/json', 'application/yaml', 'application/apply-patch+yaml'),
  oneOf('application/vnd.kubernetes.protobuf'),
  patchType,
  fc.string(),
);

t.test('no client input causes an exception, a hang or a 500', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, { metadata: { name: 'a' } });
  const codes = new Map<number, number>();
  const method = oneOf('GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'BREW');
  const accept = mostly(oneOf('*/*', 'application/yaml'));
  const json = oneOf('application/json');
  const request = fc.oneof(
    fc.tuple(method, path, query, body, mediaType, accept),
    // Requests that get as far as decoding the object.
    fc.tuple(oneOf('POST'), oneOf(CM), query, body, json, accept),
    fc.tuple(oneOf('PUT'), oneOf(`${CM}/a`), query, body, json, accept),
    fc.tuple(oneOf('PATCH'), oneOf(`${CM}/a`), query, body, patchType, accept),
  );
  const property = fc.property(request, async ([verb, at, search, sent, type, accept]) => {
    const client = new AbortController();
    const headers = { 'content-type': type, accept };
    const options: TestRequest = { body: sent, headers, signal: client.signal };
    const answer = await answered(api, api.send(verb, `${at}?${search}`, options));
    codes.set(answer.status, (codes.get(answer.status) ?? 0) + 1);
    client.abort();
    if (!(answer.body instanceof Uint8Array)) {
      await answer.body[Symbol.asyncIterator]().return?.();
    } else if (
      /unknown patch type|merge key|cannot merge/.test(Buffer.from(answer.body).toString())
    ) {
      // Kubernetes itself reports these faults of a strategic patch as 500.
      return type.includes('strategic');
    }
    return answer.status < 500 || answer.status === 501 || answer.status === 504;
  });
  await fc.assert(property, { numRuns: isLongRun ? 10_000 : 1_000 });
  const reached = [...codes].sort().map((each) => each.join(': '));
  for (const code of [200, 201, 400, 404, 405, 415, 422]) {
    t.ok(codes.has(code), `${code} was reached; all: ${reached.join(', ')}`);
  }
});

t.test('a schema of 1 MB and an object of 10,000 fields are accepted (K89)', async (t) => {
  const description = 'x'.repeat(50);
  const fields = Array.from({ length: 10_000 }, (_, i) => {
    return [`field${String(i)}`, { type: 'integer', minimum: 0, description }] as const;
  });
  const spec = { type: 'object', properties: Object.fromEntries(fields) };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const definition = {
    metadata: { name: 'larges.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'larges', kind: 'Large' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
  t.ok(JSON.stringify(schema).length > 1_000_000);
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  t.equal((await api.post(definitions, definition)).status, 201);
  const objects = '/apis/example.com/v1/larges';
  await api.until(async () => (await api.get(objects)).status === 200);

  const large = (of: object): object => ({
    apiVersion: 'example.com/v1',
    kind: 'Large',
    metadata: { name: 'a' },
    spec: of,
  });
  const values = Object.fromEntries(fields.map(([name], i) => [name, i]));
  t.same((await api.apply(`${objects}/a`, 'one', large(values))).json.spec, values);
  const other = await api.apply(`${objects}/a`, 'second', large({ field7: 8 }));
  t.match(other.json, { code: 409, message: /conflict with "one"/ });
  const wrong = Object.fromEntries(fields.map(([name]) => [name, -1]));
  const refused = await api.patch(`${objects}/a`, 'merge', { spec: wrong });
  t.match(refused.json, { code: 422, message: /spec.field0: Invalid value: -1/ });
  t.equal((await api.get(`${objects}/a`)).json.metadata.generation, 1);
});

// Request bodies through `handle`: malformed ones, protobuf, and field validation.

t.test('a malformed body gets a specific error, never a stack trace (K30, K50)', async (t) => {
  const api = await startTestApi(t);
  const send = (body: string, type = 'application/json'): Promise<TestAnswer> =>
    api.call('POST', CM, { body, headers: { 'content-type': type } });
  t.match((await send('{"a')).json, {
    code: 400,
    message:
      /^the object provided is unrecognized \(must be of type ConfigMap\): couldn't get version\/kind; json parse error: .* \(\{"a\)$/,
  });
  t.match((await send('')).json.message, /\(<empty>\)$/);
  t.match((await send('[]')).json, { code: 400 });
  t.match((await send('x', 'text/plain')).json, {
    code: 415,
    reason: 'UnsupportedMediaType',
    message:
      'the body of the request was in an unknown format - accepted media types include: application/json, application/yaml, application/vnd.kubernetes.protobuf',
  });
  t.match((await send('k8s', 'application/vnd.kubernetes.protobuf')).json, {
    code: 400,
    message:
      'the object provided is unrecognized (must be of type ConfigMap): provided data does not appear to be a protobuf message, expected prefix [107 56 115 0] (6b3873)',
  });
  const yaml = await send(
    'kind: ConfigMap\nmetadata:\n  name: yam\ndata: {k: v}\n',
    'application/yaml',
  );
  t.equal(yaml.status, 201, 'YAML bodies are read');
});

t.test('kubectl creates and typed clients delete with protobuf bodies (K31, T2)', async (t) => {
  const api = await startTestApi(t);
  const headers = { 'content-type': 'application/vnd.kubernetes.protobuf' };
  // kubectl 1.36: create ns a; create configmap a --from-literal=k=v
  const namespace = 'azhzAAoPCgJ2MRIJTmFtZXNwYWNlEhkKEQoBYRIAGgAiACoAMgA4AEIAEgAaAgoAGgAiAA==';
  const body = Buffer.from(namespace, 'base64');
  const created = await api.call('POST', '/api/v1/namespaces', { headers, body });
  t.match(created, { status: 201, json: { kind: 'Namespace', metadata: { name: 'a' } } });
  t.match((await api.call('POST', CM, { headers, body })).json, {
    code: 400,
    message: /^Namespace in version "v1" cannot be handled as a ConfigMap/,
  });
  const configMapBody = 'azhzAAoPCgJ2MRIJQ29uZmlnTWFwEhsKEQoBYRIAGgAiACoAMgA4AEIAEgYKAWsSAXYaACIA';
  const one = { headers, body: Buffer.from(configMapBody, 'base64') };
  t.match((await api.call('POST', CM, one)).json, { data: { k: 'v' } });
  const options = 'k8s\0\n\x13\n\x02v2\x12\rDeleteOptions\x12\x05*\x03All';
  t.equal((await api.call('DELETE', `${CM}/a`, { headers, body: options })).status, 200);
  t.equal((await api.get(`${CM}/a`)).status, 200, 'it asked for a dry run');
});

t.test('unknown and duplicate fields warn, or fail when Strict (K50, T27)', async (t) => {
  const api = await startTestApi(t);
  const body =
    '{"metadata":{"name":"a"},"zz":1,"data":{"a":"1"},"data":{"a":"2"},"zz":{"b":1,"b":2},"a":1}';
  const send = (query: string): Promise<TestAnswer> =>
    api.call('POST', `${CM}?${query}`, { body, headers: { 'content-type': 'application/json' } });
  const strict = await send('fieldValidation=Strict');
  t.match(strict.json, {
    code: 400,
    message:
      'ConfigMap in version "v1" cannot be handled as a ConfigMap: strict decoding error: unknown field "zz", duplicate field "data", unknown field "a"',
  });
  t.match((await send('fieldValidation=No')).json, {
    code: 422,
    message: /fieldValidation: Unsupported value: "No"/,
  });
  const warned = await send('');
  t.equal(warned.status, 201);
  t.same(warned.headers['warning'], [
    '299 - "unknown field \\"zz\\""',
    '299 - "duplicate field \\"data\\""',
    '299 - "unknown field \\"a\\""',
  ]);
  t.same(warned.json.data, { a: '2' });
  t.notOk('zz' in warned.json);
  await api.delete(`${CM}/a`);
  t.notOk((await send('fieldValidation=Ignore')).headers['warning']);
});
