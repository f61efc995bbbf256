/** Every matcher and action, on a manual clock. testing/control covers them over sockets. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { startTestApi, type TestApi } from '../../test-support/test-api';
import type { FaultSpec, FaultStatus } from '..';

const FAULTS = '/keelson/v1/faults';
const MAPS = '/api/v1/namespaces/default/configmaps';

let api: TestApi;
let reset: () => void;
t.before(async () => {
  const routes = (parts: { resetControl: () => void }) => {
    reset = parts.resetControl;
    return [];
  };
  api = await startTestApi(t, { control: { faults: true, routes } });
  await create('a');
});
t.afterEach(() => reset());

const create = (name: string) => api.post(MAPS, { metadata: { name } });
const set = (value: string) => api.patch(`${MAPS}/a`, 'merge', { data: { value } });
const statusOf = async (url: string) => (await api.get(url)).status;
const fired = async (url: string) => (JSON.parse((await api.get(url)).text) as FaultStatus).fired;
const isPending = (promise: Promise<unknown>) =>
  Promise.race([promise.then(() => false), nextTurn(true)]);

async function add(spec: FaultSpec) {
  const { status, text } = await api.post(FAULTS, spec);
  if (status !== 201) throw new Error(text);
  return `${FAULTS}/${(JSON.parse(text) as FaultStatus).id}`;
}

async function watchFromNow() {
  const { resourceVersion } = (await api.get(MAPS)).json.metadata;
  return api.watch(`${MAPS}?watch=1&resourceVersion=${resourceVersion}`);
}

t.test('each matcher selects requests', async (t) => {
  const url = '/apis/apps/v1/namespaces/team/deployments/web';
  const headers = { 'x-user': 'dev', 'user-agent': 'my-operator/1.0' };
  for (const [match, expected] of [
    [{}, 503],
    [{ verb: ['list', 'get'] }, 503],
    [{ verb: 'list' }, 404],
    [{ resource: 'deployments' }, 503],
    [{ resource: 'Deployment.apps' }, 503],
    [{ resource: ['cm', 'deploy'] }, 503],
    [{ resource: 'deployments/status' }, 404],
    [{ resource: 'tokenreviews' }, 404],
    [{ namespace: 'team' }, 503],
    [{ namespace: 'tea' }, 404],
    [{ name: 'w*' }, 503],
    [{ name: 'db' }, 404],
    [{ user: 'dev' }, 503],
    [{ user: 'ops' }, 404],
    [{ userAgent: 'operator' }, 503],
    [{ userAgent: 'kubectl', user: 'dev' }, 404],
  ] as const) {
    await add({ match, action: 'error', code: 503 });
    t.equal((await api.get(url, headers)).status, expected, JSON.stringify(match));
    t.equal(await statusOf('/livez'), 200);
    await api.delete(FAULTS);
  }
});

t.test('a create is matched by the name in its body', async (t) => {
  await add({ match: { name: 'child-*' }, action: 'error', code: 409 });
  t.equal((await create('child-1')).json.message, 'configmaps "child-1" already exists');
  t.equal((await api.post(MAPS, { metadata: { generateName: 'child-' } })).status, 409);
  t.equal((await create('other')).status, 201);
  t.equal((await api.post(MAPS, '{')).status, 400);
});

t.test('times, after and a seeded probability schedule a fault', async (t) => {
  const run = async (schedule: object, count: number) => {
    const fault = await add({ action: 'error', code: 500, ...schedule });
    let hits = '';
    for (let i = 0; i < count; i++) hits += (await statusOf(`${MAPS}/a`)) === 500 ? 'x' : '.';
    t.equal(await fired(fault), hits.replaceAll('.', '').length);
    await api.delete(fault);
    return hits;
  };
  t.equal(await run({ after: 2, times: 3 }, 7), '..xxx..');
  t.equal(await run({ probability: 0 }, 5), '.....');
  const seeded = await run({ probability: 0.5, seed: 7 }, 20);
  t.equal(await run({ probability: 0.5, seed: '7' }, 20), seeded);
  t.not(await run({ probability: 0.5, seed: 8 }, 20), seeded);
});

t.test('an error has the reason and Retry-After that clients expect', async (t) => {
  for (const [options, reason, retryAfter] of [
    [{ code: 409 }, 'Conflict', undefined],
    [{ code: 429 }, 'TooManyRequests', '1'],
    [{ code: 503, retryAfterSeconds: 7 }, 'ServiceUnavailable', '7'],
    [{ code: 500, reason: 'ServerTimeout' }, 'ServerTimeout', undefined],
  ] as const) {
    await add({ action: 'error', times: 1, ...options });
    const { status, json, headers } = await set('lost');
    t.match(json, { kind: 'Status', code: options.code, reason });
    t.same([status, headers['retry-after']], [options.code, retryAfter]);
  }
  t.notMatch((await api.get(`${MAPS}/a`)).text, 'lost');
});

t.test('commit-then-timeout fires only on a write that committed', async (t) => {
  await add({ action: 'commit-then-timeout', times: 1 });
  t.equal(await statusOf(MAPS), 200);
  t.equal((await create('a')).status, 409);
  t.equal((await api.post(`${MAPS}?dryRun=All`, { metadata: { name: 'b' } })).status, 201);
  t.match((await create('b')).json, { code: 504, reason: 'Timeout' });
  t.equal(await statusOf(`${MAPS}/b`), 200);
});

t.test('a delay postpones a request', async (t) => {
  const fault = await add({ action: 'delay', ms: 100 });
  const response = statusOf(MAPS);
  await api.get(`${fault}/wait`);
  api.clock.advance(99);
  t.ok(await isPending(response));
  api.clock.advance(1);
  t.equal(await response, 200);
});

t.test('a held write runs on release or removal, and never after a reset or timeout', async (t) => {
  for (const [name, end, expected] of [
    ['released', (fault: string) => api.post(`${fault}/release`, ''), 201],
    ['removed', (fault: string) => api.delete(fault), 201],
    ['reset', () => reset(), 503],
    ['expired', () => api.clock.advance(1000), 504],
  ] as const) {
    const fault = await add({ match: { name, verb: 'create' }, action: 'hold' });
    const response = api.post(`${MAPS}?timeout=1s`, { metadata: { name } });
    t.match((await api.get(`${fault}/wait?held=1`)).json, { held: [{ name }] });
    t.equal(await statusOf(`${MAPS}/${name}`), 404);
    await end(fault);
    t.equal((await response).status, expected, name);
    await api.delete(FAULTS);
    await nextTurn();
    t.equal(await statusOf(`${MAPS}/${name}`), expected === 201 ? 200 : 404);
  }
});

t.test('watch-close and watch-expire end the open watches, or else the next one', async (t) => {
  const open = [await watchFromNow(), await watchFromNow()];
  const ends = open.map((watch) => watch.ended());
  t.equal(await fired(await add({ action: 'watch-close' })), 2);
  t.same(await Promise.all(ends), [true, true]);

  await add({ action: 'watch-expire' });
  const next = await watchFromNow();
  const expired = { type: 'ERROR', object: { code: 410, reason: 'Expired' } };
  t.match(await next.next(), expired);
  t.ok(await next.ended());

  const last = await watchFromNow();
  await add({ action: 'watch-expire', ms: 50 });
  await set('still open');
  t.equal((await last.next()).type, 'MODIFIED');
  api.clock.advance(50);
  t.match(await last.next(), expired);
  const { items } = (await api.get('/keelson/v1/requests?status=410&failure=injected')).json;
  t.equal(items.length, 2);
});

t.test('watch-lag and watch-silence postpone events and lose none', async (t) => {
  for (const [spec, resume] of [
    [{ action: 'watch-lag', ms: 100 }, () => api.clock.advance(1)],
    [{ action: 'watch-silence', ms: 100 }, () => api.clock.advance(1)],
    [{ action: 'watch-silence' }, reset],
  ] as const) {
    const watch = await watchFromNow();
    const first = watch.next();
    await add(spec);
    for (const value of ['1', '2', '3']) await set(value);
    await nextTurn();
    api.clock.advance(99);
    t.ok(await isPending(first), spec.action);
    t.match((await api.get('/keelson/v1/watches')).json.items, [{ caughtUp: false }]);
    resume();
    const events = [await first, await watch.next(), await watch.next()];
    t.equal(events.map(({ object }) => object.data['value']).join(), '1,2,3');
    await watch.close();
    reset();
  }
});

t.test('changes counts only the writes that are about to change these fields', async (t) => {
  await set('0');
  const fault = await add({
    action: 'error',
    code: 500,
    changes: ['data.a.b'],
    after: 1,
    times: 1,
  });
  const write = async (value: string) =>
    (await api.patch(`${MAPS}/a`, 'merge', { data: { 'a.b': value } })).status;
  const statuses = [await write('1'), await write('1'), (await set('1')).status, await write('2')];
  t.same(statuses, [200, 200, 200, 500]);
  t.equal((await api.get(`${MAPS}/a`)).json.data['a.b'], '1');
  await api.delete(fault);
  await add({ action: 'error', code: 500, changes: true });
  t.same([(await create('a')).status, (await create('new')).status], [409, 500]);
  const invalid = await api.post(FAULTS, { action: 'hold', changes: true, match: { verb: 'get' } });
  t.match(invalid.json.message, /option "changes" applies to create/);
});

t.test('conflict fails a conditional write once, and no other', async (t) => {
  const { metadata } = (await set('old')).json;
  await add({ action: 'conflict' });
  t.equal((await api.patch(`${MAPS}/a`, 'merge', { metadata, data: { value: 'x' } })).status, 409);
  const stored = (await api.get(`${MAPS}/a`)).json;
  t.equal(stored.data['value'], 'old');
  t.not(stored.metadata.resourceVersion, metadata.resourceVersion);
  const fault = await add({ action: 'conflict' });
  const { resourceVersion } = (await set('new')).json.metadata;
  t.equal(await fired(fault), 1);
  const { items } = (await api.get('/keelson/v1/requests?verb=patch&limit=2')).json;
  t.match(items, [{ status: 409, conditional: true }, { revision: Number(resourceVersion) }]);
});

t.test('commit-then-hold stores a write before it holds the response', async (t) => {
  const fault = await add({ action: 'commit-then-hold', changes: ['data.value'] });
  const response = set('held');
  await api.get(`${fault}/wait?held=1`);
  t.equal((await api.get(`${MAPS}/a`)).json.data['value'], 'held');
  t.ok(await isPending(response));
  await api.post(`${fault}/release`, {});
  t.equal((await response).status, 200);
});

t.test('a silent watch still ends at its timeout', async (t) => {
  await add({ action: 'watch-silence' });
  const ended = (await api.watch(`${MAPS}?watch=1&timeoutSeconds=1`)).ended();
  await nextTurn();
  api.clock.advance(1000);
  t.ok(await ended);
});

t.test('stale-read is only as stale as the request allows', async (t) => {
  await set('old');
  const fault = await add({ action: 'stale-read' });
  const { resourceVersion } = (await set('newer')).json.metadata;
  await set('newest');
  const read = async (query: string) => [
    (await api.get(`${MAPS}/a?${query}`)).json.data['value'],
    (await api.get(`${MAPS}?${query}`)).json.items[0]?.data['value'],
  ];
  t.same(await read(''), ['newest', 'newest']);
  t.same(await read('resourceVersion=0'), ['old', 'old']);
  t.same(await read(`resourceVersion=${resourceVersion}`), ['newer', 'newer']);
  t.equal(await fired(fault), 4);
  await api.delete(fault);
  await add({ action: 'stale-read', revisions: 1 });
  t.same(await read('resourceVersion=0'), ['newer', 'newer']);
  await add({ action: 'compact' });
  t.same(await read('resourceVersion=0'), ['newest', 'newest']);
});

t.test('compact expires old revisions and continue tokens, but not open watches', async (t) => {
  const open = await watchFromNow();
  await create('second');
  await open.next();
  const { metadata } = (await api.get(`${MAPS}?limit=1`)).json;
  await api.post('/api/v1/namespaces', { metadata: { name: 'unrelated' } });
  t.equal(await fired(await add({ action: 'compact' })), 1);
  await add({ action: 'compact' });
  t.equal(await statusOf(`${MAPS}?limit=1&continue=${metadata.continue}`), 410);
  const late = await api.watch(`${MAPS}?watch=1&resourceVersion=${metadata.resourceVersion}`);
  t.equal((await late.next()).object.code, 410);
  await set('compacted');
  t.equal((await open.next()).type, 'MODIFIED');
  await open.close();
});

t.test('unreachable cuts watches, requests and probes for its duration', async (t) => {
  const watch = await watchFromNow();
  await add({ action: 'unreachable', ms: 100 });
  t.ok(await watch.ended());
  api.clock.advance(99);
  t.same(await Promise.all([MAPS, '/livez', FAULTS].map(statusOf)), [503, 503, 200]);
  api.clock.advance(1);
  await add({ action: 'unreachable', ms: 100, after: 1 });
  t.same([await statusOf(MAPS), await statusOf(MAPS), await statusOf(MAPS)], [200, 503, 503]);
});

t.test('chaos repeats with its seed, and keeps the guarantees of writes', async (t) => {
  const run = async (seed: number, prefix: string) => {
    const fault = await add({ action: 'chaos', seed, probability: 0.6, match: { verb: 'create' } });
    const statuses = [];
    for (let i = 0; i < 40; i++) {
      const response = create(`${prefix}-${i}`);
      await api.until(async () => !(await isPending(response)));
      const { status } = await response;
      t.equal(await statusOf(`${MAPS}/${prefix}-${i}`), [201, 504].includes(status) ? 200 : 404);
      statuses.push(status);
    }
    await api.delete(fault);
    return statuses;
  };
  const first = await run(1, 'x');
  t.same([...new Set(first)].sort(), [201, 429, 500, 503, 504]);
  t.same(await run(1, 'y'), first);
  t.notSame(await run(2, 'z'), first);
});

t.test('an invalid fault is rejected with what to write instead', async (t) => {
  const hold = (match: unknown) => ({ action: 'hold', match });
  for (const [body, message] of [
    [{}, 'missing action (supported: error, delay,'],
    [{ action: 'explode' }, 'unknown action "explode"'],
    [{ action: 'hold', code: 500 }, 'unknown hold option "code" (supported: match, changes,'],
    [{ action: 'error' }, 'requires the option "code"'],
    [{ action: 'error', code: 200 }, 'code must be an integer from 400 to 599, got 200'],
    [{ action: 'delay', ms: '5' }, 'ms must be an integer'],
    [{ action: 'hold', times: 0 }, 'times must be an integer from 1'],
    [{ action: 'chaos', probability: 50 }, 'probability must be a number from 0 to 1'],
    [{ action: 'watch-close', match: { verb: 'get' } }, 'applies to watch, not to get'],
    [hold('pods'), 'match must be an object'],
    [hold({ kind: 'Pod' }), 'unknown match option "kind"'],
    [hold({ verb: 'POST' }), 'unknown verb "POST"'],
    [hold({ name: [] }), 'match.name must be a string or a non-empty list'],
    [hold({ name: '*-a' }), 'only at the end'],
    [hold({ resource: 'confgmaps' }), 'unknown resource "confgmaps"'],
    [hold({ resource: 'pods.example.com' }), 'unknown resource'],
    [hold({ resource: 'pods/stats' }), 'unknown pods subresource "stats"'],
    ['{', 'the body is not JSON'],
  ] as const) {
    t.match((await api.post(FAULTS, body)).json, { code: 400, message });
  }
  t.same((await api.get(FAULTS)).json.items, []);
});
