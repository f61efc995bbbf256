/** Each finding beside the healthy behaviour that resembles it, through the API in simulated time. */
import t from 'tap';
import type { Authorizer } from '../../auth';
import { startTestApi, type TestApi } from '../../test-support/test-api';
import { changedFields } from './changed-fields';
import { FINDINGS_PER_KIND_MAX, type FindingPage } from '../finding-contract';

const MAPS = '/api/v1/namespaces/default/configmaps';
const MAP = `${MAPS}/a`;
const NODE = '/api/v1/nodes/n';

let api: TestApi;
let reset: () => void;
const denied = new Set<string>();
const authorizer: Authorizer = {
  authorize: ({ user }) => Promise.resolve({ isAllowed: !denied.has(user.name), reason: '' }),
};

t.before(async () => {
  const routes = (parts: { resetControl: () => void }) => ((reset = parts.resetControl), []);
  api = await startTestApi(t, { authorizer: () => authorizer, control: { faults: true, routes } });
});
t.beforeEach(async () => {
  await patch('test', MAP, { metadata: { finalizers: null } });
  await api.delete(MAP);
  reset();
  await api.post(MAPS, { metadata: { name: 'a' } });
});

const headersOf = (client: string) => ({
  'x-user': `${client}-user`,
  'user-agent': `${client}/v1`,
});
const send = (client: string, method: string, url: string, body?: object) =>
  api.call(method, url, { body, headers: headersOf(client) });
function patch(client: string, url: string, body: object) {
  const headers = { ...headersOf(client), 'content-type': 'application/merge-patch+json' };
  return api.call('PATCH', url, { body, headers });
}
const page = async (query = '') =>
  JSON.parse((await api.get(`/keelson/v1/findings?${query}`)).text) as FindingPage;
const messages = async (query = '') => (await page(query)).items.map(({ message }) => message);
const now = () => new Date(api.clock.wallMs()).toISOString();

async function repeat(count: number, everyMs: number, step: (i: number) => Promise<unknown>) {
  for (let i = 0; i < count; i++) {
    api.clock.advance(everyMs);
    await step(i);
  }
}

t.test('rewriting a timestamp is a hot loop, in any common format', async (t) => {
  const formats = [now, () => `synced at ${now()}`, () => String(api.clock.wallMs())];
  for (const [i, format] of formats.entries()) {
    reset();
    await repeat(26, 100, () => patch('op', MAP, { data: { [`k${i}`]: format() } }));
    t.same(await messages(), [
      `op (user op-user) wrote configmaps default/a 25 times in 2.4 s, changing only the timestamp data.k${i}.`,
    ]);
  }
  t.match((await page()).items[0], {
    kind: 'hot-loop',
    clients: [{ user: 'op-user', userAgent: 'op/v1', manager: 'op' }],
    resource: 'configmaps',
    namespace: 'default',
    name: 'a',
    field: 'data.k2',
    evidence: { length: 4, 0: /^\d\d:\d\d:\d\d\.\d{3} patch: data.k2: "\d+" -> "\d+"$/ },
  });
});

t.test('writes that change nothing are a hot loop, which names a fresh timestamp', async (t) => {
  const data = { seen: now() };
  await repeat(30, 10, () => patch('op', MAP, { data }));
  await repeat(30, 10, () => send('creator', 'POST', MAPS, { metadata: { name: 'a' } }));
  t.match(await messages(), [
    /since it set the timestamp data.seen/,
    /^creator .* without changing it\.$/,
  ]);
  reset();
  t.same(await messages(), []);
  t.match(await messages('acrossResets=true'), [/^op/, /^creator/]);
});

t.test('a status that flips is a hot loop, unless it follows a spec that does', async (t) => {
  await api.post('/api/v1/nodes', { metadata: { name: 'n' } });
  const flip = (i: number) =>
    patch('op', `${NODE}/status`, { status: { phase: i % 2 ? 'Running' : 'Pending' } });
  await repeat(40, 10, async (i) => {
    await patch('test', NODE, { spec: { unschedulable: i % 2 === 0 } });
    await flip(i);
  });
  t.same(await messages(), []);
  reset();
  await repeat(40, 10, flip);
  t.match(await messages(), [/nodes n .* switching status.phase between two values/]);
});

t.test('heartbeats, progress, dry runs, Leases and Events are no hot loop', async (t) => {
  await repeat(40, 1000, () => patch('op', MAP, { data: { seen: now() } }));
  await repeat(40, 1, (i) => patch('op', MAP, { data: { seen: now(), done: String(i) } }));
  t.same(await messages(), []);
  const leases = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
  const events = '/api/v1/namespaces/default/events';
  await api.post(leases, { metadata: { name: 'l' } });
  await api.post(events, { metadata: { name: 'e' }, involvedObject: { namespace: 'default' } });
  reset();
  for (const url of [`${leases}/l`, `${events}/e`, `${MAP}?dryRun=All`]) {
    await repeat(30, 1, () => patch('op', url, {}));
    t.equal((await patch('op', url, {})).status, 200);
  }
  t.same(await messages(), []);
});

t.test('reacting to each change with an idle write is no hot loop', async (t) => {
  await repeat(30, 1, () => api.post(MAPS, { metadata: { generateName: 'child-' } }));
  await repeat(60, 10, () => patch('op', MAP, {}));
  t.same(await messages(), []);
  reset();
  await repeat(40, 10, async () => {
    await patch('looping', MAP, { data: { seen: now() } });
    await patch('follower', MAP, {});
  });
  t.match(await messages(), { length: 1, 0: /^looping/ });
});

t.test('two clients that revert each other fight', async (t) => {
  await repeat(6, 100, async () => {
    await patch('ann', MAP, { data: { mode: 'fast', seen: now() } });
    await patch('bob', MAP, { data: { mode: null } });
  });
  t.same(await messages(), [
    "ann (user ann-user) and bob (user bob-user) reverted each other's change of data.mode in configmaps default/a 10 times in 0.4 s.",
  ]);
  t.match((await page()).items[0]?.evidence.slice(2), [
    'ann: data.mode: (absent) -> "fast"',
    'bob: data.mode: "fast" -> (absent)',
  ]);
});

t.test('repairing drift is no fight', async (t) => {
  await repeat(30, 100, async (i) => {
    await patch('test', MAP, { data: { mode: `tampered ${i}` } });
    await patch('op', MAP, { data: { mode: 'safe' } });
  });
  await repeat(15, 100, async () => {
    await patch('kubectl', MAP, { data: { mode: 'tampered' } });
    await patch('op', MAP, { data: { mode: 'safe' } });
  });
  t.same(await messages(), []);
});

t.test('the values of a Secret appear in no finding', async (t) => {
  const secrets = '/api/v1/namespaces/default/secrets';
  await api.post(secrets, { metadata: { name: 's' } });
  await repeat(12, 1, (i) =>
    patch(`op${i % 2}`, `${secrets}/s`, { data: { key: `c2VjcmV${i % 2}` } }),
  );
  t.match((await page()).items, [{ kind: 'fight', field: 'data.key' }]);
  t.notMatch(JSON.stringify(await page()), 'c2VjcmV');
});

t.test('conflicts are a storm unless writes succeed between them', async (t) => {
  const stale = { metadata: { name: 'a', resourceVersion: '1' } };
  await repeat(40, 10, async (i) => {
    await send('op', 'PUT', MAP, stale);
    await patch('op', MAP, { data: { done: String(i) } });
  });
  t.same(await messages(), []);
  await repeat(20, 10, () => send('op', 'PUT', MAP, stale));
  const applied = { apiVersion: 'v1', kind: 'ConfigMap', data: { done: 'x' } };
  await repeat(20, 10, () => api.apply(MAP, 'applier', applied));
  t.match((await page()).items, [
    { kind: 'conflict-storm', field: 'metadata.resourceVersion', evidence: ['resourceVersion 1'] },
    { kind: 'conflict-storm', field: 'data.done', evidence: ['Apply failed'] },
  ]);
});

t.test('restarting a watch is a storm, but polling and parallel watches are not', async (t) => {
  const watch = () => api.watch(`${MAPS}?watch=true`, { headers: headersOf('op') });
  await repeat(30, 10, () => send('op', 'GET', MAPS));
  await repeat(30, 10, watch);
  t.same(await messages(), []);
  await repeat(30, 10, async () => {
    await send('op', 'GET', MAPS);
    await (await watch()).close();
  });
  t.same(await messages(), ['op (user op-user) relisted configmaps in default 29 times in 0.3 s.']);
});

t.test('injected failures are no findings', async (t) => {
  await api.post('/keelson/v1/faults', {
    action: 'error',
    code: 409,
    match: { user: 'op-user' },
  });
  await repeat(30, 10, () => patch('op', MAP, {}));
  t.equal((await patch('op', MAP, {})).status, 409);
  t.same(await messages(), []);
});

t.test('a long run of retries needs pauses, unless the server has not failed', async (t) => {
  const read = () => send('op', 'GET', MAP);
  await repeat(1000, 1, () => send('op', 'GET', `${MAPS}/absent`));
  await api.post('/keelson/v1/faults', { action: 'error', code: 503, match: { user: 'op-user' } });
  await repeat(1000, 5, read);
  api.clock.advance(100);
  await repeat(999, 1, read);
  t.same(await messages(), []);
  await read();
  t.same(await messages(), [
    'op (user op-user) sent a failing get of configmaps default/a 1000 times in 1.0 s, without a pause.',
  ]);
});

t.test('an expired resourceVersion must not be watched again without a list', async (t) => {
  const match = { user: 'op-user', verb: 'watch' };
  await api.post('/keelson/v1/faults', { action: 'error', code: 410, match });
  const watch = () => send('op', 'GET', `${MAPS}?watch=true&resourceVersion=2`);
  await repeat(9, 500, () => watch().then(() => send('op', 'GET', MAPS)));
  await repeat(4, 500, watch);
  t.same(await messages(), []);
  await watch();
  t.same(await messages(), [
    'op (user op-user) tried 5 times to watch configmaps in default from the expired resourceVersion 2.',
  ]);
});

t.test('a watch that ends with a 410 event counts as expired too', async (t) => {
  await repeat(3, 0, (i) => patch('test', MAP, { data: { i: String(i) } }));
  await api.post('/keelson/v1/faults', { action: 'compact', match: { user: 'op-user' } });
  await repeat(5, 500, async () => {
    const url = `${MAPS}?watch=true&resourceVersion=2`;
    const watch = await api.watch(url, { headers: headersOf('op') });
    t.match(await watch.next(), { type: 'ERROR', object: { code: 410 } });
    await watch.ended();
  });
  t.match((await page()).items, [{ kind: 'compacted-watch-repeated', count: 5 }]);
});

t.test('a finalizer is a finding while it blocks a deletion', async (t) => {
  await patch('op', MAP, {
    metadata: { finalizers: ['example.com/clean', 'kubernetes.io/pvc-protection'] },
  });
  api.clock.advance(60_000);
  await send('kubectl', 'DELETE', MAP);
  api.clock.advance(2000);
  await patch('op', MAP, { data: { step: '1' } });
  api.clock.advance(2000);
  t.same(await messages(), []);
  t.equal((await messages('finalizerMs=2000')).length, 1);
  api.clock.advance(1000);
  t.same(await messages(), [
    'The finalizer example.com/clean of op (user op-user) has blocked the deletion of configmaps default/a for 5.0 s.',
  ]);
  t.match((await page()).items[0]?.evidence, ['delete by kubectl (user kubectl-user)']);
  await repeat(25, 1000, (i) => patch('op', MAP, { data: { retries: String(i) } }));
  t.equal((await messages()).length, 1, 'counting retries is no progress for ever');
  await patch('op', MAP, { metadata: { finalizers: null } });
  t.same(await messages(), []);
});

t.test('a denial is a finding until the same request is allowed', async (t) => {
  denied.add('op-user').add('system:anonymous');
  await repeat(2, 10, () => patch('op', `${NODE}/status`, {}));
  await send('op', 'POST', MAPS, { metadata: { name: 'b' } });
  await api.get(MAPS, { 'x-user': 'anonymous' });
  const status =
    'RBAC denied op (user op-user) permission to patch the status of nodes n, 2 times.';
  t.same(await messages(), [
    status,
    'RBAC denied op (user op-user) permission to create configmaps in default, 1 time.',
  ]);
  denied.clear();
  await send('op', 'POST', MAPS, { metadata: { name: 'b' } });
  t.same(await messages(), [status]);
});

t.test('too many findings of one kind leave room for the others', async (t) => {
  denied.add('op-user');
  await repeat(FINDINGS_PER_KIND_MAX + 1, 0, (i) =>
    send('op', 'GET', `/api/v1/namespaces/n${i}/pods`),
  );
  denied.clear();
  await repeat(30, 0, () => patch('op', MAP, {}));
  t.match(await page(), {
    items: { length: FINDINGS_PER_KIND_MAX + 1 },
    truncated: ['rbac-denied'],
  });
});

t.test('changed fields are named by list keys, and a reordered list as a whole', (t) => {
  const paths = (before: object, after: object) =>
    changedFields(before as never, after as never).map(({ path }) => path);
  const a = { name: 'a', value: 1 };
  const b = { name: 'b' };
  t.same(paths({ env: [a, b] }, { env: [{ ...a, value: 2 }, b] }), ['env[name=a].value']);
  t.same(paths({ env: [a, b] }, { env: [b, a] }), ['env']);
  t.same(paths({ to: [{ port: 1 }] }, { to: [{ port: 2 }] }), ['to[0].port']);
  const metadata = { generation: 2, labels: { 'a.io/b': 'c' } };
  t.same(paths({ metadata: {} }, { metadata }), ['metadata.labels["a.io/b"]']);
  t.end();
});
