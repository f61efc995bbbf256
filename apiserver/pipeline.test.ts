/** The pipeline's stages through `handle`, in order (K66), and the non-resource paths. */
import t from 'tap';
import { fromUtf8 } from '../base/encoding/bytes';
import type { Logger } from '../base/ports/logger';
import { storeError } from '../store/index';
import type { Authorizer } from './auth';
import { ManualClock } from '../base/test-support/manual-clock';
import { ModelKv } from './storage/test-support/model-kv';
import { MASTER, startTestApi, TestApi, type TestDocument } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';

/** Resolves once all pending promise callbacks have run. */
const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

t.test('a wrong credential is 401; a missing one is anonymous unless disabled (K67)', async (t) => {
  const seen: string[] = [];
  const authorizer: Authorizer = {
    authorize: ({ user }) => {
      seen.push(`${user.name} ${user.groups.join()}`);
      return Promise.resolve({ isAllowed: true, reason: '' });
    },
  };
  const api = await startTestApi(t, { authorizer: () => authorizer });
  seen.length = 0;
  t.match((await api.get(CM, { 'x-user': 'wrong' })).json, {
    code: 401,
    reason: 'Unauthorized',
    message: 'Unauthorized',
  });
  t.equal((await api.get(CM, { 'x-user': 'anonymous' })).status, 200);
  t.equal((await api.get(CM, { 'x-user': 'jane,dev' })).status, 200);
  t.same(
    seen,
    ['system:anonymous system:unauthenticated', 'jane dev,system:authenticated'],
    'a 401 never reaches the authorizer',
  );
  const closed = await startTestApi(t, { allowAnonymous: false });
  t.equal((await closed.get(CM, { 'x-user': 'anonymous' })).status, 401);
});

t.test('a denial names the user, verb, resource and scope, escaped (K39, K72)', async (t) => {
  const refusing: Authorizer = {
    authorize: ({ user }) =>
      Promise.resolve({ isAllowed: user.name === 'system:apiserver', reason: '' }),
  };
  const api = await startTestApi(t, { authorizer: () => refusing });
  const message = async (method: string, url: string): Promise<TestDocument> =>
    (await api.call(method, url, { headers: { 'x-user': 'u<' } })).json;
  t.match(await message('GET', '/api/v1/namespaces/d/pods/x'), {
    code: 403,
    reason: 'Forbidden',
    message:
      'pods "x" is forbidden: User "u&lt;" cannot get resource "pods" in API group "" in the namespace "d"',
    details: { name: 'x', kind: 'pods' },
  });
  t.equal(
    (await message('GET', '/apis/apps/v1/deployments')).message,
    'deployments.apps is forbidden: User "u&lt;" cannot list resource "deployments" in API group "apps" at the cluster scope',
  );
  t.match(
    (await message('GET', '/api/v1/namespaces/d/pods/x/log')).message,
    /cannot get resource "pods\/log"/,
  );
  t.equal(
    (await message('GET', '/metrics')).message,
    'forbidden: User "u&lt;" cannot get path "/metrics"',
  );
  t.match((await message('POST', CM)).code, 403, 'before the body is read');
});

t.test(
  'reads and writes have separate limits; watches are never rejected (K71, T30)',
  async (t) => {
    const waiting: (() => void)[] = [];
    let isHolding = false;
    const holding: Authorizer = {
      authorize: async ({ user }) => {
        if (isHolding && user.name === 'slow')
          await new Promise<void>((resolve) => waiting.push(resolve));
        return { isAllowed: true, reason: '' };
      },
    };
    const limits = {
      readRequestsInFlightMax: 2,
      writeRequestsInFlightMax: 1,
      requestsQueuedPerUserMax: 0,
    };
    const api = await startTestApi(t, { authorizer: () => holding, limits });
    isHolding = true;
    const slow = { 'x-user': 'slow' };
    const held = [api.get(CM, slow), api.get(CM, slow)];
    await settle();
    const refused = await api.get(CM);
    t.equal(refused.status, 429);
    t.equal(refused.text, 'Too many requests, please try again later.');
    t.equal(refused.headers['retry-after'], '1');
    t.equal(
      (await api.post(CM, { metadata: { name: 'a' } })).status,
      201,
      'writers have their own places',
    );
    t.equal((await api.get(CM, { 'x-user': MASTER })).status, 200);
    const { answer, close } = await api.watch(`${CM}?watch=1`);
    t.equal(answer.status, 200);
    await close();
    const metrics = (await api.get('/metrics', { 'x-user': MASTER })).text;
    t.match(metrics, /^apiserver_longrunning_requests\{verb="WATCH",.*\} 0$/m);
    t.match(metrics, 'apiserver_current_inflight_requests{request_kind="readOnly"} 2\n');
    for (const release of waiting) release();
    for (const { status } of await Promise.all(held)) t.equal(status, 200);
    t.equal((await api.get(CM)).status, 200, 'the places are free again');
  },
);

t.test('a slow request is 504, and a client may ask for a shorter timeout (K41)', async (t) => {
  let isHolding = false;
  const holding: Authorizer = {
    authorize: async () => {
      if (isHolding) await new Promise<void>(() => undefined);
      return { isAllowed: true, reason: '' };
    },
  };
  // A real store cannot respond while the clock jumps, and its silence would end a request early.
  const limits = { storeSilenceMsMax: 120_000 };
  const api = await startTestApi(t, { authorizer: () => holding, limits });
  isHolding = true;
  for (const [query, ms] of [
    ['', 60_000],
    ['?timeout=32s', 32_000],
    ['?timeout=2h', 60_000],
    ['?timeout=1m', 60_000],
  ] as const) {
    const request = api.get(`${CM}${query}`);
    await settle();
    api.clock.advance(ms - 1);
    let isDone = false;
    void request.then(() => (isDone = true));
    await settle();
    t.notOk(isDone, `${query} waits ${ms} ms`);
    api.clock.advance(1);
    t.match((await request).json, {
      code: 504,
      reason: 'Timeout',
      message: 'Timeout: request did not complete within the allotted timeout',
    });
  }
  t.match((await api.get(`${CM}?timeout=soon`)).json, {
    code: 400,
    message: 'invalid timeout specified in the request URL',
  });
  isHolding = false;
});

/** A logger that records only errors. */
function errorLog(): { readonly logger: Logger; readonly errors: string[] } {
  const errors: string[] = [];
  const logger: Logger = {
    debug: () => undefined,
    info: () => undefined,
    warn: () => undefined,
    error: (message: string) => void errors.push(message),
    with: () => logger,
  };
  return { logger, errors };
}

t.test('a bug in one request is a 500 without a stack (K66)', async (t) => {
  const { logger, errors } = errorLog();
  let isBroken = false;
  const broken: Authorizer = {
    authorize: () => {
      if (isBroken) throw new TypeError('x is not a function');
      return Promise.resolve({ isAllowed: true, reason: '' });
    },
  };
  const api = await startTestApi(t, { authorizer: () => broken, logger });
  isBroken = true;
  const { status, json, text } = await api.get(CM);
  t.equal(status, 500);
  t.match(json, { kind: 'Status', reason: 'InternalError', message: /^Internal error occurred: / });
  t.notMatch(text, /not a function|\.ts/);
  t.same(errors, ['a request failed unexpectedly']);
});

t.test('a client that disconnects while waiting is not a server error', async (t) => {
  const { logger, errors } = errorLog();
  const client = new AbortController();
  const aborted = new Promise<never>((_resolve, reject) => {
    client.signal.addEventListener('abort', () => reject(new Error('aborted')));
  });
  let answer: ReturnType<Authorizer['authorize']> = Promise.resolve({
    isAllowed: true,
    reason: '',
  });
  const api = await startTestApi(t, { authorizer: () => ({ authorize: () => answer }), logger });
  answer = aborted;
  const list = api.send('GET', CM, { signal: client.signal });
  await settle();
  client.abort();
  await list;
  t.same(errors, []);
});

t.test('every response has an audit id and is not cached (K38)', async (t) => {
  const api = await startTestApi(t);
  t.match((await api.get(CM)).headers, {
    'audit-id': /^[0-9a-f-]{36}$/,
    'cache-control': 'no-cache, private',
  });
  t.equal((await api.get(CM, { 'audit-id': 'given-1' })).headers['audit-id'], 'given-1');
  t.match((await api.get('/nothing')).headers, { 'audit-id': /./ });
});

t.test('health: single checks, verbose, exclude, readable when failing (K64)', async (t) => {
  const api = await startTestApi(t);
  for (const path of ['healthz', 'livez', 'readyz'])
    t.equal((await api.get(`/${path}`)).text, 'ok');
  t.equal((await api.get('/readyz/etcd')).text, 'ok');
  t.equal((await api.get('/readyz/nothing')).status, 404);
  t.match(
    (await api.get('/readyz?verbose')).text,
    /^\[\+\]ping ok\n[^]*\[\+\]etcd ok\n[^]*readyz check passed\n$/,
  );
  api.kv.failNext('get', new Error('secret address'));
  const failed = await api.get('/readyz');
  t.equal(failed.status, 500);
  t.match(failed.text, /\[-\]etcd failed: reason withheld\n/);
  t.notMatch(failed.text, /secret/);
  t.match((await api.get('/readyz?verbose&exclude=etcd')).text, '[+]etcd excluded: ok');
});

t.test('version, root, discovery and OpenAPI are served (K57 to K63)', async (t) => {
  const api = await startTestApi(t);
  t.match((await api.get('/version')).json, {
    major: /^\d+$/,
    gitVersion: /^v\d+\.\d+\.\d+\+keelson$/,
  });
  t.ok((await api.get('/')).json.paths.includes('/openapi/v3'));
  t.match((await api.get('/api/v1')).json, { kind: 'APIResourceList' });
  t.match((await api.get('/openapi/v3')).json.paths['api/v1'], { serverRelativeURL: /hash=/ });
  t.equal((await api.get('/version')).text.at(-1), '}');
  t.equal((await api.post('/version', {})).status, 405);
});

t.test('clients cannot inflate the label values of request metrics (K65)', async (t) => {
  const holding: Authorizer = {
    authorize: async ({ target }) => {
      if (target.kind === 'resource' && target.name === 'held')
        await new Promise<void>(() => undefined);
      return { isAllowed: true, reason: '' };
    },
  };
  const api = await startTestApi(t, { authorizer: () => holding });
  await api.get(CM);
  await api.get('/api/v1/invented');
  await api.get(`${CM}/a/invented`);
  await api.call('BREW', '/pot');
  const late = api.get('/apis/invented/v1/things/held?timeout=1s');
  await settle();
  api.clock.advance(1000);
  t.equal((await late).status, 504);
  const { text } = await api.get('/metrics');
  t.match(
    text,
    'apiserver_request_total{verb="LIST",group="",version="v1",resource="configmaps",subresource="",scope="namespace",component="apiserver",dry_run="",code="200"} 1\n',
  );
  t.match(
    text,
    'apiserver_request_terminations_total{verb="GET",group="",version="",resource="",subresource="",scope="",component="apiserver",code="504"} 1\n',
  );
  t.notMatch(text, /invented|BREW/i);
  for (const name of [
    'apiserver_request_duration_seconds_bucket',
    'apiserver_response_sizes_sum',
    'etcd_request_duration_seconds_count',
    'apiserver_resource_objects',
    'apiserver_storage_objects',
  ]) {
    t.match(text, `${name}{`, name);
  }
});

t.test(
  'shutdown rejects new requests, ends watches and finishes those in flight (K41, T22)',
  async (t) => {
    const waiting: (() => void)[] = [];
    let isHolding = false;
    const holding: Authorizer = {
      authorize: async ({ verb }) => {
        if (isHolding && verb === 'create')
          await new Promise<void>((resolve) => waiting.push(resolve));
        return { isAllowed: true, reason: '' };
      },
    };
    const api = await startTestApi(t, { authorizer: () => holding });
    const { ended } = await api.watch(`${CM}?watch=1`);
    isHolding = true;
    const write = api.post(CM, { metadata: { name: 'a' } });
    await settle();
    t.ok(api.server.isReady());
    const closed = api.server.close();
    t.notOk(api.server.isReady());
    const refused = await api.get(CM);
    t.equal(refused.status, 429);
    t.equal(refused.text, 'The apiserver is shutting down, please try again later.');
    t.match(refused.headers, { 'retry-after': '5', connection: 'close' });
    t.match((await api.get('/readyz')).text, '[-]shutdown failed');
    t.equal((await api.get('/livez')).text, 'ok');
    t.ok(await ended(), 'the watch ends cleanly');
    for (const release of waiting) release();
    t.equal((await write).status, 201, 'an acknowledged write is written');
    api.clock.advance(1_000);
    await settle();
    await closed;
    await api.server.run();
  },
);

t.test('a server starts while its store does not yet accept writes', async (t) => {
  const clock = new ManualClock();
  const kv = new ModelKv({ clock });
  const api = new TestApi({}, clock, kv);
  t.teardown(() => api.close());
  const noLeader = storeError('STORE_UNREACHABLE', 'Cannot reach any replica');
  kv.failNext('put', noLeader);
  let isStarted = false;
  const started = api.server.start().then(() => (isStarted = true));
  await api.until(() => Promise.resolve(isStarted));
  await started;
  t.equal((await api.get('/api/v1/namespaces/kube-system')).status, 200);
});

t.test('a request waits while the store responds to others, otherwise for 7 s (K41)', async (t) => {
  const clock = new ManualClock();
  const kv = new ModelKv({ clock });
  const put = kv.optimisticPut.bind(kv);
  let isLost: (key: string) => boolean = () => false;
  kv.optimisticPut = async (key, ...rest) => {
    if (isLost(fromUtf8(key))) await new Promise<void>(() => undefined);
    return put(key, ...rest);
  };
  const api = new TestApi({}, clock, kv);
  t.teardown(() => api.close());
  let isStarted = false;
  void api.server.start().then(() => (isStarted = true));
  await api.until(() => Promise.resolve(isStarted));
  /** Checks after each second whether the request has a response. */
  const create = async (seconds: number, beside: (second: number) => Promise<unknown>) => {
    let status = 0;
    void api.post(CM, { metadata: { name: 'lost' } }).then((answer) => (status = answer.status));
    const seen: number[] = [];
    for (let second = 1; second <= seconds; second++) {
      await settle();
      clock.advance(1_000);
      await beside(second);
      await settle();
      seen.push(status);
    }
    return seen;
  };
  isLost = (key) => key.endsWith('lost');
  const name = (second: number): string => `other-${second}`;
  const slow = await create(20, (second) => api.post(CM, { metadata: { name: name(second) } }));
  t.same(slow, Array(20).fill(0), 'it may still come');
  isLost = () => true;
  t.same(await create(8, () => Promise.resolve()), [0, 0, 0, 0, 0, 0, 504, 504]);
});

t.test('a denied request is counted only as a decision', async (t) => {
  const noDeletes: Authorizer = {
    authorize: ({ verb }) => Promise.resolve({ isAllowed: verb !== 'delete', reason: '' }),
  };
  const api = await startTestApi(t, { authorizer: () => noDeletes });
  await api.delete(`${CM}/a`);
  await api.delete('/api/v1/nodes/a');
  const { text } = await api.get('/metrics');
  t.notMatch(text, 'verb="DELETE"');
  t.match(text, 'authorization_attempts_total{result="no-opinion"} 2\n');
});
