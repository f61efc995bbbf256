/** The fields of audit events that come from a request's body and its outcome. */
import t from 'tap';
import { startTestApi } from '../test-support/test-api';
import { parseAuditPolicy, sourceIpsOf } from '.';

const NS = '/api/v1/namespaces/default';

async function audited(test: Parameters<typeof startTestApi>[0], level: string, options = {}) {
  const lines: string[] = [];
  const rules = [{ level, users: ['admin'], omitManagedFields: true }, { level }];
  const policy = parseAuditPolicy(
    JSON.stringify({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules }),
  );
  const auditLog = { policy, write: (line: string) => lines.push(line) > 0 };
  const api = await startTestApi(test, { auditLog, ...options });
  return {
    api,
    lines,
    last: () => JSON.parse(lines.at(-1) ?? '') as Record<string, object | undefined>,
  };
}

t.test('the level Metadata names the object of a body, and shows nothing else of it', async (t) => {
  const { api, last } = await audited(t, 'Metadata');
  const secret = { metadata: { name: 'a' }, stringData: { key: 'hidden' } };
  const { json } = await api.post(`${NS}/secrets`, secret);
  await api.post(`${NS}/secrets`, secret);
  t.has(last(), { objectRef: { name: 'a' }, responseStatus: { code: 409 } });
  t.strictSame([last()['requestObject'], last()['responseObject']], [undefined, undefined]);
  const { uid, resourceVersion } = json.metadata;
  await api.put(`${NS}/secrets/a`, json);
  t.has(last(), { objectRef: { uid, resourceVersion } });
  await api.delete(`${NS}/secrets/a`);
  t.has(last(), { responseStatus: { status: 'Success', code: 200, details: { uid } } });
  await api.get(`${NS}/endpoints`);
  t.has(last(), { annotations: { 'k8s.io/deprecated': 'true' } });
});

t.test('a request is logged as it was decoded, a patch as it was sent', async (t) => {
  const { api, last } = await audited(t, 'RequestResponse');
  await api.post(`${NS}/secrets`, { metadata: { name: 'a', labels: {} }, unknown: 1 });
  const decoded = { kind: 'Secret', apiVersion: 'v1', metadata: { name: 'a' }, type: 'Opaque' };
  t.strictSame(last()['requestObject'], decoded);
  const failed = await api.patch(`${NS}/secrets/b`, 'merge', { data: null });
  t.strictSame(last()['requestObject'], { data: null });
  t.strictSame(last()['responseObject'], failed.json);
});

t.test('a generated name is not logged', async (t) => {
  const { api, last } = await audited(t, 'Metadata');
  await api.post(`${NS}/secrets`, { metadata: { generateName: 'a' } });
  t.notOk('name' in (last()['objectRef'] ?? {}));
});

t.test('a failed authentication is logged once', async (t) => {
  const { api, lines } = await audited(t, 'Metadata');
  await api.get(NS, { 'x-user': 'wrong' });
  const failed = lines.filter((line) => line.includes('"user":{}'));
  t.strictSame(
    failed.map((line) => /"stage":"(\w+)"/.exec(line)?.[1]),
    ['ResponseStarted'],
  );
});

t.test('omitManagedFields covers the rows of a Table', async (t) => {
  const { api, last } = await audited(t, 'RequestResponse');
  await api.post(`${NS}/secrets`, { metadata: { name: 'a' } });
  const { text } = await api.get(`${NS}/secrets`, {
    accept: 'application/json;as=Table;v=v1;g=meta.k8s.io',
  });
  t.match(text, 'managedFields');
  t.has(last(), { responseObject: { rows: [{ object: { metadata: { name: 'a' } } }] } });
  t.notMatch(JSON.stringify(last()), 'managedFields');
});

t.test("the peer's address is always the last source", (t) => {
  for (const [forwarded, real, expected] of [
    [undefined, undefined, []],
    ['192.0.2.1, unknown, 2001:DB8:0::1', undefined, ['192.0.2.1', '2001:db8::1']],
    ['192.0.2.1', '192.0.2.1', ['192.0.2.1']],
    ['127.0.0.1', '192.0.2.2', ['127.0.0.1', '192.0.2.2']],
    ['::ffff:192.0.2.1,127.0.0.1', '1', ['192.0.2.1']],
  ] as const) {
    const headers = { 'x-forwarded-for': forwarded, 'x-real-ip': real };
    t.strictSame(sourceIpsOf(headers, '127.0.0.1'), [...expected, '127.0.0.1']);
  }
  t.end();
});
