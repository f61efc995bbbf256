/** The flags and files of identity providers and access webhooks, as users write them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { rootCertificates } from 'node:tls';
import t from 'tap';
import { parseAuthenticationConfig, type JwtIssuer } from '../../apiserver/external-auth';
import type { ApiRequest } from '../../apiserver/machinery/api-handler';
import type { JsonObject } from '../../apiserver/machinery/object';
import { HttpsError, type HttpsRequest } from '../../base/ports/https-client';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import type { AccessOptions } from '../../setup/settings/options';
import { checkExternalAuth, openExternalAuth } from './external-auth';
import { oidcIssuerOf } from './oidc-flags';

const directory = t.testdir();
let count = 0;

function file(content: string, path = join(directory, `file-${count++}`)): string {
  writeFileSync(path, content);
  return path;
}

const OIDC = { oidcIssuerUrl: 'https://id.test', oidcClientId: 'k' };
const HEAD = 'apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\n';
const ISSUER = 'url: "https://id.test", audiences: [k]';
const USERNAME = 'username: {claim: sub, prefix: ""}';

const item = (issuer = ISSUER, mappings = USERNAME, rest = '') =>
  `{issuer: {${issuer}}, claimMappings: {${mappings}}, ${rest}}`;
const jwt = (...items: string[]) => ({
  authenticationConfig: file(`${HEAD}jwt: [${items.join()}]`),
});
const extra = (key: string) => `${USERNAME}, extra: [{key: ${key}, valueExpression: '"a"'}]`;
const rules = (list: string) => jwt(item(ISSUER, USERNAME, `claimValidationRules: [${list}]`));

const kubeconfig = (cluster: string, user = '') => ({
  authenticationTokenWebhookConfigFile: file(
    `current-context: a\ncontexts: [{name: a, context: {cluster: a, user: a}}]\n` +
      `clusters: [{name: a, cluster: {${cluster}}}]\nusers: [{name: a, user: {${user}}}]`,
  ),
});
const CA = file(`${rootCertificates[0] ?? ''}\n`);
const SERVER = 'server: "https://hook.test/a?b=c"';

t.test('a mistake names its flag or field', (t) => {
  const cases: readonly (readonly [Partial<AccessOptions>, RegExp])[] = [
    [{ oidcGroupsClaim: 'g' }, /require --oidc-issuer-url and --oidc-client-id/],
    [{ ...OIDC, oidcIssuerUrl: 'http://id.test' }, /^--oidc-issuer-url: .*must be an https URL/],
    [{ ...OIDC, oidcIssuerUrl: 'https://kubernetes.default.svc.cluster.local' }, /service account/],
    [{ ...OIDC, oidcSigningAlgs: ['HS256'] }, /--oidc-signing-algs takes RS256.*got HS256/],
    [{ ...OIDC, oidcRequiredClaim: ['a'] }, /takes CLAIM=VALUE/],
    [{ ...OIDC, oidcCaFile: file('') }, /^--oidc-ca-file: .*must contain PEM/],
    [{ ...OIDC, ...jwt(item()) }, /cannot be combined with the --oidc-\* flags/],
    [jwt(item(), item()), /jwt\[1\].issuer.url: Duplicate/],
    [jwt(item('url: "https://id.test"')), /audiences: Required/],
    [jwt(item(ISSUER.replace('[k]', '[k, l]'))), /audienceMatchPolicy: Required/],
    [jwt(item(`${ISSUER}, discoveryURL: "https://id.test/"`)), /must be different/],
    [jwt(item(`${ISSUER}, egressSelectorType: cluster`)), /no egress selectors/],
    [jwt(item(ISSUER, '')), /username: Required/],
    [jwt(item(ISSUER, 'username: {claim: sub}')), /username.prefix: Required/],
    [jwt(item(ISSUER, 'username: {claim: a, expression: b}')), /cannot both be set/],
    [jwt(item(ISSUER, 'username: {expression: claims.a, prefix: b}')), /prefix: Forbidden/],
    [jwt(item(ISSUER, 'username: {expression: user.uid}')), /undeclared reference to 'user'/],
    [jwt(item(ISSUER, `username: {expression: '"a" + claims.email'}`)), /email_verified/],
    [jwt(item(ISSUER, extra('team'))), /domain-prefixed/],
    [jwt(item(ISSUER, extra('a.k8s.io/b'))), /reserved/],
    [jwt(item(ISSUER, USERNAME, 'userValidationRule: []')), /unknown field/],
    [rules('{expression: claims.a}'), /must evaluate to bool/],
    [rules('{claim: a}, {claim: a}'), /\[1\].claim: Duplicate/],
    [rules('{claim: a, message: b}'), /message: Forbidden/],
    [{ authenticationConfig: file(`${HEAD}anonymous: {conditions: [{path: /a}]}`) }, /enabled/],
    [
      { authenticationConfig: file(`${HEAD}anonymous: {enabled: true}`), anonymousAuth: false },
      /--anonymous-auth=false/,
    ],
    [{ authorizationMode: 'RBAC,Webhook' }, /require each other/],
    [{ authorizationWebhookConfigFile: 'a' }, /require each other/],
    [{ ...kubeconfig(SERVER), authenticationTokenWebhookVersion: 'v2' }, /v1 or v1beta1/],
    [kubeconfig('server: hook.test'), /server must be an https or http URL/],
    [kubeconfig(`${SERVER}, certificate-authority-data: YQ==`), /no PEM certificate/],
    [
      kubeconfig(`${SERVER}, certificate-authority: '${CA}', insecure-skip-tls-verify: true`),
      /would ignore the certificate-authority/,
    ],
    [kubeconfig(SERVER, 'exec: {command: a}'), /exec is not supported/],
  ];
  for (const [options, error] of cases) t.throws(() => checkExternalAuth(options), error);
  t.end();
});

t.test('a username has the issuer as its prefix, unless it is an email address', (t) => {
  const nameOf = (options: Partial<AccessOptions>) =>
    oidcIssuerOf({ ...OIDC, ...options }, [])?.userOf({ sub: 's', email: 'e' }).name;
  t.equal(nameOf({}), 'https://id.test#s');
  t.equal(nameOf({ oidcUsernamePrefix: '-' }), 's');
  t.equal(nameOf({ oidcUsernameClaim: 'email' }), 'e');
  t.equal(nameOf({ oidcUsernameClaim: 'email', oidcUsernamePrefix: 'p:' }), 'p:e');
  t.end();
});

/** An authenticator whose calls are recorded, and fail. */
function open(options: Partial<AccessOptions>) {
  const clock = new ManualClock();
  const closed = new AbortController();
  const sent = [] as HttpsRequest[];
  const request = (each: HttpsRequest) => {
    sent.push(each);
    return Promise.reject(new HttpsError('transport', 'down'));
  };
  const https = { request, close: () => undefined };
  const parts = { clock, logger: nullLogger, https, audiences: ['api'], signal: closed.signal };
  const { authenticator } = openExternalAuth(options, parts);
  const ask = async (path: string, headers = {}) =>
    (await authenticator.authenticate({ path, headers } as ApiRequest)).kind;
  return { clock, closed, sent, ask };
}

/** The next timer is set when the read has ended. */
async function reread(clock: ManualClock, ms: number): Promise<void> {
  clock.advance(ms);
  const { pending } = clock;
  await pollUntil(() => clock.pending > pending);
}

t.test('a changed file applies, and a broken one changes nothing', async (t) => {
  const only = (path: string) => `${HEAD}anonymous: {enabled: true, conditions: [{path: ${path}}]}`;
  const authenticationConfig = file(only('/a'));
  const { clock, closed, ask } = open({ authenticationConfig });
  const after = async (text: string) => {
    file(text, authenticationConfig);
    await reread(clock, 5_000);
    return [await ask('/a'), await ask('/b')];
  };
  t.same(await after(''), ['notMine', 'rejected']);
  t.same(await after(only('/b')), ['rejected', 'notMine']);
  t.same(await after(`${HEAD}anonymous: {enabled: false}\njwt: [${item()}]`), [
    'rejected',
    'rejected',
  ]);
  closed.abort();
  t.equal(clock.pending, 0);
});

t.test("a provider is verified by its CA, or else by the system's", async (t) => {
  const trusted = async (options: Partial<AccessOptions>) => {
    const { sent, closed } = open({ ...OIDC, ...options });
    await nextTurn();
    closed.abort();
    return sent[0]?.trust.caBundle?.trim();
  };
  t.equal(await trusted({ oidcCaFile: CA }), rootCertificates[0]?.trim());
  t.equal(await trusted({}), '');
});

t.test('a webhook gets renewed credentials, and none in plain text', async (t) => {
  const bearer = { authorization: 'Bearer t' };
  const tokenFile = file('first');
  const secure = open(
    kubeconfig(`${SERVER}, tls-server-name: n.test`, `tokenFile: '${tokenFile}'`),
  );
  t.equal(await secure.ask('/', bearer), 'rejected');
  file('second', tokenFile);
  await reread(secure.clock, 60_000);
  await secure.ask('/', bearer);
  t.same(
    secure.sent.map(({ headers }) => headers['authorization']),
    ['Bearer first', 'Bearer second'],
  );
  t.has(secure.sent[0], { port: 443, serverName: 'n.test', path: '/a?b=c&timeout=30s' });
  const plain = open(kubeconfig('server: "http://hook.test"', 'token: secret'));
  await plain.ask('/', bearer);
  t.has(plain.sent[0], { port: 80, isPlain: true });
  t.equal(plain.sent[0]?.headers['authorization'], undefined);
});

t.test("a webhook's URL gives a clean path, and basic authentication", async (t) => {
  for (const scheme of ['https', 'http']) {
    const server = `server: "${scheme}://m%40e:p%3Aw@hook.test/a//b/"`;
    const { ask, sent } = open(kubeconfig(server, 'token: unused'));
    await ask('/', { authorization: 'Bearer t' });
    const headers = { host: 'hook.test', authorization: `Basic ${btoa('m@e:p:w')}` };
    t.has(sent[0], { path: '/a/b?timeout=30s', headers });
  }
});

t.test('K94 a name starts with "system:" only if the configuration wrote that', (t) => {
  const masters = 'system:masters';
  const account = 'system:serviceaccount:ci:runner';
  const byFlags = (flags: Partial<AccessOptions>) =>
    oidcIssuerOf({ ...OIDC, oidcGroupsClaim: 'groups', ...flags }, [])!;
  const byFile = (claimMappings: object) => {
    const issuer = { url: OIDC.oidcIssuerUrl, audiences: ['k'] };
    const text = `${HEAD}jwt: ${JSON.stringify([{ issuer, claimMappings }])}`;
    return parseAuthenticationConfig(text, []).issuers[0]!;
  };
  const user = (expression: string) => byFile({ username: { expression } });
  const groups = (expression: string) =>
    byFile({ username: { claim: 'sub', prefix: 'id:' }, groups: { expression } });
  const renaming = groups(`dyn(claims.groups).map(g, g == 'admins' ? '${masters}' : g)`);
  const table = groups(`dyn(claims.groups).map(g, {'admins': r"${masters}"}[?g].orValue(g))`);
  /** With the reserved name that the user gets, or none if the token is rejected. */
  const cases: readonly (readonly [JwtIssuer, JsonObject, string?])[] = [
    [byFlags({}), { groups: ['dev', masters] }],
    [byFlags({}), { groups: ['system:authenticated'] }, 'system:authenticated'],
    [byFlags({ oidcGroupsPrefix: 'sys' }), { groups: 'tem:masters' }],
    [byFlags({ oidcGroupsPrefix: 'id:' }), { groups: masters }, `id:${masters}`],
    [byFlags({ oidcGroupsPrefix: 'system:' }), { groups: 'masters' }, masters],
    [byFlags({}), { groups: ['system', 'systems:a', 'a:system:b', 'System:a'] }, 'System:a'],
    [byFlags({}), { sub: account }, `${OIDC.oidcIssuerUrl}#${account}`],
    [user(`'other:' + claims.sub`), { sub: account }, `other:${account}`],
    [
      renaming,
      { groups: [...Array.from({ length: 1_000 }, (_, i) => `g${i}`), 'admins'] },
      masters,
    ],
    [byFlags({ oidcUsernamePrefix: '-' }), { sub: 'system:apiserver' }],
    [byFlags({ oidcUsernameClaim: 'email' }), { email: 'system:serviceaccount:a:b' }],
    [byFile({ username: { claim: 'sub', prefix: '' } }), { sub: 'system:admin' }],
    [user('claims.sub.lowerAscii()'), { sub: 'SYSTEM:admin' }],
    [user(`'system:node:' + claims.sub`), {}, 'system:node:a'],
    [user(`'system:' + claims.sub.substring(7)`), { sub: 'system:b' }, 'system:b'],
    [groups('claims.groups'), { groups: [masters] }],
    [groups(`'${masters}' in claims.groups ? ['${masters}'] : []`), { groups: [masters] }, masters],
    [groups(`['é😀', '''${masters}''', "system:a"]`), {}, masters],
    [groups(`dyn(claims.groups).filter(g, g != 'system:a')`), { groups: [masters] }],
    [renaming, { groups: ['admins', 'dev'] }, masters],
    [renaming, { groups: [masters] }],
    [renaming, { groups: ['admins', 'system:nodes'] }],
    [table, { groups: ['admins'] }, masters],
    [table, { groups: [masters] }],
  ];
  for (const [i, [issuer, claims, name]] of cases.entries()) {
    const names = (): string[] => {
      const found = issuer.userOf({ sub: 'a', ...claims });
      return [found.name, ...found.groups];
    };
    if (name === undefined) t.throws(names, /may not name "system:.*a prefix/, `case ${i}`);
    else t.ok(names().includes(name), `case ${i}`);
  }
  t.end();
});
