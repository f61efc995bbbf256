/** Keys, caches, retries and failures, on a manual clock (K94, K95). */
import { generateKeyPairSync } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SignJWT } from 'jose';
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { turnUntil } from '../../base/test-support/wait';
import {
  allowAllAuthorizer,
  mastersAuthorizer,
  unionAuthorizer,
  type AuthorizationAttributes,
} from '../auth';
import type { ApiRequest } from '../machinery/api-handler';
import type { Json, JsonObject } from '../machinery/object';
import { startTestApi } from '../test-support/test-api';
import { urlTarget, WebhookError } from '../webhook';
import { SlowCalls } from '../webhook/slow-calls';
import { parseAuthenticationConfig } from './authentication-config';
import { ExternalAuthenticator } from './external-authenticator';
import type { CallParts } from './issuer-keys';
import { TokenWebhook } from './token-webhook';
import { webhookAuthorizer } from './webhook-authorizer';

const ISSUER = 'https://id.test';
const KEYS = [0, 1].map(() => generateKeyPairSync('ec', { namedCurve: 'P-256' }));
const TTL = { allowedMs: 2_000, otherMs: 1_000 };
const USERNAME = 'claimMappings: {username: {claim: sub, prefix: "id:"}}';

const configOf = (rest: string) =>
  parseAuthenticationConfig(
    'apiVersion: apiserver.config.k8s.io/v1beta1\nkind: AuthenticationConfiguration\n' +
      `jwt: [{issuer: {url: "${ISSUER}", audiences: [k]}, ${rest}}]`,
    [],
  );

/** A provider and a webhook without a network, and an authenticator for both. */
function world(rest = USERNAME) {
  const clock = new ManualClock();
  const remote = {
    keys: [0],
    discovery: { issuer: ISSUER, jwks_uri: `${ISSUER}/keys` },
    isDown: false,
    /** Further members of each key, and of each review's response. */
    members: {} as JsonObject,
    calls: [] as string[],
    lastBody: undefined as unknown,
    review: (): Promise<Json> => Promise.resolve({}),
  };
  const send: CallParts['client']['send'] = async ({ path }, { body }) => {
    remote.calls.push(path);
    remote.lastBody = body;
    if (path === '/review') return { ...remote.members, status: await remote.review() };
    if (remote.isDown) throw new WebhookError('connection refused');
    const jwkOf = (i: number) => ({
      ...(KEYS[i]?.publicKey.export({ format: 'jwk' }) as JsonObject),
      ...remote.members,
    });
    return path === '/keys' ? { keys: remote.keys.map(jwkOf) } : remote.discovery;
  };
  const parts = { clock, logger: nullLogger, client: { send } };
  const target = () => urlTarget(new URL('https://hook.test/review'), {});
  const hook = { ...parts, target, version: 'v1', signal: new AbortController().signal } as const;
  const webhook = new TokenWebhook(hook, 1_000);
  const authenticator = new ExternalAuthenticator({ ...parts, webhook, audiences: ['api'] });
  authenticator.use(configOf(rest));
  const sign = (claims: object = {}, key = 0, header: object = {}) =>
    new SignJWT({ iss: ISSUER, aud: 'k', sub: 'a', exp: clock.wallMs() / 1000 + 5, ...claims })
      .setProtectedHeader({ alg: 'ES256', ...header })
      .sign(KEYS[key]?.privateKey ?? new Uint8Array());
  const ask = (token: string) =>
    authenticator.authenticate({
      headers: { authorization: `Bearer ${token}` },
    } as unknown as ApiRequest);
  /** Runs the timers of the next 2 s as soon as they are set. */
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    while ((await Promise.race([promise, nextTurn('pending')])) === 'pending') {
      if (clock.nextDueMs - clock.monotonicMs() <= 2_000) clock.runNext();
    }
    return promise;
  };
  /** The username, or else why there is none. */
  const who = async (token: string | Promise<string>) => {
    const result = await settle(ask(await token));
    return result.kind === 'user' ? result.user.name : (Reflect.get(result, 'reason') as unknown);
  };
  return { clock, remote, hook, authenticator, sign, ask, settle, who };
}

t.test('an accepted token ends with its expiry, and with its issuer', async (t) => {
  const { clock, authenticator, sign, ask, who } = world();
  const token = await sign();
  t.equal(await who(token), 'id:a');
  const { expiresMs } = (await ask(token)) as { expiresMs: number };
  t.ok(expiresMs > clock.wallMs() && expiresMs <= clock.wallMs() + 5_000, 'so do its watches');
  clock.advance(5_001);
  t.equal(await who(token), 'oidc: the token has expired');
  const next = await sign();
  t.equal(await who(next), 'id:a');
  authenticator.use({ issuers: [] });
  t.equal(await who(next), undefined);
  t.equal(clock.pending, 0, 'its keys are no longer fetched');
});

t.test('a reload applies to a token that is being verified', async (t) => {
  const { authenticator, sign, ask, settle } = world();
  const pending = ask(await sign());
  authenticator.use(configOf(USERNAME.replace('id:', 'new:')));
  t.has(await settle(pending), { user: { name: 'new:a' } });
});

t.test('a new key works at once, and a withdrawn one ends within 5 minutes', async (t) => {
  const { clock, remote, sign, who } = world();
  t.equal(await who(sign()), 'id:a');
  remote.keys = [0, 1];
  t.equal(await who(sign({}, 1)), 'id:a');
  remote.keys = [1];
  t.equal(await who(sign()), 'id:a');
  clock.advance(300_000);
  await nextTurn();
  t.match(await who(sign()), /no key of the issuer verifies/);
});

t.test('known keys outlast an outage and a reload, and a failure denies the rest', async (t) => {
  const { clock, remote, authenticator, sign, who } = world();
  t.equal(await who(sign()), 'id:a');
  Object.assign(remote, { isDown: true, keys: [0, 1] });
  clock.advance(300_000);
  authenticator.use(configOf(USERNAME));
  t.equal(await who(sign({}, 1)), 'oidc: cannot fetch the keys: connection refused');
  t.equal(await who(sign()), 'id:a');
  remote.isDown = false;
  remote.discovery.issuer = `${ISSUER}/`;
  t.match(await who(sign({}, 1)), /names the issuer "https:\/\/id.test\/"/);
  remote.discovery = { issuer: ISSUER, jwks_uri: 'http://id.test/keys' };
  t.match(await who(sign({}, 1)), /no https URL in jwks_uri/);
});

t.test(
  'a key counts in every form that Kubernetes accepts, but not if it is private',
  async (t) => {
    const whoWith = (members: JsonObject, header?: object) => {
      const { remote, sign, who } = world();
      remote.members = members;
      return who(sign({}, 0, header));
    };
    const forms = [
      { key_ops: ['sign', 'verify'] },
      { key_ops: [] },
      { alg: null, use: '', d: null, kid: null },
      { alg: 'ES512', use: 'enc', ext: 'x' },
    ];
    for (const form of forms) t.equal(await whoWith(form), 'id:a', JSON.stringify(form));
    for (const kid of ['', null, 'k']) t.equal(await whoWith({ kid: 'k' }, { kid }), 'id:a');
    t.match(await whoWith({ kid: 'k' }, { kid: 'other' }), /no key of the issuer/);
    const { d } = KEYS[0]?.privateKey.export({ format: 'jwk' }) ?? {};
    t.match(await whoWith({ d }), /no key of the issuer/);
  },
);

t.test('a review has an empty status, and its response no other kind or version', async (t) => {
  const { clock, remote, hook, who } = world();
  const authorizer = webhookAuthorizer(hook, TTL, new SlowCalls(clock));
  const user = { name: 'a', uid: '', groups: [], extra: {} };
  const authorize = () =>
    authorizer.authorize({ user, verb: 'get', target: { kind: 'nonResource', path: '/' } });
  const sent = () => JSON.stringify(remote.lastBody);
  remote.review = () =>
    Promise.resolve({ allowed: true, authenticated: true, user: { username: 'w' } });
  for (const members of [{ kind: 'Status' }, { kind: 1 }, { apiVersion: 'v1' }]) {
    remote.members = members;
    t.match(await who('t'), /kind|apiVersion/);
    t.match(await authorize(), { isAllowed: false, failure: /kind|apiVersion/ });
  }
  remote.members = { kind: '', apiVersion: null };
  t.equal(await who('t'), 'w');
  t.match(sent(), /"metadata":\{\},"spec":.*,"status":\{"user":\{\}\}\}$/);
  t.has(await authorize(), { isAllowed: true });
  t.match(sent(), /"metadata":\{\},"spec":.*,"status":\{"allowed":false\}\}$/);
});

t.test('forged tokens cause one fetch a second', async (t) => {
  const { clock, remote, sign, ask, settle, who } = world();
  await who(sign());
  const tokens = await Promise.all(Array.from({ length: 30 }, () => sign({ exp: 2e9 }, 1)));
  const startMs = clock.monotonicMs();
  remote.calls.splice(0);
  const results = await settle(Promise.all(tokens.map(ask)));
  t.ok(results.every(({ kind }) => kind === 'rejected'));
  const fetches = remote.calls.filter((path) => path === '/keys').length;
  t.equal(fetches, (clock.monotonicMs() - startMs) / 1_000);
});

t.test('rules and mappings say why they reject a token', async (t) => {
  const { sign, who } = world(`
    claimValidationRules: [{expression: 'claims.?level.orValue(1.0) > 0', message: too low}],
    claimMappings: {username: {expression: claims.sub}, groups: {claim: groups, prefix: ""}},
    userValidationRules: [{expression: '!("system:masters" in user.groups)'}]`);
  const cases: readonly (readonly [object, RegExp])[] = [
    [{ level: 0 }, /claimValidationRules\[0\].expression is false: too low/],
    [{ level: 'high' }, /claimValidationRules\[0\].expression failed: no such overload/],
    [{ sub: undefined }, /username.expression failed: no such key: sub/],
    [{ sub: 1 }, /must return a string/],
    [{ sub: '' }, /the username is empty/],
    [{ groups: 'system:masters' }, /userValidationRules\[0\].expression is false/],
    [{ _claim_names: { groups: 'a' } }, /"groups" is distributed/],
    [{ aud: ['x'] }, /the audience is not one of k/],
    [{ level: 1e20 }, /^a$/],
  ];
  for (const [claims, expected] of cases) t.match(await who(sign(claims)), expected);
});

t.test('the token webhook is cached, retried, and asked after the providers', async (t) => {
  const { clock, remote, sign, ask, who } = world();
  await who(sign());
  const callsOf = () => remote.calls.splice(0).filter((path) => path === '/review').length;
  const known = { authenticated: true, user: { username: 'w' } };
  remote.review = () => Promise.resolve(known);
  await Promise.all([ask('t'), ask('t')]);
  t.same([await who('t'), callsOf()], ['w', 1]);
  t.same([await who(sign({ aud: 'other' })), callsOf()], ['w', 1]);
  clock.advance(1_000);
  remote.review = () => Promise.reject(new WebhookError('broken', { statusCode: 500 }));
  t.same([await who('t'), callsOf()], ['broken', 5]);
  remote.review = () => Promise.resolve({ authenticated: true });
  t.same([await who('t'), callsOf()], ['status.user.username: Required value', 1]);
  remote.review = () => Promise.resolve({ ...known, user: { username: 'w', extra: ['scope'] } });
  t.match(await who('t'), /status.user.extra: .*must be a map/);
  remote.review = () => new Promise(() => undefined);
  for (let i = 0; i < 500; i++) void ask(`t${i}`);
  t.equal(await who('one-more'), 'too many calls wait for the webhook');
});

t.test('a watch outlasts an outage of the token webhook, but not a verdict (K67)', async (t) => {
  const { clock, remote, authenticator, sign } = world();
  const api = await startTestApi(t, { clock, authenticators: () => [authenticator] });
  const maps = '/api/v1/namespaces/default/configmaps';
  const as = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });
  const watchAs = (token: string) => api.watch(`${maps}?watch=1&timeoutSeconds=9999`, as(token));
  remote.review = () => Promise.resolve({ authenticated: true, user: { username: 'w' } });
  const exp = clock.wallMs() / 1000 + 3600;
  const kept = await watchAs('t');
  const lockedOut = await watchAs(await sign({ exp }));

  remote.review = () => Promise.reject(new WebhookError('connection refused'));
  authenticator.use(configOf(`${USERNAME}, userValidationRules: [{expression: "false"}]`));
  clock.advance(10_000);
  t.ok(await lockedOut.ended(), "the provider's verdict needs no webhook");
  t.equal((await api.call('GET', maps, as('t'))).status, 401);
  await api.post(maps, { metadata: { name: 'a' } });
  t.equal((await kept.next()).object.metadata.name, 'a');

  remote.review = () => Promise.resolve({ authenticated: false });
  clock.advance(10_000);
  t.ok(await kept.ended());
});

t.test("one user's reviews leave the authorization webhook room for others", async (t) => {
  const { remote, hook } = world();
  const api = await startTestApi(t, {
    authorizer: ({ webhooks }) =>
      unionAuthorizer(mastersAuthorizer, webhookAuthorizer(hook, TTL, webhooks.slowCalls)),
  });
  let calls = 0;
  remote.review = () => (calls++, new Promise(() => undefined));
  const get = (user: string, name: number) =>
    api.call('GET', `/api/v1/nodes/n${name}?timeout=30s`, {
      headers: { 'x-user': user },
    });
  const flood = Array.from({ length: 520 }, (_, name) => get('noisy', name));
  await api.until(() => Promise.resolve(calls === 520));
  remote.review = () => Promise.resolve({ allowed: true });
  t.equal((await get('quiet', 0)).status, 404);
  api.clock.advance(30_000);
  await Promise.all(flood);
});

t.test('a denial or failure of the authorization webhook ends the chain', async (t) => {
  const { clock, remote, hook } = world();
  const webhook = webhookAuthorizer(hook, TTL, new SlowCalls(clock));
  const chain = unionAuthorizer(webhook, allowAllAuthorizer);
  const request: AuthorizationAttributes = {
    user: { name: 'a', uid: '', groups: [], extra: {} },
    verb: 'get',
    target: { kind: 'nonResource', path: '/' },
  };
  const after = (ms: number, status: Json | Error) => {
    clock.advance(ms);
    remote.review = () =>
      status instanceof Error ? Promise.reject(status) : Promise.resolve(status);
    return chain.authorize(request);
  };
  t.has(await after(0, new WebhookError('down')), { isAllowed: false, failure: 'down' });
  t.has(await after(0, { denied: 'true' }), { isAllowed: false });
  t.match(await after(0, 'Failure'), { isAllowed: false, failure: /must be a map/ });
  t.has(await after(0, { denied: true, reason: 'no' }), { isAllowed: false, reason: 'no' });
  t.has(await after(999, { allowed: true }), { isAllowed: false });
  t.has(await after(1, { allowed: true }), { authorizer: 'Webhook' });
  t.has(await after(1_999, {}), { authorizer: 'Webhook' });
  t.has(await after(1, {}), { authorizer: 'AlwaysAllow' });
});

t.test('requests that wait for the authorization webhook leave their seats', async (t) => {
  const { remote, hook } = world();
  const api = await startTestApi(t, {
    limits: { readRequestsInFlightMax: 1, requestsQueuedPerUserMax: 0 },
    authorizer: ({ webhooks }) =>
      unionAuthorizer(mastersAuthorizer, webhookAuthorizer(hook, TTL, webhooks.slowCalls)),
  });
  const path = '/api/v1/configmaps';
  remote.review = () => Promise.resolve({ allowed: true });
  t.equal((await api.get(path)).status, 200);
  let respond: ((status: Json) => void) | undefined;
  remote.review = () => new Promise((resolve) => (respond = resolve));
  const waiting = api.get(path, { 'x-user': 'other' });
  await turnUntil(() => respond !== undefined);
  t.equal((await api.get(path)).status, 429);
  api.clock.advance(100);
  t.equal((await api.get(path)).status, 200);
  respond!({});
  t.equal((await waiting).status, 403);

  remote.review = () => Promise.resolve({});
  const reviewOf = async (url: string) => {
    await api.get(`${url}?labelSelector=a`);
    return JSON.stringify(remote.lastBody);
  };
  t.match(
    await reviewOf(path),
    '"labelSelector":{"requirements":[{"key":"a","operator":"Exists"}]}',
  );
  t.match(await reviewOf('/api/v1/watch/configmaps'), '"verb":"watch"}', 'no selector');
});
