/** The fields of audit events that come from a request's body and its outcome. */
import t from 'tap';
import { responding, ruleFor, webhookSpec } from '../test-support/admission-webhooks';
import { allPlugins } from '../test-support/guarded-api';
import { startTestApi } from '../test-support/test-api';
import { confinedHttpsClient, WebhookServer } from '../test-support/webhook-server';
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

t.test('K96 only the levels from Request on quote an object', async (t) => {
  const webhook = await WebhookServer.start();
  t.teardown(() => webhook.close());
  const quote = 'hunter2hunter';
  const leak = new RegExp(`${quote}|${btoa(quote)}`);
  const admission = '/apis/admissionregistration.k8s.io/v1';
  const metadata = { name: 'a' };
  const secret = { metadata, stringData: { key: quote } };
  const rules = [ruleFor('secrets')];
  for (const level of ['Request', 'Metadata']) {
    const options = { https: confinedHttpsClient(), admissionPlugins: allPlugins };
    const { api, last } = await audited(t, level, options);
    const check = (name: string, atMetadata: object): void => {
      const event = { ...last(), requestObject: undefined };
      t.equal(leak.test(JSON.stringify(event)), level === 'Request', `${name} at ${level}`);
      if (level === 'Metadata') t.match(event, atMetadata, name);
    };
    const invalid = { responseStatus: { status: 'Failure', reason: 'Invalid', code: 422 } };
    await api.post(`${NS}/secrets`, secret);
    await api.patch(`${NS}/secrets/a`, 'merge', { metadata: { labels: { version: 2 } } });
    check('a patch', invalid);
    await api.post(`${NS}/secrets`, { metadata: { name: 'b', labels: { a: `${quote}!` } } });
    check('a cause', invalid);

    const labels = { 'pod-security.kubernetes.io/audit': 'restricted' };
    await api.patch(NS, 'merge', { metadata: { labels } });
    await api.post(`${NS}/serviceaccounts`, { metadata: { name: 'default' } });
    await api.post(`${NS}/pods`, { metadata, spec: { containers: [{ name: quote, image: 'a' }] } });
    check('Pod security', {
      annotations: { 'pod-security.kubernetes.io/audit-violations': '"restricted:latest"' },
    });

    const value = 'string(object.data.key)';
    const spec = {
      matchConstraints: { resourceRules: rules },
      validations: [{ expression: 'false', messageExpression: value }],
      auditAnnotations: [{ key: 'seen', valueExpression: value }],
    };
    await api.post(`${admission}/validatingadmissionpolicies`, { metadata, spec });
    const binding = { metadata, spec: { policyName: 'a', validationActions: ['Audit'] } };
    await api.post(`${admission}/validatingadmissionpolicybindings`, binding);
    await api.post(`${NS}/secrets?dryRun=All`, { ...secret, metadata: { name: 'c' } });
    check('a policy', {
      annotations: {
        'a/seen': 'omitted',
        'validation.policy.admission.k8s.io/validation_failure': '"policy":"a","binding":"a"',
      },
    });
    await api.delete(`${admission}/validatingadmissionpolicybindings/a`);

    const details = { name: quote, causes: [{ field: quote }] };
    const status = { code: 403, message: quote, reason: quote, details };
    const denial = responding({ allowed: false, status, auditAnnotations: { seen: quote } });
    const webhooks = [webhookSpec('w', { clientConfig: webhook.handle('/', denial), rules })];
    await api.post(`${admission}/validatingwebhookconfigurations`, { metadata, webhooks });
    await api.post(`${NS}/secrets`, { metadata: { name: 'd' } });
    check('a webhook', {
      responseStatus: { code: 403 },
      annotations: { 'w.example.com/seen': 'omitted', 'authorization.k8s.io/decision': 'allow' },
    });
  }
});

t.test('a URI is logged as sent, an agent is cut, and a rejected watch has started', async (t) => {
  const { api, lines, last } = await audited(t, 'Metadata');
  const requestURI = `${NS}/secrets?watch=1&labelSelector=a%20in%20(b`;
  lines.splice(0);
  await api.get(requestURI, { 'user-agent': 'a'.repeat(1025) });
  t.has(last(), { requestURI, userAgent: `${'a'.repeat(1024)}...TRUNCATED` });
  t.strictSame(
    lines.map((line) => /"stage":"(\w+)"/.exec(line)?.[1]),
    ['RequestReceived', 'ResponseStarted', 'ResponseComplete'],
  );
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
  t.match(failed[0], '"message":"Unauthorized"', 'with its message, which can quote no object');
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
