/** Request bodies through `handle`: malformed ones, protobuf, and field validation. */
import t from 'tap';
import { startTestApi, type TestAnswer } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';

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
  const body = '{"metadata":{"name":"a"},"zz":1,"data":{"a":"1"},"data":{"a":"2"}}';
  const send = (query: string): Promise<TestAnswer> =>
    api.call('POST', `${CM}?${query}`, { body, headers: { 'content-type': 'application/json' } });
  const strict = await send('fieldValidation=Strict');
  t.match(strict.json, {
    code: 400,
    message:
      'ConfigMap in version "v1" cannot be handled as a ConfigMap: strict decoding error: duplicate field "data", unknown field "zz"',
  });
  t.match((await send('fieldValidation=No')).json, {
    code: 422,
    message: /fieldValidation: Unsupported value: "No"/,
  });
  const warned = await send('');
  t.equal(warned.status, 201);
  t.same(warned.headers['warning'], [
    '299 - "duplicate field \\"data\\""',
    '299 - "unknown field \\"zz\\""',
  ]);
  t.same(warned.json.data, { a: '2' });
  t.notOk('zz' in warned.json);
  await api.delete(`${CM}/a`);
  t.notOk((await send('fieldValidation=Ignore')).headers['warning']);
});
