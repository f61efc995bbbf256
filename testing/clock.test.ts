/** The cluster clock of an in-memory server: what follows it, and what keeps real time. */
import t from 'tap';
import { startKeelson, type Keelson } from './index';
import {
  CONFIG_MAPS,
  namesIn,
  send,
  serveReviews,
  statusOf,
  validatingWebhook,
  watch,
} from './test-support';

const HOUR_MS = 3_600_000;
const CORE = '/api/v1/namespaces/default';
const started = startKeelson({ webhooks: true });
t.teardown(async () => (await started).stop());
t.afterEach(async () => (await started).reset());

/** How far the timestamp of a new object is ahead of real time. */
async function hoursAhead(k: Keelson) {
  const { metadata } = await send(k, 'POST', CONFIG_MAPS, { metadata: { generateName: 'a' } });
  return Math.round((Date.parse(metadata.creationTimestamp!) - Date.now()) / HOUR_MS) + 0;
}

t.test('timestamps follow the clock, while watches and certificates keep real time', async (t) => {
  const k = await started;
  const read = await watch(k, CONFIG_MAPS);
  const now = await k.clock.advance('7300d2h');
  t.equal(Math.round((now.getTime() - Date.now()) / HOUR_MS), 7300 * 24 + 2);
  t.ok((await k.clock.now()) >= now);
  t.equal(await hoursAhead(k), 7300 * 24 + 2);
  t.match(await read(1), [{ type: 'ADDED' }]);
  const user = await k.addUser({ name: 'late', groups: ['system:masters'] });
  t.equal(await statusOf(user, CONFIG_MAPS), 200, 'a new connection');
});

t.test('tokens, Events and grace periods end when they are due, and no sooner', async (t) => {
  const k = await started;
  const request = { spec: { expirationSeconds: 1800 } };
  const { status } = await send(k, 'POST', `${CORE}/serviceaccounts/default/token`, request);
  const review = { spec: { token: (status as { token: string }).token } };
  const addEvent = (name: string) =>
    send(k, 'POST', `${CORE}/events`, {
      metadata: { name },
      involvedObject: { namespace: 'default' },
    });
  await addEvent('first');
  await send(k, 'POST', '/api/v1/nodes', { metadata: { name: 'n' } });
  const spec = { nodeName: 'n', containers: [{ name: 'c', image: 'i' }] };
  await send(k, 'POST', `${CORE}/pods`, { metadata: { name: 'p' }, spec });
  await send(k, 'DELETE', `${CORE}/pods/p`, { gracePeriodSeconds: 600 });
  const alive = async () => {
    const reviewed = await send(k, 'POST', '/apis/authentication.k8s.io/v1/tokenreviews', review);
    const isValid = (reviewed['status'] as { authenticated?: boolean }).authenticated === true;
    const names = [...(await namesIn(k, `${CORE}/pods`)), ...(await namesIn(k, `${CORE}/events`))];
    return [...(isValid ? ['token'] : []), ...names].join(' ');
  };
  await k.clock.advance('9m');
  t.equal(await alive(), 'token p first');
  await k.clock.advance(60_000);
  t.equal(await alive(), 'token first');
  await k.clock.advance('45m');
  await addEvent('second');
  t.equal(await alive(), 'first second');
  await k.clock.advance('7m');
  t.equal(await alive(), 'second');

  await k.reset();
  await addEvent('third');
  await k.clock.advance('59m');
  await k.reset();
  await addEvent('fourth');
  await k.clock.advance('59m');
  t.same(await namesIn(k, `${CORE}/events`), ['fourth'], 'a reset takes time back from TTLs');
});

t.test('a reset restores the clock, and a fork has its own', async (t) => {
  const k = await started;
  await k.clock.advance('1h');
  const snapshot = await k.snapshot();
  await using fork = await k.fork();
  await k.clock.advance('2h');
  await fork.clock.advance('4h');
  t.same([await hoursAhead(k), await hoursAhead(fork)], [3, 5]);
  await Promise.all([k.reset(), fork.reset()]);
  t.same([await hoursAhead(k), await hoursAhead(fork)], [0, 1]);
  await k.reset(snapshot);
  t.equal(await hoursAhead(k), 1);
});

t.test('an invalid duration is rejected, and the clock stays', async (t) => {
  const k = await started;
  for (const text of ['10', 'soon', '-1h', '1d-1h', '1y', 'd', '3000000h']) {
    await t.rejects(k.clock.advance(text), /^invalid duration .*1h30m/, text);
  }
  await t.rejects(k.clock.advance('40000d'), /at most 100 years/);
  for (const value of [-1, NaN, Infinity, '', undefined, { minutes: 1 }]) {
    await t.rejects(k.clock.advance(value as never), TypeError);
  }
  await t.rejects(send(k, 'POST', '/keelson/v1/clock/advance', { by: '1h' }), /400.*by/);
  t.equal(await hoursAhead(k), 0);
});

t.test('a controller that waits for a webhook blocks neither snapshot nor reset', async (t) => {
  const k = await started;
  const { url, caBundle } = k.webhooks;
  const called = new Promise<void>((resolve) => {
    const stop = serveReviews(k.webhooks, () => new Promise(() => resolve()));
    t.teardown(async () => (await stop)());
  });
  const configuration = validatingWebhook('serviceaccounts', { url, caBundle });
  const path = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
  await send(k, 'POST', path, configuration);
  await send(k, 'POST', '/api/v1/namespaces', { metadata: { name: 'new' } });
  await called;
  await k.snapshot();
  t.match(
    await (await k.fetch('/metrics')).text(),
    /^(?![^]*webhook_rejection_count\{)/,
    'still waiting',
  );
  await k.reset();
  t.equal(await statusOf(k, '/api/v1/namespaces/new'), 404);
});
