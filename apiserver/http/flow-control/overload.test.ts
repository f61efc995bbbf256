/** Who goes first under overload, and that no kind of request escapes its level's limit (K71). */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { ApiServerOptions } from '../../api-server';
import type { Authorizer } from '../../auth';
import { confine, costly } from '../../test-support/flow-levels';
import { startTestApi } from '../../test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const CACHED = `${CM}?resourceVersion=0`;
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
const WATCH_LIST = `${CM}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true`;
const NODE = 'system:node:a,system:nodes';
const ONE_SEAT = {
  nominalConcurrencyShares: 0,
  borrowingLimitPercent: 0,
  limitResponse: { type: 'Reject' },
};

const as = (user: string) => ({ 'x-user': user });
const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

t.test('renewals go first, and starve no other level', async (t) => {
  const served: string[] = [];
  const api = await startTestApi(
    t,
    costly((user) => served.push(user)),
  );
  const lease = `${LEASES}/l?resourceVersion=0`;
  const table = [
    [NODE, lease, 260 / 41],
    ['system:kube-scheduler', lease, 260 / 11],
    [NODE, `${LEASES}?resourceVersion=0`, 260 / 3],
  ] as const;
  for (const [user, url, expected] of table) {
    // The last slice of the previous flood must end first.
    await setImmediate();
    await setImmediate();
    served.length = 0;
    await Promise.all([
      ...times(260, () => api.get(url, as(user))),
      ...times(260, () => api.get(CACHED, as('person'))),
    ]);
    const share = served.slice(0, 260).filter((name) => name === 'person').length;
    t.ok(Math.abs(share - expected) <= 4, `beside ${user} at ${url}, others got ${share} of 260`);
  }
});

t.test('a request whose deadline passes while it waits for its turn is not run', async (t) => {
  let authorized = 0;
  const authorize: Authorizer['authorize'] = ({ user }) => {
    if (user.name === 'late') authorized++;
    return Promise.resolve({ isAllowed: true, reason: '' });
  };
  const api = await startTestApi(t, { authorizer: () => ({ authorize }) });
  const body = { metadata: { generateName: 'a' } };
  const flood = times(200, () =>
    api.call('POST', `${CM}?timeout=1s`, { body, headers: as('late') }),
  );
  for (let hop = 0; hop < 100; hop++) await Promise.resolve();
  const before = authorized;
  api.clock.advance(1_000);
  const late = (await Promise.all(flood)).filter(({ status }) => status === 504);
  t.equal((await api.call('DELETE', `${CM}/a`, { headers: as('late') })).status, 404);
  t.ok(late.length > 150, `${late.length} timed out`);
  t.equal(authorized, before + 1, 'only the later request of the flow ran');
});

t.test('a watch holds a seat until it has sent its initial events', async (t) => {
  const table: readonly [string, Partial<ApiServerOptions>][] = [
    [WATCH_LIST, {}],
    [`${CM}?watch=1`, {}],
    [`${CM}?watch=1&resourceVersion=0`, {}],
    [WATCH_LIST, { withoutCache: true }],
  ];
  for (const [url, options] of table) {
    const api = await startTestApi(t, options);
    const { json } = await api.post(CM, { metadata: { name: 'a' } });
    await confine(api, 'jail', ONE_SEAT);
    const open = (target = url) => api.watch(target, { headers: as('jail') });
    const statusOf = async (target = url): Promise<number> => {
      const watch = await open(target);
      await watch.close();
      return watch.answer.status;
    };
    const first = await open();
    t.equal(await statusOf(), 429, url);
    t.equal((await api.get(CACHED, as('jail'))).status, 429, 'lists share the seat');
    const { text } = await api.get('/metrics');
    t.match(text, 'current_executing_seats{priority_level="jail",flow_schema="jail"} 1\n');
    const resumed = `${CM}?watch=1&resourceVersion=${json.metadata.resourceVersion}`;
    t.equal(await statusOf(resumed), 200, 'a resumed watch needs none (T30)');
    t.equal((await first.next()).type, 'ADDED');
    first.next().catch(() => undefined);
    await setImmediate();
    t.equal(await statusOf(), 200, 'free after the initial events');
    t.equal(await statusOf(), 200, 'and after a client has left');
    t.equal(await statusOf(`${url}&labelSelector=(`), 400);
    t.equal((await open()).answer.status, 200, 'and after a failure');
    t.equal(await statusOf(), 429);
    api.clock.advance(api.server.limits.requestTimeoutMs);
    t.equal(await statusOf(), 200, 'and at last if the client does not read');
  }
});

t.test("a watch's events do not wait behind the lists of its user", async (t) => {
  const api = await startTestApi(t, costly());
  for (const name of ['plain', 'streaming']) {
    const selector = `fieldSelector=metadata.name%3D${name}`;
    const { json } = await api.get(CM);
    const resumed = `${CM}?watch=1&resourceVersion=${json.metadata.resourceVersion}`;
    const url = `${name === 'plain' ? resumed : WATCH_LIST}&${selector}`;
    const watch = await api.watch(url, { headers: as('noisy') });
    if (name === 'streaming') t.equal((await watch.next()).type, 'BOOKMARK');
    const event = watch.next();
    let ended = 0;
    const flood = times(300, () => api.get(CACHED, as('noisy')).finally(() => ended++));
    await api.until(() => Promise.resolve(ended > 0));
    await api.post(CM, { metadata: { name } });
    t.equal((await event).type, 'ADDED');
    t.ok(ended < 100, `the ${name} watch got its event after ${ended} lists`);
    await Promise.all(flood);
  }
});

t.test("a request of an administrator's level keeps its seat at a slow webhook", async (t) => {
  let respond = (): void => undefined;
  const responded = new Promise<void>((resolve) => (respond = resolve));
  let calls = 0;
  const api = await startTestApi(t, {
    limits: { writeRequestsInFlightMax: 1 },
    authorizer: ({ webhooks }) => ({
      authorize: async ({ verb }, signal) => {
        if (verb === 'delete') {
          calls++;
          await responded.finally(webhooks.slowCalls.begin('hook', signal));
        }
        return { isAllowed: true, reason: '' };
      },
    }),
  });
  await confine(api, 'jail', ONE_SEAT);
  const remove = (user: string) => api.call('DELETE', `${CM}/a`, { headers: as(user) });
  const waiting = [remove('jail'), remove('quiet')];
  // The first gives up the server's one seat for writes.
  await api.until(() => Promise.resolve(calls === 2));
  api.clock.advance(1_000);
  const second = remove('jail');
  await setImmediate();
  respond();
  t.equal((await second).status, 429);
  t.match(await Promise.all(waiting), [{ status: 404 }, { status: 404 }]);
});
