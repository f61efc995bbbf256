/**
 * Authentication on a whole server: service account tokens, token reviews, issuer discovery and
 * impersonation (K63, K67 to K70).
 */
import t from 'tap';
import type { AuthorizationDecision, Authorizer } from './auth';
import {
  ACCOUNTS,
  as,
  AUTHENTICATION,
  eventually,
  grant,
  ISSUER,
  make,
  RBAC,
  reviewed,
  startGuarded,
} from './test-support/guarded-api';
import { MASTER, startTestApi, type TestAnswer, type TestApi } from './test-support/test-api';

/** Creates a service account and a token for it. */
async function newToken(
  api: TestApi,
  name: string,
  spec: object = {},
): Promise<{ readonly token: string; readonly answer: TestAnswer }> {
  await make(api, ACCOUNTS, { metadata: { name } });
  const answer = await as(api, MASTER, ['POST', `${ACCOUNTS}/${name}/token`], { body: { spec } });
  return { token: reviewed(answer).status.token, answer };
}

const whoIs = (api: TestApi, token: string): Promise<TestAnswer> =>
  api.call('POST', `${AUTHENTICATION}/selfsubjectreviews`, {
    body: {},
    headers: { authorization: `Bearer ${token}` },
  });

t.test("a service account's token authenticates as that account (K68)", async (t) => {
  const api = await startGuarded(t);
  const { token, answer } = await newToken(api, 'robot');
  t.equal(answer.status, 201);
  t.match(answer.json, {
    kind: 'TokenRequest',
    apiVersion: 'authentication.k8s.io/v1',
    metadata: { name: 'robot', namespace: 'default' },
    spec: { audiences: [ISSUER], expirationSeconds: 3600 },
  });
  const [head = '', body = ''] = token
    .split('.')
    .map((part) => atob(part.replace(/-/g, '+').replace(/_/g, '/')));
  t.match(JSON.parse(head), { alg: 'ES256', kid: /^[\w-]{43}$/ });
  const claims = JSON.parse(body) as Record<string, unknown>;
  t.match(claims, {
    iss: ISSUER,
    aud: [ISSUER],
    sub: 'system:serviceaccount:default:robot',
    jti: /^[0-9a-f-]{36}$/,
    'kubernetes.io': { namespace: 'default', serviceaccount: { name: 'robot', uid: /./ } },
  });
  t.equal(Number(claims['exp']) - Number(claims['iat']), 3600);
  const who = await whoIs(api, token);
  t.equal(who.status, 201, who.text);
  t.match(reviewed(who).status.userInfo, {
    username: 'system:serviceaccount:default:robot',
    groups: ['system:serviceaccounts', 'system:serviceaccounts:default', 'system:authenticated'],
    extra: { 'authentication.kubernetes.io/credential-id': [/^JTI=/] },
  });
  const forged = `${token.slice(0, -4)}${token.endsWith('AAAA') ? 'BBBB' : 'AAAA'}`;
  t.equal((await whoIs(api, forged)).status, 401, 'a changed signature');
});

t.test(
  'a token is invalid once it expires, or its account or bound object is gone (K68)',
  async (t) => {
    const api = await startGuarded(t);
    const secrets = '/api/v1/namespaces/default/secrets';
    await make(api, secrets, { metadata: { name: 'anchor' } });
    const { token: short } = await newToken(api, 'short', { expirationSeconds: 600 });
    const { token: gone } = await newToken(api, 'gone');
    const boundObjectRef = { kind: 'Secret', apiVersion: 'v1', name: 'anchor' };
    const { token: bound } = await newToken(api, 'bound', { boundObjectRef });
    for (const token of [short, gone, bound]) t.equal((await whoIs(api, token)).status, 201);

    await as(api, MASTER, ['DELETE', `${ACCOUNTS}/gone`]);
    await make(api, ACCOUNTS, { metadata: { name: 'gone' } });
    const isRejected = async (token: string) => (await whoIs(api, token)).status === 401;
    await eventually('an account of the same name is another one', () => isRejected(gone));
    await as(api, MASTER, ['DELETE', `${secrets}/anchor`]);
    await eventually('a token ends with its Secret', () => isRejected(bound));
    api.clock.advance(661_000);
    t.equal((await whoIs(api, short)).status, 401, 'ten minutes and the leeway are over');
  },
);

t.test('a watch ends when its token expires, or its account is gone (K67)', async (t) => {
  const api = await startGuarded(t);
  const secrets = '/api/v1/namespaces/default/secrets';
  const watchAs = async (name: string, spec?: object) => {
    const { token } = await newToken(api, name, spec);
    const rules = [{ apiGroups: [''], resources: ['secrets'], verbs: ['watch'] }];
    await grant(api, `system:serviceaccount:default:${name}`, { rules });
    const headers = { authorization: `Bearer ${token}` };
    return api.watch(`${secrets}?watch=1&timeoutSeconds=9999`, { headers });
  };
  const short = await watchAs('short', { expirationSeconds: 600 });
  const gone = await watchAs('gone');
  const kept = await watchAs('kept');

  await as(api, MASTER, ['DELETE', `${ACCOUNTS}/gone`]);
  api.clock.advance(10_000);
  t.ok(await gone.ended());
  api.clock.advance(650_000);
  await make(api, secrets, { metadata: { name: 'before' } });
  t.equal((await short.next()).object.metadata.name, 'before');
  api.clock.advance(1_000);
  await make(api, secrets, { metadata: { name: 'after' } });
  t.ok(await short.ended());
  for (const name of ['before', 'after']) t.equal((await kept.next()).object.metadata.name, name);
});

t.test('invalid token requests are rejected as in Kubernetes (K68)', async (t) => {
  const api = await startGuarded(t);
  await make(api, ACCOUNTS, { metadata: { name: 'a' } });
  const ask = (name: string, spec: object, metadata = {}): Promise<TestAnswer> =>
    as(api, MASTER, ['POST', `${ACCOUNTS}/${name}/token`], { body: { metadata, spec } });
  t.match((await ask('a', { expirationSeconds: 599 })).json, {
    code: 422,
    message:
      'TokenRequest.authentication.k8s.io "" is invalid: spec.expirationSeconds: ' +
      'Invalid value: 599: may not specify a duration less than 10 minutes',
  });
  t.match((await ask('nobody', {})).json, {
    code: 404,
    message: 'serviceaccounts "nobody" not found',
  });
  t.match((await ask('a', {}, { name: 'b' })).json, {
    code: 422,
    message: /must match the service/,
  });
  const boundObjectRef = { kind: 'ConfigMap', apiVersion: 'v1', name: 'x' };
  t.match((await ask('a', { boundObjectRef })).json, { code: 400, message: /cannot bind token/ });
  const secret = { kind: 'Secret', apiVersion: 'v1', name: 's', uid: 'other' };
  await make(api, '/api/v1/namespaces/default/secrets', { metadata: { name: 's' } });
  t.match((await ask('a', { boundObjectRef: secret })).json, { code: 409, reason: 'Conflict' });
  t.equal((await as(api, MASTER, ['GET', `${ACCOUNTS}/a/token`])).status, 405);
});

t.test('metadata and references in reviews and token requests (K68, K70)', async (t) => {
  const api = await startGuarded(t);
  const post = (path: string, body: object) => as(api, MASTER, ['POST', path], { body });
  const { uid } = (await post(ACCOUNTS, { metadata: { name: 'a' } })).json.metadata;
  await make(api, '/api/v1/namespaces/default/pods', {
    metadata: { name: 'p' },
    spec: { serviceAccountName: 'a', nodeName: 'absent', containers: [{ name: 'c', image: 'i' }] },
  });
  const token = `${ACCOUNTS}/a/token`;
  const reviews = '/apis/authorization.k8s.io/v1';
  const access = {
    metadata: { namespace: 'other', uid: 'u' },
    spec: { user: 'u', resourceAttributes: { namespace: 'default' } },
  };
  const cases: [string, object, object][] = [
    [token, {}, { metadata: { uid } }],
    [token, { metadata: { uid } }, { kind: 'TokenRequest' }],
    [token, { metadata: { uid: 'other' } }, { code: 409 }],
    [token, { metadata: { name: 'b' } }, { code: 422, details: { name: 'a' } }],
    [token, { metadata: { namespace: 'other' } }, { code: 400 }],
    [token, { spec: { boundObjectRef: { name: 'p' } } }, { code: 400 }],
    [token, { spec: { boundObjectRef: { kind: 'Pod' } } }, { code: 400 }],
    [`${ACCOUNTS}/absent/token`, { spec: { expirationSeconds: 1 } }, { code: 404 }],
    [`${reviews}/subjectaccessreviews`, access, { status: { allowed: false } }],
    [`${reviews}/namespaces/default/localsubjectaccessreviews`, access, { code: 400 }],
  ];
  for (const [path, body, expected] of cases) {
    t.has((await post(path, body)).json, expected, `${path} ${JSON.stringify(body)}`);
  }

  const rules = await post(`${reviews}/selfsubjectrulesreviews`, { spec: { namespace: 'a' } });
  t.strictSame(rules.json.spec, {});

  const bound = await post(token, { spec: { boundObjectRef: { kind: 'Pod', name: 'p' } } });
  const { text } = await whoIs(api, reviewed(bound).status.token);
  t.match(text, 'node-name":["absent"]');
  t.notMatch(text, 'node-uid');
});

t.test("TokenReview returns a token's user and audiences (K68, K70)", async (t) => {
  const api = await startGuarded(t);
  const { token } = await newToken(api, 'robot', { audiences: ['vault'] });
  t.equal((await whoIs(api, token)).status, 401, 'a token for others is none for this API');
  const review = async (spec: object): Promise<TestAnswer> =>
    as(api, MASTER, ['POST', `${AUTHENTICATION}/tokenreviews`], { body: { spec } });
  t.match(await review({ token, audiences: ['vault', 'other'] }), {
    status: 201,
    json: {
      kind: 'TokenReview',
      status: {
        authenticated: true,
        audiences: ['vault'],
        user: { username: 'system:serviceaccount:default:robot', uid: /./ },
      },
    },
  });
  t.match((await review({ token })).json.status, {
    error:
      '[invalid bearer token, token audiences ["vault"] is invalid for the target audiences ' +
      `["${ISSUER}"]]`,
  });
  t.same((await review({ token: 'x' })).json.status, { error: 'invalid bearer token', user: {} });
  t.match((await review({})).json, { code: 400 });
});

t.test('the issuer publishes what others need to verify its tokens (K63, K68)', async (t) => {
  const api = await startGuarded(t);
  const configuration = await as(api, MASTER, ['GET', '/.well-known/openid-configuration']);
  t.match(configuration.json, {
    issuer: ISSUER,
    jwks_uri: `${ISSUER}/openid/v1/jwks`,
    id_token_signing_alg_values_supported: ['ES256'],
  });
  const { headers, text } = await as(api, MASTER, ['GET', '/openid/v1/jwks']);
  t.equal(headers['content-type'], 'application/jwk-set+json');
  t.match(JSON.parse(text), { keys: [{ kty: 'EC', crv: 'P-256', use: 'sig', alg: 'ES256' }] });
  t.notMatch(text, '"d"', 'the private part stays here');
  const { token } = await newToken(api, 'robot');
  const authorization = `Bearer ${token}`;
  t.equal(
    (await api.get('/openid/v1/jwks', { authorization })).status,
    200,
    'accounts may read it',
  );
  t.equal((await api.get('/openid/v1/jwks')).status, 403);
});

t.test('impersonation needs a permission for each impersonated attribute (K69)', async (t) => {
  const api = await startGuarded(t);
  const whoami = (user: string, headers: Record<string, string>): Promise<TestAnswer> =>
    as(api, user, ['POST', `${AUTHENTICATION}/selfsubjectreviews`], { body: {}, headers });
  const all = await whoami(MASTER, {
    'impersonate-user': 'jane',
    'impersonate-group': 'a, b\nc',
    'impersonate-uid': '7',
    'impersonate-extra-acme.com%2fproject': 'x',
  });
  t.same(reviewed(all).status.userInfo, {
    username: 'jane',
    uid: '7',
    groups: ['a, b', 'c', 'system:authenticated'],
    extra: { 'acme.com/project': ['x'] },
  });
  const account = await whoami(MASTER, { 'impersonate-user': 'system:serviceaccount:d:robot' });
  t.same(reviewed(account).status.userInfo['groups'], [
    'system:serviceaccounts',
    'system:serviceaccounts:d',
    'system:authenticated',
  ]);
  t.match((await whoami(MASTER, { 'impersonate-user': 'system:anonymous' })).json, {
    code: 403,
    message: /User "system:anonymous" cannot create/,
  });

  await grant(api, 'helper', {
    rules: [
      { verbs: ['impersonate'], apiGroups: [''], resources: ['users'], resourceNames: ['jane'] },
    ],
  });
  t.equal((await whoami('helper', { 'impersonate-user': 'jane' })).status, 201);
  t.match((await whoami('helper', { 'impersonate-user': 'root' })).json, {
    code: 403,
    message:
      'users "root" is forbidden: User "helper" cannot impersonate resource "users" in API ' +
      'group "" at the cluster scope',
  });
  const masters = { 'impersonate-user': 'jane', 'impersonate-group': 'system:masters' };
  t.match((await whoami('helper', masters)).json, {
    code: 403,
    message: /^groups "system:masters"/,
  });
  for (const [name, resource] of [
    ['impersonate-uid', 'uids'],
    ['impersonate-extra-k', 'userextras/k'],
  ] as const) {
    const answer = await whoami('helper', { 'impersonate-user': 'jane', [name]: 'x' });
    t.match(answer.json, { code: 403, message: `resource "${resource}"` });
  }
  t.match((await whoami(MASTER, { 'impersonate-group': 'a' })).json, { code: 500 });
});

t.test('a watch ends with the permission to watch, or to impersonate (K72)', async (t) => {
  const api = await startGuarded(t);
  const secrets = '/api/v1/namespaces/default/secrets';
  const url = `${secrets}?watch=1&timeoutSeconds=9999`;
  const rule = (verb: string, resource: string) => ({
    rules: [{ apiGroups: [''], resources: [resource], verbs: [verb] }],
  });
  await grant(api, 'jane', rule('watch', 'secrets'));
  await grant(api, 'kept', rule('watch', 'secrets'));
  await grant(api, 'actor', rule('impersonate', 'users'));
  const revoked = [
    { 'x-user': 'jane' },
    { 'x-user': 'actor', 'impersonate-user': 'kept' },
    { 'x-user': 'root,system:masters', 'impersonate-user': 'jane' },
  ];
  const watches = await Promise.all(revoked.map((headers) => api.watch(url, { headers })));
  const kept = await api.watch(url, { headers: { 'x-user': 'kept' } });
  for (const user of ['jane', 'actor']) {
    await as(api, MASTER, ['DELETE', `${RBAC}/clusterrolebindings/for-${user}`]);
  }
  for (const headers of revoked) {
    const isDenied = async () =>
      (await api.call('GET', `${url}&resourceVersion=x`, { headers })).status === 403;
    await eventually('a new watch is denied', isDenied);
  }
  api.clock.advance(10_000);
  await make(api, secrets, { metadata: { name: 'after' } });
  for (const watch of watches) t.ok(await watch.ended());
  t.equal((await kept.next()).object.metadata.name, 'after');
});

t.test('a watch outlasts an outage of its authorizer (K72)', async (t) => {
  let decision: AuthorizationDecision = { isAllowed: true, reason: '' };
  const authorize = ({ verb }: { verb: string }) =>
    Promise.resolve(verb === 'watch' ? decision : { isAllowed: true, reason: '' });
  const api = await startTestApi(t, { authorizer: () => ({ authorize }) });
  const maps = '/api/v1/namespaces/default/configmaps';
  const headers = { 'impersonate-user': 'jane' };
  const watch = await api.watch(`${maps}?watch=1&timeoutSeconds=9999`, { headers });
  decision = { isAllowed: false, reason: '', failure: 'the webhook is down' };
  api.clock.advance(10_000);
  await api.post(maps, { metadata: { name: 'a' } });
  t.equal((await watch.next()).object.metadata.name, 'a');
  decision = { isAllowed: false, reason: '' };
  api.clock.advance(10_000);
  t.ok(await watch.ended());
});

t.test('an exec over a WebSocket must keep the right to create (K72)', async (t) => {
  const first = Promise.withResolvers<AuthorizationDecision>();
  const asked: string[] = [];
  const authorize: Authorizer['authorize'] = ({ verb, user }) => {
    const isFirstCreate = user.name === 'jane' && asked.push(verb) === 2;
    return isFirstCreate ? first.promise : Promise.resolve({ isAllowed: true, reason: '' });
  };
  const api = await startTestApi(t, { authorizer: () => ({ authorize }) });
  const headers = { 'impersonate-user': 'jane' };
  const exec = api.call('GET', '/api/v1/namespaces/default/pods/p/exec', { headers });
  await eventually('the session opens', () => Promise.resolve(asked.length === 2));
  api.clock.advance(10_000);
  await eventually('it is checked again', () => Promise.resolve(asked.length === 4));
  t.strictSame(asked, ['get', 'create', 'get', 'create']);
  first.resolve({ isAllowed: true, reason: '' });
  await exec;
});
