/** Protobuf responses and watch streams, and the values that kube-apiserver stores (K31, K78). */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import type { ApiResponse } from './machinery/api-handler';
import type { JsonObject } from './machinery/object';
import { stringifyYaml } from './machinery/yaml';
import { encodeProtobuf, parseProtobuf, PROTOBUF_TYPE } from './schema';
import { FieldReader } from './schema/protobuf/codec';
import { builtTypes } from './schema/test-support/built-types';
import { startTestApi } from './test-support/test-api';

const started = startTestApi(t);
const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const headers = { accept: PROTOBUF_TYPE };
const acceptAs = (kind: string) => `${PROTOBUF_TYPE};as=${kind};g=meta.k8s.io;v=v1`;

function parse(body: ApiResponse['body']) {
  const kind = { group: '', version: 'v1', kind: '' };
  const parsed = parseProtobuf(builtTypes, kind, body as Uint8Array);
  if (parsed.kind === 'invalid') throw new Error(parsed.message);
  return parsed.value;
}

function parseEvent(bytes: Uint8Array) {
  const event = new FieldReader(bytes);
  event.next();
  const type = event.string();
  event.next();
  const extension = event.message();
  extension.next();
  return { type, object: parse(extension.bytes()) };
}

async function firstChunks({ body }: ApiResponse, count: number) {
  const chunks: Buffer[] = [];
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    if (chunks.push(Buffer.from(chunk)) === count) break;
  }
  return chunks;
}

t.test('a client that accepts only protobuf gets the same content as in JSON', async (t) => {
  const api = await started;
  const body = { metadata: { name: 'a' }, data: { k: 'v' } };
  t.match(parse((await api.send('POST', CONFIG_MAPS, { body, headers })).body), body);
  for (const url of [`${CONFIG_MAPS}/a`, CONFIG_MAPS, `${CONFIG_MAPS}/absent`, '/apis/apps/v1']) {
    const response = await api.send('GET', url, { headers });
    const json = await api.get(url);
    t.match(response, { status: json.status, headers: { 'content-type': PROTOBUF_TYPE } }, url);
    t.strictSame(parse(response.body), json.json, url);
  }
  const both = await api.get(CONFIG_MAPS, { accept: `${PROTOBUF_TYPE}, */*` });
  t.equal(both.headers['content-type'], 'application/json');
  t.equal((await api.get(CONFIG_MAPS, { accept: acceptAs('Table') })).status, 406);
  const deleted = await api.send('DELETE', `${CONFIG_MAPS}/a`, { headers });
  t.match(parse(deleted.body), { kind: 'Status', status: 'Success' });
});

t.test('a watch in protobuf has length-prefixed frames, except on a WebSocket', async (t) => {
  const api = await started;
  const secrets = '/api/v1/namespaces/default/secrets';
  const { json: object } = await api.post(secrets, { metadata: { name: 'a' } });
  const initial = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan';
  const url = `${secrets}?watch=1&allowWatchBookmarks=true&${initial}`;
  const stream = await api.send('GET', url, { headers });
  t.equal(stream.headers['content-type'], `${PROTOBUF_TYPE};stream=watch`);
  const frames = await firstChunks(stream, 2);
  for (const frame of frames) t.equal(frame.readUInt32BE(), frame.length - 4);
  const events = frames.map((frame) => parseEvent(frame.subarray(4)));
  t.match(events, [
    { type: 'ADDED', object },
    { type: 'BOOKMARK', object: { kind: 'Secret' } },
  ]);
  const socket = await api.send('GET', url, { headers: { ...headers, upgrade: 'websocket' } });
  t.strictSame((await firstChunks(socket, 2)).map(parseEvent), events);
});

t.test('a value stored as protobuf is served, and rewritten by its next update', async (t) => {
  const api = await started;
  const object = {
    kind: 'HorizontalPodAutoscaler',
    apiVersion: 'autoscaling/v1',
    metadata: { name: 'a', namespace: 'default', uid: '1' },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' },
      maxReplicas: 2,
      targetCPUUtilizationPercentage: 50,
    },
  };
  const key = utf8('/registry/horizontalpodautoscalers/default/a');
  await api.kv.commit([{ key, value: encodeProtobuf(builtTypes, object) }]);
  const url = '/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers';
  const metrics = [{ resource: { target: { averageUtilization: 50 } } }];
  t.match((await api.get(url)).json.items, [{ spec: { metrics } }]);
  t.equal((await api.patch(`${url}/a`, 'merge', {})).status, 200);
  const { keyValue } = await api.kv.get(key);
  t.match(Buffer.from(keyValue?.value ?? []).toString(), '"apiVersion":"autoscaling/v2"');
});

t.test('a stored beta version is read as the stable one, with defaults', async (t) => {
  const api = await started;
  const group = 'admissionregistration.k8s.io';
  const value = encodeProtobuf(builtTypes, {
    kind: 'MutatingAdmissionPolicy',
    apiVersion: `${group}/v1beta1`,
    metadata: { name: 'a' },
  });
  await api.kv.commit([{ key: utf8('/registry/mutatingadmissionpolicies/a'), value }]);
  const { json } = await api.get(`/apis/${group}/v1/mutatingadmissionpolicies/a`);
  t.match(json, { apiVersion: `${group}/v1`, spec: { failurePolicy: 'Fail' } });
  const changed = { kind: 'Ingress', apiVersion: 'networking.k8s.io/v1beta1' };
  t.equal(builtTypes.typeOfKind(changed), undefined, 'not where the fields differ');
});

t.test('a CRD stored as v1beta1 is served, and only its metadata has protobuf', async (t) => {
  const api = await started;
  const names = { plural: 'ws', singular: 'w', kind: 'W', listKind: 'WList' };
  const schema = { openAPIV3Schema: { type: 'object' } };
  const version = { name: 'v1', served: true, storage: true };
  const column = { name: 'A', type: 'string' };
  const common = {
    group: 'example.com',
    names,
    scope: 'Cluster',
    conversion: { strategy: 'None' },
  };
  const crd = {
    kind: 'CustomResourceDefinition',
    apiVersion: 'apiextensions.k8s.io/v1beta1',
    metadata: { name: 'ws.example.com', uid: '2' },
    spec: {
      ...common,
      version: 'v1',
      versions: [version],
      validation: schema,
      additionalPrinterColumns: [{ ...column, JSONPath: '.a' }],
      preserveUnknownFields: false,
    },
    status: {
      conditions: ['NamesAccepted', 'Established'].map((type) => ({ type, status: 'True' })),
      acceptedNames: names,
      storedVersions: ['v1'],
    },
  };
  const key = utf8('/registry/apiextensions.k8s.io/customresourcedefinitions/ws.example.com');
  await api.kv.commit([{ key, value: utf8(`${JSON.stringify(crd)}\n`) }]);
  const read = await api.get('/apis/apiextensions.k8s.io/v1/customresourcedefinitions');
  t.strictSame(read.json.items[0]?.spec, {
    ...common,
    versions: [{ ...version, schema, additionalPrinterColumns: [{ ...column, jsonPath: '.a' }] }],
  });
  const url = '/apis/example.com/v1/ws';
  await api.until(async () => (await api.get(url)).status === 200);
  const body = { kind: 'W', apiVersion: 'example.com/v1', metadata: { name: 'a' } };
  t.equal((await api.send('POST', url, { body, headers })).status, 406);
  t.equal((await api.post(url, body)).status, 201, 'the rejected request created nothing');
  const accept = acceptAs('PartialObjectMetadataList');
  const list = await api.send('GET', url, { headers: { accept } });
  t.match(parse(list.body), { items: [{ metadata: { name: 'a' } }] });
});

t.test('every encoding of a list is streamed, in the bytes of the whole document', async (t) => {
  const api = await startTestApi(t);
  const data = { long: 'x'.repeat(200_000), lines: 'a\n b\n\n' };
  for (let i = 0; i < 12; i++) {
    await api.post(CONFIG_MAPS, { metadata: { name: `c${i}`, annotations: data }, data });
  }
  const encodings = [
    ['application/json', '&pretty=true', (list) => `${JSON.stringify(list, undefined, 2)}\n`],
    ['application/yaml', '', stringifyYaml],
    [PROTOBUF_TYPE, '', (list) => encodeProtobuf(builtTypes, list)],
  ] as const satisfies [string, string, (list: JsonObject) => unknown][];
  // The second metadata list uses the sizes that the first has measured.
  for (const kind of ['', 'Table', 'PartialObjectMetadataList', 'PartialObjectMetadataList']) {
    const as = kind === '' ? '' : `;as=${kind};g=meta.k8s.io;v=v1`;
    for (const selector of ['', 'absent']) {
      const url = `${CONFIG_MAPS}?labelSelector=${selector}`;
      const { text } = await api.get(url, { accept: `application/json${as}` });
      for (const [type, query, encode] of encodings) {
        if (kind === 'Table' && type === PROTOBUF_TYPE) continue;
        const response = await api.send('GET', url + query, { headers: { accept: type + as } });
        const { body, heldBytes = 0 } = response;
        const chunks = body instanceof Uint8Array ? [body] : await firstChunks(response, Infinity);
        const whole = Buffer.from(encode(JSON.parse(text) as JsonObject));
        t.ok(whole.equals(Buffer.concat(chunks)), `${type} ${kind} ${selector}`);
        if (selector === '') t.ok(chunks.length >= 12 && heldBytes > 0);
      }
    }
  }
});

t.test('a metadata list has the metadata of the full list, shared field sets too', async (t) => {
  const api = await startTestApi(t);
  const annotations = { odd: '"}},"data":{\\' };
  const large = Object.fromEntries(Array.from({ length: 100 }, (_, key) => [`key-${key}`, '}']));
  for (const [name, data] of Object.entries({ a: large, b: large, c: {} }))
    await api.post(CONFIG_MAPS, { metadata: { name, annotations }, data });
  const metadataOf = ({ items }: JsonObject) =>
    (items as JsonObject[]).map((item) => item['metadata']);
  const full = metadataOf(JSON.parse((await api.get(CONFIG_MAPS)).text) as JsonObject);
  const accept = acceptAs('PartialObjectMetadataList');
  const { text } = await api.get(CONFIG_MAPS, {
    accept: accept.replace(PROTOBUF_TYPE, 'application/json'),
  });
  t.strictSame(metadataOf(JSON.parse(text) as JsonObject), full);
  const { body } = await api.send('GET', CONFIG_MAPS, { headers: { accept } });
  t.same(body, encodeProtobuf(builtTypes, JSON.parse(text) as JsonObject));
});
