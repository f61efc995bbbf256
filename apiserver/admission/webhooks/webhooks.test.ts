/** What a comparison of single requests cannot show; see also cluster-test/differential/apiserver/scenarios. */
import { EventEmitter, once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { ApiServerOptions } from '../../api-server';
import { parseAuditPolicy } from '../../audit';
import type { JsonObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import {
  adding,
  ADMISSION_API,
  responding,
  ruleFor,
  webhookSpec,
} from '../../test-support/admission-webhooks';
import { allPlugins } from '../../test-support/guarded-api';
import { startTestApi, TestApi } from '../../test-support/test-api';
import { confinedHttpsClient, WebhookServer } from '../../test-support/webhook-server';
import { SlowCalls } from '../../webhook/slow-calls';
import { ConfigurationCache } from '../dynamic/configurations';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const SECRETS = '/api/v1/namespaces/default/secrets';
const MUTATING = `${ADMISSION_API}/mutatingwebhookconfigurations`;
const ANY = { metadata: { generateName: 'a-' } };
const AUDIT_POLICY = `
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
  - { level: Request, resources: [{ resources: [configmaps] }] }
  - { level: Metadata, resources: [{ resources: [secrets] }] }
`;

t.test('failurePolicy applies to an undecodable patch from Kubernetes 1.34', async (t) => {
  const server = await WebhookServer.start({ dnsNames: ['hook.system.svc'] });
  t.teardown(() => server.close());
  const clientConfig = server.handle(
    '/a',
    responding({ patchType: 'JSONPatch', patch: btoa('{') }),
  );
  const webhooks = [webhookSpec('a', { clientConfig, failurePolicy: 'Ignore' })];
  for (const [kubernetesVersion, status] of [
    ['1.33', 500],
    ['1.34', 201],
  ] as const) {
    const options = { https: confinedHttpsClient(), admissionPlugins: allPlugins };
    const api = await startTestApi(t, { ...options, kubernetesVersion });
    await api.post(MUTATING, { ...ANY, webhooks });
    t.equal((await api.post(CONFIG_MAPS, ANY)).status, status);
  }
});

t.test('an API server with webhooks', async (t) => {
  const server = await WebhookServer.start({ dnsNames: ['hook.system.svc'] });
  t.teardown(() => server.close());
  const auditLines: string[] = [];
  const options: Partial<ApiServerOptions> = {
    https: confinedHttpsClient(),
    admissionPlugins: allPlugins,
    serviceAddress: [`system/hook=127.0.0.1:${server.port}`],
    limits: { writeRequestsInFlightMax: 1 },
    auditLog: {
      policy: parseAuditPolicy(AUDIT_POLICY),
      write: (line) => auditLines.push(line) > 0,
    },
  };
  const api = await startTestApi(t, options);
  const configure = async (...specs: JsonObject[]) => {
    await api.delete(MUTATING);
    const webhooks = specs.map((fields, i) => webhookSpec(`w${i}`, fields));
    t.equal((await api.post(MUTATING, { ...ANY, webhooks })).status, 201);
  };
  const calls = new EventEmitter();
  const hanging = server.handle('/hang', (_, response) => calls.emit('hang', response));
  const denying = server.handle('/deny', responding({ allowed: false }));

  await t.test('a configuration applies from its creation to its deletion', async (t) => {
    const service = { namespace: 'system', name: 'hook', path: '/deny' };
    await configure({ clientConfig: { service, caBundle: server.caBundle } });
    t.match((await api.post(CONFIG_MAPS, ANY)).json.message, /denied the request/);
    await api.delete(MUTATING);
    t.equal((await api.post(CONFIG_MAPS, ANY)).status, 201);
  });

  await t.test('a connection is admitted with its options before it is refused', async (t) => {
    const rules = [ruleFor('*/*', { operations: ['CONNECT'] })];
    const pod = '/api/v1/namespaces/default/pods/p';
    await configure({ clientConfig: denying, rules });
    for (const [path, options] of Object.entries({
      [`${pod}/exec?command=ls&command=-l&container=a&stdout&tty=1&stdin=False`]: {
        kind: 'PodExecOptions',
        stdout: true,
        tty: true,
        container: 'a',
        command: ['ls', '-l'],
      },
      [`${pod}/exec`]: { kind: 'PodExecOptions', command: null },
      [`${pod}/attach?stdin=true&command=ls`]: { kind: 'PodAttachOptions', stdin: true },
      [`${pod}/portforward?ports=1,2&ports=3`]: { kind: 'PodPortForwardOptions', ports: [1, 2, 3] },
      [`${pod}/proxy?path=a`]: { kind: 'PodProxyOptions' },
      '/api/v1/namespaces/default/services/s:80/proxy/': { kind: 'ServiceProxyOptions', path: '/' },
      '/api/v1/nodes/proxy/proxy/a%20b/': { kind: 'NodeProxyOptions', path: '/a b/' },
    })) {
      t.match((await api.get(path)).json.message, /denied the request/, path);
      const request = server.requests.at(-1)?.json['request'] as JsonObject;
      t.strictSame(request['object'], { apiVersion: 'v1', ...options });
    }
    for (const ports of ['http', '65536', '']) {
      t.match((await api.get(`${pod}/portforward?ports=${ports}`)).json.message, /ParseUint/);
    }
    t.equal((await api.delete(`${pod}/exec`)).status, 405);
    const objectSelector = { matchExpressions: [{ key: 'a', operator: 'DoesNotExist' }] };
    await configure({ clientConfig: denying, rules, objectSelector });
    t.equal((await api.get(`${pod}/exec`)).status, 404, 'no selector matches options');
  });

  await t.test('a hanging webhook gives up its seat, and ends at its timeout', async (t) => {
    await configure({ clientConfig: hanging });
    const waiting = api.post(CONFIG_MAPS, ANY);
    await once(calls, 'hang');
    api.clock.advance(50);
    t.equal((await api.post(SECRETS, ANY)).status, 201);
    api.clock.advance(10_000);
    t.match((await waiting).json.message, /context deadline exceeded$/);
  });

  await t.test('disconnecting cancels the call and does not fail open', async (t) => {
    await configure({ clientConfig: hanging, failurePolicy: 'Ignore' });
    const client = new AbortController();
    const body = { metadata: { name: 'unchecked' } };
    const waiting = api.call('POST', CONFIG_MAPS, { body, signal: client.signal });
    const [response] = (await once(calls, 'hang')) as [EventEmitter];
    client.abort();
    await Promise.all([waiting, once(response, 'close')]);
    t.equal((await api.get(`${CONFIG_MAPS}/unchecked`)).status, 404);
  });

  await t.test('shutdown cancels the call and does not fail open', async (t) => {
    await configure({ clientConfig: hanging, failurePolicy: 'Ignore' });
    const other = new TestApi(options, api.clock, api.kv);
    await other.server.start();
    const waiting = other.post(CONFIG_MAPS, ANY);
    await once(calls, 'hang');
    const closed = other.server.close();
    api.clock.advance(other.server.limits.shutdownGraceMs);
    await closed;
    api.clock.advance(10_000);
    t.match((await waiting).json, { code: 503, message: /shut down/ });
  });

  await t.test('an oversized response or result is not stored', async (t) => {
    const body = { metadata: { name: 'big' } };
    await configure({ clientConfig: server.handle('/big', (_, r) => r.write(Buffer.alloc(11e6))) });
    t.match((await api.post(CONFIG_MAPS, body)).json.message, /exceeds the limit of 10485760/);
    server.handle('/big', adding('/data', { a: 'x'.repeat(1_100_000) }));
    t.equal((await api.post(CONFIG_MAPS, body)).status, 422);
    const zeros = (length: number): number[] => Array.from({ length }, () => 0);
    server.handle('/big', adding('/list', zeros(800_000)));
    t.match(
      (await api.post(CONFIG_MAPS, body)).json.message,
      /exceeded the limit of 800000 values/,
    );
    server.handle('/big', adding('/list', zeros(799_995)));
    t.match((await api.post(CONFIG_MAPS, { ...body, data: { a: 'b' } })).json, {
      code: 413,
      message: /800000 values/,
    });
    t.equal((await api.get(`${CONFIG_MAPS}/big`)).status, 404);
  });

  await t.test('a patch may have an operation for each key of a large object', async (t) => {
    const keys = Array.from({ length: 10_000 }, (_, index) => `key-${index}`);
    const value = 'v'.repeat(90);
    const operations = keys.map((key) => ({ op: 'replace', path: `/data/${key}`, value }));
    const patch = btoa(JSON.stringify(operations));
    const handler = responding({ patchType: 'JSONPatch', patch });
    await configure({ clientConfig: server.handle('/each', handler) });
    const dataOf = (text: string) => Object.fromEntries(keys.map((key) => [key, text]));
    const { status, json } = await api.post(CONFIG_MAPS, { ...ANY, data: dataOf('') });
    t.equal(status, 201);
    t.ok(isDeepStrictEqual(json['data'], dataOf(value)));
  });

  await t.test('audit annotations and metrics', async (t) => {
    const auditAnnotations = { checked: 'yes', 'bad key': 'dropped' };
    await configure(
      { clientConfig: server.handle('/add', adding('/immutable', true)), rules: [ruleFor('*')] },
      { clientConfig: server.clientConfig('/absent'), failurePolicy: 'Ignore' },
      { clientConfig: server.handle('/note', responding({ auditAnnotations })) },
    );
    await api.post(CONFIG_MAPS, ANY);
    t.match((JSON.parse(auditLines.at(-1)!) as JsonObject)['annotations'], {
      'mutation.webhook.admission.k8s.io/round_0_index_0': /"w0.example.com","mutated":true/,
      'patch.webhook.admission.k8s.io/round_0_index_0': /"path":"\/immutable"/,
      'failed-open.mutation.webhook.admission.k8s.io/round_0_index_1': 'w1.example.com',
      'w2.example.com/checked': 'yes',
    });
    t.notMatch(auditLines.at(-1), /dropped/);
    await api.post(SECRETS, ANY);
    t.match(auditLines.at(-1), /^(?!.*immutable).*mutated/, 'no patch at the Metadata level');
    const { text } = await api.get('/metrics');
    t.match(text, /webhook_fail_open_count\{name="w1.example.com",type="admit"\} 1/);
    t.match(text, /webhook_request_total\{.*code="404".*rejected="false".*\} 1/);
    t.match(text, /webhook_rejection_count\{.*"no_error".*rejection_code="400".*\} 1/);
  });

  await t.test("one of several servers acknowledges after the others' leases", async (t) => {
    const other = new TestApi({ ...options, apiserverCount: 2 }, api.clock, api.kv);
    await other.server.start();
    t.teardown(() => other.close());
    const startMs = api.clock.monotonicMs();
    const created = other.post(MUTATING, ANY).then(({ status }) => status === 201);
    await api.until(() => Promise.race([created, nextTurn(false)]));
    t.ok(api.clock.monotonicMs() - startMs >= 200);
  });

  await t.test('each write asks for the configurations once, for all four plugins', async (t) => {
    await api.delete(MUTATING);
    const { prototype } = ConfigurationCache;
    const asked = t.capture(prototype, 'current', Reflect.get(prototype, 'current'));
    const path = `${CONFIG_MAPS}/once`;
    const body = { metadata: { name: 'once' } };
    const statuses = [
      (await api.post(CONFIG_MAPS, body)).status,
      (await api.call('PUT', path, { body: { ...body, data: { a: 'b' } } })).status,
      (await api.delete(path)).status,
    ];
    t.same([statuses, asked().length], [[201, 200, 200], 3]);
  });

  await t.test('a webhook for everything blocks neither bootstrap nor the election', async (t) => {
    const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/view';
    const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
    t.equal((await api.delete(role)).status, 200);
    await configure({ clientConfig: hanging, rules: [ruleFor('*/*')] });
    const next = new TestApi({ ...options, controllers: ['kept-objects'] }, api.clock, api.kv);
    await next.server.start();
    t.teardown(() => next.close());
    t.equal((await next.get('/readyz')).status, 200);
    t.equal((await next.get(role)).status, 200);
    await next.until(async () => (await next.get(leases)).json.items.length > 0);
    await configure({ clientConfig: denying, rules: [ruleFor('leases')] });
    const headers = { 'x-user': 'system:apiserver,system:masters' };
    t.equal((await api.call('POST', leases, { body: ANY, headers })).status, 400, 'not by name');
  });
});

t.test('a configuration is in force once acknowledged, though no watch reports it', async (t) => {
  const clock = new ManualClock();
  const store = { items: [] as object[], reads: 0, isDown: false };
  const list = () => {
    store.reads++;
    return store.isDown ? Promise.reject(new Error('down')) : Promise.resolve({ ...store });
  };
  const storageOf = () => ({ list }) as unknown as Storage;
  const open = (count: number) =>
    new ConfigurationCache({ storageOf, clock, logger: nullLogger, runBeside: () => 0 }, count);
  const size = async (cache: ConfigurationCache) =>
    (await cache.current()).mutatingwebhookconfigurations.length;
  const write = () => Promise.resolve((store.items = [...store.items, { object: {} }]));

  const only = open(1);
  await size(only);
  await only.afterWrite(write());
  t.equal(await size(only), 1);
  store.reads = 0;
  clock.advance(3_600_000);
  await size(only);
  t.equal(store.reads, 0, 'a single server does not read for other writes');

  const other = open(2);
  await size(other);
  const acknowledged = open(2).afterWrite(write());
  while (!(await Promise.race([acknowledged, nextTurn(false)]))) clock.advance(10);
  t.equal(await size(other), 2);

  store.isDown = true;
  clock.advance(150);
  t.equal(await size(other), 2, 'a write does not wait for a renewal');
  clock.advance(50);
  await t.rejects(size(other), /down/, 'an expired snapshot is not used');
  store.isDown = false;
  t.equal(await size(other), 2);
});

t.test('requests that gave up their seat are limited per webhook and flow', (t) => {
  const clock = new ManualClock();
  const calls = new SlowCalls(clock);
  let released = 0;
  const begin = (url: string, flow: string) => {
    const { signal } = new AbortController();
    calls.hold(signal, flow, () => released++);
    return calls.begin(url, signal);
  };
  const ends = Array.from({ length: 1_000 }, () => begin('slow', 'noisy'));
  clock.advance(50);
  t.equal(released, 534, 'the others keep their seats');
  t.throws(() => begin('slow', 'noisy'), /too many requests are waiting/);
  t.doesNotThrow(() => begin('other', 'noisy')());
  for (let flow = 0; flow < 66; flow++) begin('slow', `quiet ${flow}`);
  clock.advance(50);
  t.equal(released, 600, 'other flows find places');
  t.throws(() => begin('slow', 'late'), /too many requests are waiting/);
  ends[0]!();
  t.doesNotThrow(() => begin('slow', 'late'));
  t.end();
});
