/** The route table and the request log, on a server without fault injection. */
import t from 'tap';
import { finish } from '../../base/async/scheduler';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { allowAllAuthorizer, ANONYMOUS } from '../auth';
import { requestInfoOf, type RequestContext } from '../http';
import { newRequestRecord } from '../http/filters/request-record';
import { ApiError } from '../machinery/status';
import { as, grant, startGuarded } from '../test-support/guarded-api';
import { MASTER, type TestApi } from '../test-support/test-api';
import type { RequestPage } from './inspection/contract';
import { PermissionUsage } from './observation/permission-usage';
import { REQUEST_LOG_ENTRIES_MAX, RequestLog } from './observation/request-log';

const MAPS = '/api/v1/namespaces/default/configmaps';
const SECRETS = '/api/v1/namespaces/default/secrets';

let api: TestApi;
t.before(async () => {
  api = await startGuarded(t);
});

const call = (method: string, url: string, body?: unknown) =>
  as(api, MASTER, [method, url], { body });
const logged = async (query = '') =>
  JSON.parse((await call('GET', `/keelson/v1/requests?${query}`)).text) as RequestPage;

function contextOf(path: string, error?: ApiError) {
  const request = { method: 'GET', path, query: new URLSearchParams(), headers: {} };
  const record = { ...newRequestRecord(), error };
  return { request, info: requestInfoOf(request), user: { name: 'u' }, record } as RequestContext;
}

t.test('an invalid token is logged with its address, and nothing else is', async (t) => {
  const lines: unknown[] = [];
  const logger = { ...nullLogger, warn: (...line: unknown[]) => void lines.push(line) };
  const own = await startGuarded(t, { logger });
  await own.get(MAPS);
  await as(own, MASTER, ['GET', MAPS]);
  t.strictSame(lines, []);
  for (let i = 0; i < 3; i++) await own.get(MAPS, { authorization: 'Bearer hunter2' });
  t.equal(lines.length, 1);
  t.match(lines, [['invalid token', { client: /./, auditId: /./ }]]);
  t.notMatch(JSON.stringify(lines), 'hunter2');
});

t.test('the routes require cluster-admin', async (t) => {
  const urls = { verbs: ['*'], nonResourceURLs: ['*'] };
  const all = { verbs: ['*'], apiGroups: ['*'], resources: ['*'] };
  const reading = { ...all, verbs: ['get'] };
  await grant(api, 'monitor', { rules: [urls, reading] });
  await grant(api, 'tenant', { rules: [urls, all], namespace: 'default' });
  await grant(api, 'boss', { rules: [urls, all] });
  const get = async (user: string) => (await as(api, user, ['GET', '/keelson/v1/requests'])).json;
  t.match(await get(''), { code: 403 });
  t.match(await get('tenant'), { code: 403 });
  t.match(await get('monitor'), { code: 403, message: 'requires cluster-admin' });
  t.match(await get('boss'), { items: Array });
});

t.test('a route that is off, unknown or misused gets a Status that says what to do', async (t) => {
  for (const [method, path, code, message] of [
    ['POST', 'faults', 404, '--enable-faults'],
    ['POST', 'reset', 404, 'keelson up --memory'],
    ['GET', 'nothing', 404, 'GET /keelson/v1 lists the routes'],
    ['PUT', 'requests', 405, 'use GET'],
    ['GET', 'requests?usr=a', 400, 'unknown option "usr" (supported: verb,'],
    ['GET', 'requests?after=x', 400, 'after must be a non-negative integer'],
    ['GET', 'watches?resource=nope', 400, 'unknown resource "nope"'],
  ] as const) {
    t.match((await call(method, `/keelson/v1/${path}`)).json, { kind: 'Status', code, message });
  }
  t.match((await call('GET', '/keelson/v1/')).text, 'GET /keelson/v1/watches');
});

t.test('the log shows who did what, from where it was served and why it failed', async (t) => {
  const { cursor } = await logged();
  const { resourceVersion } = (await call('POST', MAPS, { metadata: { name: 'a' } })).json.metadata;
  await call('GET', `${MAPS}/a?resourceVersion=0`);
  const exact = `resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`;
  await call('GET', `${MAPS}?fieldSelector=metadata.name=a&${exact}`);
  await call('GET', `${MAPS}/b`);
  await call('POST', MAPS, { metadata: { name: 'A' } });
  await call('DELETE', '/api/v1/namespaces/default');
  await as(api, MASTER, ['GET', SECRETS], { headers: { 'impersonate-user': 'dev' } });
  await api.get(MAPS, { authorization: 'Bearer wrong', 'user-agent': 'curl' });
  const page = await logged(`after=${cursor}`);
  t.match(page.items, [
    { user: 'root', verb: 'create', resource: 'configmaps', name: 'a', status: 201, latencyMs: 0 },
    { verb: 'get', resourceVersion: '0', servedFrom: 'cache', failure: undefined },
    { verb: 'list', resourceVersion, servedFrom: 'store' },
    { status: 404, reason: 'NotFound', failure: 'other' },
    { status: 422, name: 'A', failure: 'validation', message: 'metadata.name' },
    { status: 403, failure: 'admission' },
    { user: 'dev', impersonator: 'root', failure: 'rbac', message: 'cannot list' },
    { userAgent: 'curl', status: 401, failure: 'authentication' },
  ]);
  t.equal(page.cursor, cursor + 8);
  const newest = await logged(`after=${cursor}&verb=create&limit=1`);
  t.match(newest, { items: [{ name: 'A' }], dropped: 1 });
  t.same((await logged('user=system:apiserver')).items, []);
});

t.test('the log has no values of Secrets', async (t) => {
  const secret = { metadata: { name: 's', labels: { copy: 'hunter2!' } } };
  t.match((await call('POST', SECRETS, secret)).text, 'hunter2');
  const { items } = await logged('limit=1');
  t.match(items, [{ message: 'metadata.labels: FieldValueInvalid' }]);
  const log = new RequestLog(new ManualClock());
  const message = 'admission webhook "a.test" denied the request: hunter2 is weak';
  log.add(contextOf(SECRETS, new ApiError({ code: 409, reason: '', message })), 409, 0);
  t.match(finish(log.read()).items, [
    { failure: 'webhook', message: 'admission webhook "a.test"' },
  ]);
  t.notMatch(JSON.stringify([items, finish(log.read())]), 'hunter2');
});

t.test('the log is bounded, and reports what it dropped', (t) => {
  const log = new RequestLog(new ManualClock());
  const total = REQUEST_LOG_ENTRIES_MAX + 3;
  for (let i = 1; i <= total; i++) log.add(contextOf(`/${i}`), 200, 0);
  const { items, dropped } = finish(log.read(1));
  t.same([dropped, items[0]?.path, items.at(-1)?.path], [2, '/4', `/${total}`]);
  log.clear();
  log.add(contextOf(`/${'x'.repeat(100_000)}`), 200, 0);
  t.match(finish(log.read()), { items: [{ id: total + 1, path: /^\/x{255}\.\.\.$/ }], dropped: 0 });
  t.equal(finish(log.read(10 * total)).items.length, 1, 'a cursor from before a restart');
  log.add(contextOf(`${MAPS}/a%00b`), 200, 0);
  t.match(finish(log.read(total + 1)).items, [{ resource: 'configmaps', name: 'a\ufffdb' }]);
  t.end();
});

t.test('a read of the log is not changed by what happens in its pauses', (t) => {
  const log = new RequestLog(new ManualClock());
  for (const path of ['/1', '/2', '/3']) log.add(contextOf(path), 200, 0);
  const reading = log.read();
  t.equal(reading.next().done, false);
  log.clear();
  log.add(contextOf('/4'), 200, 0);
  const { items, cursor } = finish(reading);
  t.same([items.map(({ id, path }) => `${id}${path}`), cursor], [['1/1', '2/2', '3/3'], 3]);
  t.end();
});

t.test('recorded permissions outnumber the log, and an overflow is an error', async (t) => {
  const usage = new PermissionUsage();
  const authorizer = usage.observe(allowAllAuthorizer, 'request');
  const get = (path: string) =>
    authorizer.authorize({ user: ANONYMOUS, verb: 'get', target: { kind: 'nonResource', path } });
  const count = (acrossResets: boolean) =>
    usage.permissionsOf({ user: ANONYMOUS.name, includeDenied: false, acrossResets }).length;
  for (let i = 0; i <= REQUEST_LOG_ENTRIES_MAX; i++) await get(`/${i}`);
  t.equal(count(false), REQUEST_LOG_ENTRIES_MAX + 1);
  await get('/'.repeat(3_000_000));
  t.throws(() => count(false), /too many distinct permissions/);
  usage.reset();
  await get('/0');
  t.equal(count(false), 1);
  t.throws(() => count(true), /too many distinct permissions/);
});

t.test('open watches are listed with their client and position', async (t) => {
  const headers = { 'x-user': MASTER, 'user-agent': 'informer' };
  const watch = await api.watch('/api/v1/namespaces?watch=1', { headers });
  const lastSentResourceVersion = (await watch.next()).object.metadata.resourceVersion;
  const list = async () => (await call('GET', '/keelson/v1/watches')).json.items;
  t.match(await list(), [{ userAgent: 'informer', lastSentResourceVersion, eventsSent: 1 }]);
  await watch.close();
  t.same(await list(), []);
});
