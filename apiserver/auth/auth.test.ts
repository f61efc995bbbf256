/** Authenticators, RBAC rule evaluation and the messages of denials (K39, K67, K72). */
import { generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { createSigningKey, publicKeyOf } from '../../base/node';
import type { ApiRequest, VerifiedCertificate } from '../machinery/api-handler';
import type { KubernetesObject } from '../machinery/object';
import { ManualClock } from '../../base/test-support/manual-clock';
import {
  BOOTSTRAP_CLUSTER_ROLE_BINDINGS,
  BOOTSTRAP_CLUSTER_ROLES,
  describeRules,
  identify,
  mastersAuthorizer,
  missingRules,
  parseTokenFile,
  RbacAuthorizer,
  RbacPolicy,
  refusalText,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  StaticTokenAuthenticator,
  unionAuthorizer,
  userOf,
  X509Authenticator,
  type AuthorizationAttributes,
  type PolicyRule,
  type UserInfo,
} from '.';
import type { TokenClaims } from './service-account-tokens';

function request(options: {
  readonly authorization?: string;
  readonly certificate?: VerifiedCertificate;
}): ApiRequest {
  return {
    method: 'GET',
    path: '/api',
    query: new URLSearchParams(),
    headers: { authorization: options.authorization },
    certificate: options.certificate,
    remoteAddress: '127.0.0.1:1',
    readBody: () => Promise.resolve(new Uint8Array()),
    signal: new AbortController().signal,
  };
}

const tokens = parseTokenFile(
  // The last entry of a token wins.
  'secret-a,old,u0,system:masters\nsecret-a,alice,u1,"dev,ops"\n# note\nsecret-b,bob,u2\n',
);
const options = {
  authenticators: [new X509Authenticator(), new StaticTokenAuthenticator(tokens)],
  allowAnonymous: true,
};

async function authenticate(
  sent: ApiRequest,
  server: typeof options,
): Promise<UserInfo | undefined> {
  return userOf(await identify(sent, server.authenticators), sent, server);
}

t.test('K67: the first method that recognises the credential decides', async (t) => {
  const byCertificate = await authenticate(
    request({ certificate: { commonName: 'carol', organizations: ['system:masters'] } }),
    options,
  );
  t.equal(byCertificate?.name, 'carol');
  t.strictSame(byCertificate?.groups, ['system:masters', 'system:authenticated']);

  const byToken = await authenticate(request({ authorization: 'Bearer secret-a' }), options);
  t.equal(byToken?.name, 'alice');
  t.strictSame(byToken?.groups, ['dev', 'ops', 'system:authenticated']);

  const anonymous = await authenticate(request({}), options);
  t.equal(anonymous?.name, 'system:anonymous');
  t.strictSame(anonymous?.groups, ['system:unauthenticated']);
});

t.test('K67: a wrong credential is rejected, never treated as anonymous', async (t) => {
  for (const authorization of ['Bearer secret-x', 'Bearer secret', 'bearer x secret-a']) {
    t.equal(await authenticate(request({ authorization }), options), undefined, authorization);
  }
  const noMethods = { authenticators: [], allowAnonymous: true };
  t.equal(await authenticate(request({ authorization: 'Bearer x' }), noMethods), undefined);
  t.equal(await authenticate(request({}), { ...options, allowAnonymous: false }), undefined);
  const empty = request({ certificate: { commonName: '', organizations: ['system:masters'] } });
  t.equal(await authenticate(empty, options), undefined);
});

t.test('K67: a header without a bearer token is no credential', async (t) => {
  const certificate = { commonName: 'carol', organizations: [] };
  for (const authorization of [
    'Basic YTpi',
    'Bearer',
    'Bearer ',
    'Bearer\tsecret-a',
    'secret-a',
    '',
  ]) {
    const sent = request({ authorization });
    t.equal((await authenticate(sent, options))?.name, 'system:anonymous', authorization);
    t.equal(await authenticate(sent, { ...options, allowAnonymous: false }), undefined);
    t.equal((await authenticate({ ...sent, certificate }, options))?.name, 'carol');
  }
  for (const authorization of ['bEARER secret-a', 'Bearer secret-a more', 'Bearer  secret-a']) {
    t.equal((await authenticate(request({ authorization }), options))?.name, 'alice');
  }
});

t.test('an error in a token file names the line without quoting it', (t) => {
  t.throws(() => parseTokenFile('a,b,c\nonly-a-token\n'), {
    message: /^line 2/,
  });
  t.doesNotThrow(() => parseTokenFile(''));
  t.end();
});

function user(name: string, groups: readonly string[] = []): UserInfo {
  return { name, uid: '', groups, extra: {} };
}

function ask(
  who: UserInfo,
  verb: string,
  resource: string,
  where: { namespace?: string; name?: string; group?: string } = {},
): AuthorizationAttributes {
  const [main = '', subresource = ''] = resource.split('/');
  return {
    user: who,
    verb,
    target: {
      kind: 'resource',
      group: where.group ?? '',
      version: 'v1',
      resource: main,
      subresource,
      namespace: where.namespace ?? '',
      name: where.name ?? '',
    },
  };
}

function role(name: string, namespace: string | undefined, rules: object[]): KubernetesObject {
  return {
    kind: namespace === undefined ? 'ClusterRole' : 'Role',
    metadata: namespace === undefined ? { name } : { name, namespace },
    rules: rules as never,
  };
}

function binding(
  name: string,
  namespace: string | undefined,
  roleRef: { kind: string; name: string },
  subjects: object[],
): KubernetesObject {
  return {
    metadata: namespace === undefined ? { name } : { name, namespace },
    roleRef,
    subjects: subjects as never,
  };
}

/** An authorizer over these objects. */
function rbacOf(objects: {
  readonly roles?: readonly KubernetesObject[];
  readonly bindings?: readonly KubernetesObject[];
}): RbacAuthorizer {
  const policy = new RbacPolicy();
  for (const each of objects.roles ?? []) policy.setRole(pathOf(each), each);
  for (const each of objects.bindings ?? []) policy.setBinding(pathOf(each), each);
  return new RbacAuthorizer(policy);
}

function pathOf({ metadata: { namespace, name = '' } }: KubernetesObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

t.test('K72: rules by verb, group, resource, subresource and name; default deny', async (t) => {
  const rbac = rbacOf({
    roles: [
      role('reader', undefined, [
        { verbs: ['get', 'list'], apiGroups: [''], resources: ['pods', 'pods/log'] },
        { verbs: ['update'], apiGroups: ['apps'], resources: ['*/scale'] },
        { verbs: ['get'], apiGroups: [''], resources: ['secrets'], resourceNames: ['mine'] },
        { verbs: ['*'], apiGroups: ['batch'], resources: ['*'] },
      ]),
    ],
    bindings: [
      binding('b', undefined, { kind: 'ClusterRole', name: 'reader' }, [
        { kind: 'User', name: 'alice' },
      ]),
    ],
  });
  const alice = user('alice');
  const rows: [AuthorizationAttributes, boolean][] = [
    [ask(alice, 'get', 'pods', { namespace: 'd' }), true],
    [ask(alice, 'list', 'pods'), true],
    [ask(alice, 'delete', 'pods', { namespace: 'd' }), false],
    [ask(alice, 'get', 'pods/log', { namespace: 'd', name: 'p' }), true],
    [ask(alice, 'get', 'pods/exec', { namespace: 'd', name: 'p' }), false],
    [ask(alice, 'get', 'pods', { group: 'apps' }), false],
    [ask(alice, 'update', 'deployments/scale', { group: 'apps', name: 'x' }), true],
    [ask(alice, 'update', 'deployments', { group: 'apps', name: 'x' }), false],
    [ask(alice, 'get', 'secrets', { namespace: 'd', name: 'mine' }), true],
    [ask(alice, 'get', 'secrets', { namespace: 'd', name: 'other' }), false],
    [ask(alice, 'get', 'secrets', { namespace: 'd' }), false],
    [ask(alice, 'deletecollection', 'jobs/status', { group: 'batch' }), true],
    [ask(user('mallory'), 'get', 'pods'), false],
  ];
  for (const [attributes, expected] of rows) {
    const decision = await rbac.authorize(attributes);
    t.equal(decision.isAllowed, expected, JSON.stringify(attributes));
  }
});

t.test('K72: a RoleBinding grants in its own namespace only, a ClusterRole too', async (t) => {
  const everything = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }];
  const rbac = rbacOf({
    roles: [role('all', undefined, everything), role('all-here', 'a', everything)],
    bindings: [
      binding('one', 'a', { kind: 'ClusterRole', name: 'all' }, [{ kind: 'Group', name: 'g' }]),
      binding('two', 'a', { kind: 'Role', name: 'all-here' }, [
        { kind: 'ServiceAccount', name: 'robot' },
      ]),
      binding('three', 'b', { kind: 'Role', name: 'all-here' }, [{ kind: 'Group', name: 'g' }]),
    ],
  });
  const member = user('m', ['g']);
  const robot = user('system:serviceaccount:a:robot');
  const allowed = async (attributes: AuthorizationAttributes) =>
    (await rbac.authorize(attributes)).isAllowed;
  t.ok(await allowed(ask(member, 'get', 'pods', { namespace: 'a' })));
  t.notOk(await allowed(ask(member, 'get', 'pods', { namespace: 'b' })), 'the role is of a');
  t.notOk(await allowed(ask(member, 'get', 'nodes')), 'cluster scope needs a cluster binding');
  t.ok(await allowed(ask(robot, 'get', 'pods', { namespace: 'a' })));
  t.notOk(await allowed(ask(user('system:serviceaccount:b:robot'), 'get', 'pods')));
  const refusal = await rbac.authorize(ask(member, 'get', 'pods', { namespace: 'b' }));
  t.equal(refusal.reason, 'RBAC: role.rbac.authorization.k8s.io "all-here" not found');
});

t.test('K73: the bootstrap roles let every authenticated user read discovery', async (t) => {
  const rbac = unionAuthorizer(
    mastersAuthorizer,
    rbacOf({ roles: BOOTSTRAP_CLUSTER_ROLES, bindings: BOOTSTRAP_CLUSTER_ROLE_BINDINGS }),
  );
  const path = (who: UserInfo, verb: string, path: string) =>
    rbac.authorize({ user: who, verb, target: { kind: 'nonResource', path } });
  const known = user('u', ['system:authenticated']);
  const unknown = user('system:anonymous', ['system:unauthenticated']);
  t.ok((await path(known, 'get', '/apis/apps/v1')).isAllowed);
  t.notOk((await path(known, 'post', '/apis/apps/v1')).isAllowed);
  t.notOk((await path(known, 'get', '/metrics')).isAllowed);
  t.ok((await path(unknown, 'get', '/version')).isAllowed);
  t.notOk((await path(unknown, 'get', '/apis')).isAllowed);
  t.ok((await rbac.authorize(ask(user('root', ['system:masters']), 'delete', 'nodes'))).isAllowed);
});

t.test('K39: the message of a denial', (t) => {
  t.equal(
    refusalText(ask(user('u'), 'get', 'pods', { namespace: 'd', name: 'x' }), ''),
    'User "u" cannot get resource "pods" in API group "" in the namespace "d"',
  );
  t.equal(
    refusalText(ask(user('<u>'), 'get', 'nodes/status', { group: 'g' }), 'why'),
    'User "&lt;u&gt;" cannot get resource "nodes/status" in API group "g" at the cluster scope: why',
  );
  t.equal(
    refusalText({ user: user('u'), verb: 'get', target: { kind: 'nonResource', path: '/x' } }, ''),
    'User "u" cannot get path "/x"',
  );
  t.end();
});

t.test('K68: tokens of an old key stay valid while its public key is listed', async (t) => {
  const [ec, newer] = [createSigningKey(), createSigningKey()];
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const old = rsa.export({ format: 'pem', type: 'pkcs1' }).toString();
  const open = (signingKey: string, ...acceptedKeys: string[]): ServiceAccountTokens =>
    new ServiceAccountTokens({ issuer: 'https://a', signingKey, acceptedKeys });
  const claims: TokenClaims = {
    ...{ aud: ['https://a'], exp: 2, iat: 1, iss: 'https://a', jti: 'x', nbf: 1, sub: 's' },
    'kubernetes.io': { namespace: 'n', serviceaccount: { name: 's', uid: 'u' } },
  };
  const byRsa = await open(old).sign(claims);
  const byEc = await open(ec).sign(claims);
  const both = open(newer, publicKeyOf(old) + publicKeyOf(ec));
  t.same(await both.verify(byRsa), claims);
  t.same(await both.verify(byEc), claims);
  t.same(both.algorithms, ['ES256', 'RS256']);
  t.equal((both.keySet()['keys'] as readonly unknown[]).length, 3);
  t.equal(await open(newer).verify(byEc), undefined, 'a key that is not listed');
  for (const token of ['', 'x', 'a.b.c', byEc.slice(0, -1), `${byEc}.`, byRsa.replace('.', '..')]) {
    t.equal(await both.verify(token), undefined, token.slice(0, 10));
  }
  const other = await new ServiceAccountTokens({
    ...{ issuer: 'https://b', signingKey: ec, acceptedKeys: [] },
  }).sign({ ...claims, iss: 'https://b' });
  t.equal(await both.verify(other), undefined, 'the same key, another cluster');
  const ed25519 = generateKeyPairSync('ed25519').privateKey;
  const unfit = ed25519.export({ format: 'pem', type: 'pkcs8' }).toString();
  t.throws(() => open(unfit), /ed25519.*neither RSA nor EC P-256/);
  t.throws(() => open('no key'));
});

t.test('K68: a signature is verified once, and the token cache is bounded', async (t) => {
  let verified = 0;
  const clock = new ManualClock();
  const now = Math.floor(clock.wallMs() / 1000);
  const claims = (jti: string): TokenClaims => ({
    ...{ aud: ['https://a'], exp: now + 600, iat: now, iss: 'https://a', jti, nbf: now, sub: 's' },
    'kubernetes.io': { namespace: 'n', serviceaccount: { name: 's', uid: 'u' } },
  });
  const tokens = {
    audiences: ['https://a'],
    verify: (token: string) => {
      verified += 1;
      return Promise.resolve(claims(token));
    },
  } as unknown as ServiceAccountTokens;
  const object = { metadata: { uid: 'u' } };
  const storage = {
    get: (path: string) =>
      Promise.resolve({ path, resourceVersion: '1', object, json: new Uint8Array() }),
  };
  const authenticator = new ServiceAccountAuthenticator({
    tokens,
    storageOf: () => storage,
    clock,
  });
  const send = async (token: string): Promise<string> =>
    (await authenticator.authenticate(request({ authorization: `Bearer ${token}` }))).kind;
  t.equal(await send('first'), 'user');
  t.equal(await send('first'), 'user');
  t.equal(verified, 1);
  for (let i = 0; i < 4_096; i++) await send(`t${String(i)}`);
  verified = 0;
  await send('t4095');
  t.equal(verified, 0, 'the last ones are known');
  await send('first');
  t.equal(verified, 1, 'the oldest is forgotten');
  clock.advance(661_000);
  t.equal(await send('first'), 'rejected');
});

t.test('K72: a rule is held if each of its parts is held by one rule', (t) => {
  const none = { apiGroups: [], resources: [], resourceNames: [], nonResourceURLs: [] };
  const rule = (verbs: string, apiGroup: string, resources: string, names = ''): PolicyRule => ({
    ...none,
    verbs: verbs.split(' '),
    apiGroups: [apiGroup],
    resources: resources.split(' '),
    resourceNames: names === '' ? [] : names.split(' '),
  });
  const held = [
    rule('get list', '', 'pods secrets'),
    rule('update', 'apps', '*/scale'),
    rule('delete', '', 'pods', 'mine'),
    rule('*', 'batch', '*'),
    { ...none, verbs: ['get'], nonResourceURLs: ['/apis/*'] },
  ];
  const rows: [PolicyRule, string][] = [
    [rule('list get', '', 'secrets'), ''],
    [rule('get', '', 'pods', 'any'), ''],
    [rule('update', 'apps', 'deployments/scale'), ''],
    [rule('delete', '', 'pods', 'mine'), ''],
    [rule('x', 'batch', 'jobs/status'), ''],
    [{ ...none, verbs: ['get'], nonResourceURLs: ['/apis/apps'] }, ''],
    [rule('get watch', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["watch"]}'],
    [rule('delete', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["delete"]}'],
    [rule('*', '', 'pods'), '{APIGroups:[""], Resources:["pods"], Verbs:["*"]}'],
    [
      rule('delete', '', 'pods', 'mine yours'),
      '{APIGroups:[""], Resources:["pods"], ResourceNames:["yours"], Verbs:["delete"]}',
    ],
    [
      { ...none, verbs: ['get', 'post'], nonResourceURLs: ['/apis', '/apis/x'] },
      '{NonResourceURLs:["/apis"], Verbs:["get" "post"]}\n' +
        '{NonResourceURLs:["/apis/x"], Verbs:["post"]}',
    ],
  ];
  for (const [wanted, missing] of rows) {
    t.equal(describeRules(missingRules(held, [wanted])), missing, JSON.stringify(wanted));
  }
  const many = Array.from({ length: 1_000 }, (_, i) => `r${String(i)}`);
  const huge = { ...none, verbs: many, apiGroups: many, resources: many };
  t.same(missingRules(held, [huge]), [huge], 'a billion parts are not looked at one by one');
  t.same(missingRules([rule('*', '*', '*')], [huge]), []);

  // The check blocks all other requests, so it must be bounded when both sides have many rules.
  const numbers = Array.from({ length: 3_000 }, (_, i) => String(i));
  const apart = numbers.map((i) => rule('get', '', `r${i}`));
  t.equal(missingRules(apart, [...apart].reverse()).length, 0);
  const alike = numbers.map((i) => rule('get', '', 'pods', `p${i}`));
  const missing = missingRules(alike, [...alike].reverse()).length;
  t.ok(missing > 0 && missing < alike.length, 'what is beyond the bound counts as missing');
  t.end();
});
