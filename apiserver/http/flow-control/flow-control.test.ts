/** API Priority and Fairness in a whole server (K71). The counts are those of kube-apiserver. */
import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { ApiServerOptions } from '../../api-server';
import type { Authorizer } from '../../auth';
import { confine, costly, LEVELS, schemaOf, SCHEMAS } from '../../test-support/flow-levels';
import { MASTER, startTestApi, TestApi, type TestAnswer } from '../../test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const CACHED = `${CM}?resourceVersion=0`;
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const AUTO_UPDATE = 'apf.kubernetes.io/autoupdate-spec';
const ACCOUNT = 'system:serviceaccount:default:operator,system:serviceaccounts';
const REJECT = { limitResponse: { type: 'Reject' } };

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const as = (user: string): Record<string, string> => ({ 'x-user': user });
const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);
const countOf = (answers: readonly TestAnswer[], code: number): number =>
  answers.filter(({ status }) => status === code).length;

t.test("a Lease renewal overtakes another flow's 300 requests", async (t) => {
  const api = await startTestApi(t, costly());
  await api.post(LEASES, { metadata: { name: 'l' } });
  const body = { metadata: { generateName: 'a' } };
  const floods = {
    lists: (user: string) => api.get(CACHED, as(user)),
    writes: (user: string) => api.call('POST', CM, { body, headers: as(user) }),
  };
  const table = [
    ['lists', 'noisy', 'quiet'],
    ['lists', MASTER, 'quiet'],
    ['lists', MASTER, 'other,system:masters'],
    ['lists', ACCOUNT, ACCOUNT],
    ['writes', 'noisy', 'quiet'],
    ['writes', MASTER, 'system:node:a,system:nodes'],
  ] as const;
  for (const [kind, noisy, quiet] of table) {
    let ended = 0;
    const flood = times(300, () => floods[kind](noisy).finally(() => ended++));
    await api.until(() => Promise.resolve(ended > 0));
    const renewal = await api.call('PATCH', `${LEASES}/l`, {
      body: { spec: { holderIdentity: `${kind} ${noisy} ${quiet}` } },
      headers: { ...as(quiet), 'content-type': 'application/merge-patch+json' },
    });
    t.equal(renewal.status, 200);
    t.ok(ended < 50, `${quiet} is served after ${ended} ${kind} of ${noisy}`);
    t.ok((await Promise.all(flood)).every(({ status }) => status < 300));
  }
});

t.test('bodies that arrive together wait for their turns', async (t) => {
  const api = await startTestApi(t);
  let arrived = 0;
  let ended = 0;
  let send = (): void => undefined;
  const body = Buffer.from('{"metadata":{"generateName":"a"}}');
  const sent = new Promise<Uint8Array>((resolve) => (send = () => resolve(body)));
  const request = {
    method: 'POST',
    path: CM,
    query: new URLSearchParams('dryRun=All'),
    headers: as('noisy'),
    certificate: undefined,
    remoteAddress: '',
    readBody: () => (arrived++, sent),
  };
  const flood = times(250, () =>
    api.server.handle({ ...request, signal: new AbortController().signal }).finally(() => ended++),
  );
  await api.until(() => Promise.resolve(arrived === 250));
  send();
  await settle();
  t.equal((await api.get(CACHED, as('quiet'))).status, 200);
  t.ok(ended < 125, `served after ${ended} writes`);
  await Promise.all(flood);
});

t.test('busy levels divide the thread by their shares', async (t) => {
  const api = await startTestApi(t, costly());
  const order: string[] = [];
  const flood = (user: string): Promise<unknown>[] =>
    times(200, () => api.get(CACHED, as(user)).then(() => order.push(user)));
  await Promise.all([...flood('person'), ...flood(ACCOUNT)]);
  const ofPerson = order.slice(20, 200).filter((user) => user === 'person').length;
  t.ok(Math.abs(ofPerson - 30) <= 3, `20 shares against 100 got ${ofPerson} of 180`);
});

t.test('a flood of writes is rejected, except without default limits or if exempt', async (t) => {
  const table: readonly [Partial<ApiServerOptions>, user: string, isRejected: boolean][] = [
    [{}, ACCOUNT, true],
    [{}, MASTER, false],
    [{ enablePriorityAndFairness: false }, ACCOUNT, true],
    [{ withoutDefaultRequestLimits: true }, ACCOUNT, false],
    [{ withoutDefaultRequestLimits: true, enablePriorityAndFairness: false }, ACCOUNT, false],
    [
      { withoutDefaultRequestLimits: true, limits: { writeRequestsInFlightMax: 100 } },
      ACCOUNT,
      true,
    ],
  ];
  for (const [options, user, isRejected] of table) {
    const api = await startTestApi(t, options);
    await settle();
    const flood = times(1_300, () => api.call('DELETE', `${CM}/a`, { headers: as(user) }));
    const probe = api.get('/livez', as(user));
    const watch = api.watch(`${CM}?watch=1&resourceVersion=1`, { headers: as(user) });
    const answers = await Promise.all(flood);
    const title = `${user} with ${JSON.stringify(options)}`;
    t.equal(countOf(answers, 429) > 0, isRejected, title);
    t.equal(countOf(answers, 429) + countOf(answers, 404), 1_300);
    t.same([(await probe).status, (await watch).answer.status], [200, 200], 'never rejected (T30)');
    const hasHeaders = answers.every(({ headers }) => 'x-kubernetes-pf-flowschema-uid' in headers);
    t.equal(hasHeaders, options.enablePriorityAndFairness ?? true);
    await (await watch).close();
  }
});

t.test('a burst of cached reads is served, unless the length of the queue was set', async (t) => {
  const table: readonly [Partial<ApiServerOptions>, isServed: boolean][] = [
    [{}, true],
    [{ enablePriorityAndFairness: false }, true],
    [{ limits: { readRequestsInFlightMax: 100 } }, true],
    [{ limits: { requestsQueuedPerUserMax: 900 } }, false],
  ];
  for (const [options, isServed] of table) {
    const api = await startTestApi(t, options);
    const reads = times(1_500, () => api.get(CACHED, as(ACCOUNT)));
    const write = api.call('DELETE', `${CM}/a`, { headers: as(ACCOUNT) });
    t.equal(countOf(await Promise.all(reads), 200) === 1_500, isServed, JSON.stringify(options));
    if (isServed) t.equal((await write).status, 404, 'and so is a write behind it');
  }
});

t.test('each request is counted once, under its level and schema', async (t) => {
  const api = await startTestApi(t, { limits: { readRequestsInFlightMax: 400 } });
  const headers = as('person');
  const body = { metadata: { name: 'a' } };
  await Promise.all([api.get(CACHED, headers), api.call('POST', CM, { body, headers })]);
  const { text } = await api.get('/metrics', as(MASTER));
  const labels = 'priority_level="global-default",flow_schema="global-default"';
  for (const line of [
    `dispatched_requests_total{${labels}} 2`,
    `request_wait_duration_seconds_count{${labels},execute="true"} 2`,
    `request_execution_seconds_count{${labels},type="regular"} 2`,
    `current_executing_requests{${labels}} 0`,
    `current_inqueue_requests{${labels}} 0`,
  ])
    t.match(text, `apiserver_flowcontrol_${line}\n`);
  t.notMatch(text, /priority_level="(readOnly|mutating)"/);
});

t.test('the series of a deleted level are removed', async (t) => {
  const api = await startTestApi(t);
  const metrics = async (): Promise<string> => (await api.get('/metrics', as(MASTER))).text;
  t.match(await metrics(), 'priority_level="system"');
  await api.call('DELETE', `${LEVELS}/system`, { headers: as(MASTER) });
  await api.until(async () => !(await metrics()).includes('priority_level="system"'));
});

t.test('a default level accepts as many as the limits of reads and writes would', async (t) => {
  const api = await startTestApi(t);
  const write = { body: { metadata: { name: 'a' } }, headers: as('person') };
  const answers = await Promise.all([
    ...times(400 + 300, () => api.get(CACHED, as('person'))),
    ...times(200 + 300, () => api.call('POST', `${CM}?dryRun=All`, write)),
  ]);
  t.same([countOf(answers, 200), countOf(answers, 201)], [700, 500]);
});

t.test('catch-all rejects a burst, except without default limits', async (t) => {
  for (const withoutDefaultRequestLimits of [false, true]) {
    const api = await startTestApi(t, { withoutDefaultRequestLimits });
    await api.delete(SCHEMAS);
    await api.until(async () => {
      const { headers } = await api.get(CACHED);
      return headers['x-kubernetes-pf-flowschema-uid'] === '';
    });
    const answers = await Promise.all(times(50, () => api.get(CACHED)));
    t.equal(countOf(answers, 200), withoutDefaultRequestLimits ? 50 : 2 * 13);
  }
});

t.test("an administrator's levels limit requests, also without default limits", async (t) => {
  let held: Promise<void> | undefined;
  const authorize: Authorizer['authorize'] = async ({ user }) => {
    if (user.name !== 'admin') await held;
    return { isAllowed: true, reason: '' };
  };
  const api = await startTestApi(t, {
    withoutDefaultRequestLimits: true,
    authorizer: () => ({ authorize }),
  });
  const capped = { nominalConcurrencyShares: 1, borrowingLimitPercent: 0 };
  const queuing = { queues: 4, handSize: 2, queueLengthLimit: 3 };
  const queued = { ...capped, limitResponse: { type: 'Queue', queuing } };
  const table = [
    ['jail', { ...capped, ...REJECT, nominalConcurrencyShares: 0 }, 1, 1, 'concurrency-limit'],
    ['capped', { ...capped, ...REJECT }, 1, 3, 'concurrency-limit'],
    ['one-flow', queued, 1, 3 + 6, 'queue-full'],
    ['five-flows', queued, 5, 3 + 12, 'queue-full'],
  ] as const;
  for (const [name, limited, namespaces, served, reason] of table) {
    await confine(api, name, limited);
    let release = (): void => undefined;
    held = new Promise((resolve) => (release = resolve));
    const flood = Array.from({ length: 25 }, (_, i) =>
      api.get(`/api/v1/namespaces/n${i % namespaces}/pods`, as(name)),
    );
    t.match(await flood.at(-1), { status: 429, headers: { 'retry-after': '1' } });
    const labels = `priority_level="${name}",flow_schema="${name}"`;
    const executing = `current_executing_requests{${labels}} ${Math.min(served, 3)}\n`;
    await api.until(async () => (await api.get('/metrics')).text.includes(executing));
    const { text } = await api.get('/metrics');
    t.match(text, `rejected_requests_total{${labels},reason="${reason}"} ${25 - served}\n`);
    t.match(text, `current_inqueue_requests{${labels}} ${Math.max(served - 3, 0)}\n`);
    await api.delete(`${LEVELS}/${name}`);
    await api.until(async () => !(await api.get('/metrics')).text.includes(`"${name}"`));
    release();
    t.equal(countOf(await Promise.all(flood), 200), served, `${name}, although it was deleted`);
  }
});

t.test('a request waits for a seat while it can still finish, and 15 s at most', async (t) => {
  let release = (): void => undefined;
  const held = new Promise<void>((resolve) => (release = resolve));
  const authorize: Authorizer['authorize'] = async ({ user }) => {
    if (user.name === 'slow') await held;
    return { isAllowed: true, reason: '' };
  };
  const limits = { readRequestsInFlightMax: 1 };
  const api = await startTestApi(t, { limits, authorizer: () => ({ authorize }) });
  const seated = api.get(CACHED, as('slow'));
  await settle();
  const ended: string[] = [];
  for (const timeout of ['1s', '10s', '5m'])
    void api
      .get(`${CACHED}&timeout=${timeout}`)
      .then(({ status }) => ended.push(`${timeout} ${status}`));
  for (const [ms, expected] of [
    [699, []],
    [1, ['1s 429']],
    [7_799, []],
    [1, ['10s 429']],
    [6_499, []],
    [1, ['5m 429']],
  ] as const) {
    await settle();
    api.clock.advance(ms);
    await settle();
    t.same(ended.splice(0), expected);
  }
  release();
  t.equal((await seated).status, 200);
});

t.test('a request that leaves while it waits for its turn frees its seat', async (t) => {
  const api = await startTestApi(t);
  const clients = times(400, () => new AbortController());
  const flood = clients.map(({ signal }) => api.call('GET', CACHED, { signal }));
  await settle();
  for (const client of clients) client.abort();
  await Promise.all(flood);
  const metrics = async (): Promise<string> => (await api.get('/metrics', as(MASTER))).text;
  await api.until(async () =>
    /inqueue_requests\{request_kind="readOnly"\} 0/.test(await metrics()),
  );
  t.match(await metrics(), 'current_limit_seats{priority_level="workload-low"} 368\n');
});

t.test('the controller sets Dangling, and restores the defaults after a minute', async (t) => {
  const api = await startTestApi(t, {
    controllers: ['flow-control'],
    withoutDefaultRequestLimits: true,
  });
  const read = async (url: string): Promise<TestAnswer['json']> => (await api.get(url)).json;
  const untilDangling = (name: string, status: string): Promise<void> =>
    api.until(
      async () => (await api.get(`${SCHEMAS}/${name}`)).text.includes(`"status":"${status}"`),
      `Dangling is ${status}`,
    );
  await api.post(SCHEMAS, schemaOf('mine'));
  await untilDangling('mine', 'True');
  await confine(api, 'mine', REJECT);
  await untilDangling('mine', 'False');

  const edit = (name: string, autoUpdate: string | null): Promise<TestAnswer> =>
    api.patch(`${SCHEMAS}/${name}`, 'merge', {
      metadata: { annotations: { [AUTO_UPDATE]: autoUpdate } },
      spec: { matchingPrecedence: 77 },
    });
  await edit('probes', 'true');
  await edit('kube-scheduler', 'false');
  await edit('system-nodes', null);
  t.equal((await edit('catch-all', 'false')).status, 422);
  await api.patch(`${LEVELS}/exempt`, 'merge', {
    metadata: { annotations: { [AUTO_UPDATE]: 'false' } },
    spec: { exempt: { nominalConcurrencyShares: 7 } },
  });
  const annotations = { [AUTO_UPDATE]: 'true' };
  for (const name of ['endpoint-controller', 'copy'])
    await api.post(SCHEMAS, { ...schemaOf(name), metadata: { name, annotations } });
  await api.delete(`${LEVELS}/catch-all`);
  t.equal(
    (
      await api.post(LEVELS, {
        metadata: { name: 'catch-all' },
        spec: { type: 'Limited', limited: REJECT },
      })
    ).status,
    422,
  );
  await api.delete(`${SCHEMAS}/global-default`);
  await untilDangling('catch-all', 'True');
  t.equal((await api.get(`${SCHEMAS}/global-default`)).status, 404, 'served without catch-all');

  api.clock.advance(60_000);
  await untilDangling('catch-all', 'False');
  await untilDangling('global-default', 'False');
  await api.untilGone(`${SCHEMAS}/endpoint-controller`);
  const kept = (precedence: number, autoUpdate: string): object => ({
    metadata: { annotations: { [AUTO_UPDATE]: autoUpdate } },
    spec: { matchingPrecedence: precedence },
  });
  t.match(await read(`${SCHEMAS}/probes`), kept(2, 'true'));
  t.match(await read(`${SCHEMAS}/kube-scheduler`), kept(77, 'false'));
  t.match(await read(`${SCHEMAS}/system-nodes`), kept(77, 'false'));
  t.match(await read(`${SCHEMAS}/copy`), kept(1_000, 'true'));
  t.match(await read(`${LEVELS}/exempt`), {
    metadata: { annotations },
    spec: { exempt: { nominalConcurrencyShares: 7 } },
  });
  t.equal((await read(`${SCHEMAS}/system-node-high`)).metadata.generation, 1);
});

t.test('data of a release without flow control gets its conditions and fixed specs', async (t) => {
  // That release set no conditions, and accepted any spec for a new object named exempt.
  const old = await startTestApi(t);
  await confine(old, 'jail', { nominalConcurrencyShares: 0, borrowingLimitPercent: 0, ...REJECT });
  const key = utf8('/registry/flowschemas/exempt');
  const stored = fromUtf8((await old.kv.get(key)).keyValue!.value);
  const reference = '"priorityLevelConfiguration":{"name":';
  const value = utf8(stored.replace(`${reference}"exempt"`, `${reference}"jail"`));
  await old.kv.commit([{ key, value }]);
  const read = async (): Promise<TestAnswer> => old.get(SCHEMAS, as(MASTER));
  const before = await read();
  t.notMatch(before.text, 'Dangling');

  const api = new TestApi({ controllers: ['flow-control'] }, old.clock, old.kv);
  await api.server.start();
  t.teardown(() => api.close());
  await api.until(async () =>
    (await read()).json.items.every(({ status }) => status.conditions?.length === 1),
  );
  const specs = ({ json }: TestAnswer): unknown[] =>
    json.items.map(({ metadata, spec }) => [metadata.uid, metadata.generation, spec]);
  t.strictSame(specs(await read()), specs(before));
  const levelOfExempt = async (): Promise<unknown> =>
    (await api.get(`${SCHEMAS}/exempt`)).json.spec['priorityLevelConfiguration'];
  t.same(await levelOfExempt(), { name: 'jail' });
  const answers = await Promise.all(times(20, () => api.get(CACHED, as(MASTER))));
  t.equal(countOf(answers, 200), 20, 'administrators are exempt all the same');

  api.clock.advance(60_000);
  await api.until(async () => JSON.stringify(await levelOfExempt()) === '{"name":"exempt"}');
});
