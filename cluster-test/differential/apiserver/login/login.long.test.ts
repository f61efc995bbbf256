/**
 * Identity providers and access webhooks, against the real kube-apiserver (K94, K95). Two pairs of
 * servers get the same flags, files and tokens: `keelson up` with the `--oidc-*` flags and v1beta1
 * webhooks, and the stand-in for kube-apiserver with a configuration file and v1 webhooks.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { objectAt, textAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { get1, type Target } from '../../../../apiserver/test-support/tls-client';
import { WebhookServer } from '../../../../apiserver/test-support/webhook-server';
import { startEtcd } from '../../../launch/etcd-process';
import { prepareKubeApiserver, tokenFileText } from '../../../launch/kube-apiserver';
import { eventually, keelson, ProcessCluster } from '../../../launch/process-cluster';
import { Workspace } from '../../../launch/workspace';
import { findReference } from '../servers/reference';
import { CLIENT_ID, IdentityProvider, newKey } from './provider';
import { ALICE, tokenCases } from './tokens';

t.setTimeout(600_000);

const { command, skip } = findReference('1.34');
const ADMIN = { name: 'admin', uid: '1', groups: ['system:masters'] };
const AUTHENTICATION = '/apis/authentication.k8s.io/v1';

/** kube-apiserver, then keelson. */
type Pair = readonly [Target, Target];

interface Outcome {
  readonly code: number | undefined;
  readonly body: JsonObject;
}

async function send(target: Target, token: string, path: string, spec?: object): Promise<Outcome> {
  const { status, text } = await get1(target, {
    path,
    headers: { 'content-type': 'application/json', authorization: token && `Bearer ${token}` },
    ...(spec && { method: 'POST', body: JSON.stringify({ spec }) }),
  });
  return { code: status, body: text.startsWith('{') ? (JSON.parse(text) as JsonObject) : {} };
}

/** What `kubectl auth whoami` shows, or else the status code. */
async function whoami(target: Target, token: string): Promise<JsonObject> {
  const { code, body } = await send(target, token, `${AUTHENTICATION}/selfsubjectreviews`, {});
  return code === 201 ? objectAt(body, 'status', 'userInfo') : { code };
}

/** Asserts that both servers give the same result, and returns it. */
async function agreed<T>(
  test: Pick<typeof t, 'strictSame'>,
  [real, ours]: Pair,
  name: string,
  ask: (target: Target) => Promise<T>,
): Promise<T> {
  const expected = await ask(real);
  test.strictSame(await ask(ours), expected, `${name}: as kube-apiserver`);
  return expected;
}

function configuration(providers: readonly IdentityProvider[], prefix: string): string {
  const org = 'claims.?example__dot__com__slash__org';
  const jwt = providers.map(({ url, authority }) => ({
    issuer: {
      url,
      certificateAuthority: authority,
      audiences: [CLIENT_ID, 'second'],
      audienceMatchPolicy: 'MatchAny',
    },
    claimValidationRules: [
      { claim: 'team', requiredValue: 'a,b' },
      { expression: 'claims.?email_verified.orValue(true) == true', message: 'unverified' },
      { expression: `${org}.level.orValue(2.0) >= 2` },
    ],
    claimMappings: {
      username: { expression: `"${prefix}" + claims.email` },
      groups: { claim: 'groups', prefix: '' },
      uid: { claim: 'sub' },
      extra: [{ key: 'example.com/units', valueExpression: `${org}.units.orValue("")` }],
    },
    userValidationRules: [{ expression: '!user.uid.startsWith("system:")' }],
  }));
  const anonymous = { enabled: true, conditions: [{ path: '/livez' }] };
  const type = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'AuthenticationConfiguration' };
  return JSON.stringify({ ...type, jwt, anonymous });
}

const USER = { username: 'hooked', uid: '7', groups: ['g'], extra: { scope: ['a', 'b'] } };

/** The webhooks' status by token, and by the namespace of a request. */
const STATUSES: Readonly<Record<string, object>> = {
  good: { authenticated: true, user: USER },
  elsewhere: { authenticated: true, user: USER, audiences: ['vault'] },
  revoked: { authenticated: false, user: USER, error: 'revoked' },
  malformed: { authenticated: 'true', user: USER, allowed: 'true' },
  versioned: { authenticated: true, user: USER, allowed: true },
  allowed: { allowed: true, reason: 'on duty' },
  denied: { denied: true, reason: 'off duty' },
  contradicted: { allowed: true, denied: true },
};

async function startWebhook(): Promise<WebhookServer> {
  const webhook = await WebhookServer.start();
  webhook.handle('/review', ({ json }, response) => {
    const spec = objectAt(json, 'spec');
    const key = textAt(spec, 'token') || textAt(spec, 'resourceAttributes', 'namespace');
    if (key === 'failing') return response.writeHead(503).end();
    const apiVersion = key === 'versioned' ? 'example.com/v1' : json['apiVersion'];
    return { apiVersion, kind: json['kind'], status: STATUSES[key] ?? {} };
  });
  return webhook;
}

t.test('logins', { skip }, async (t) => {
  const workspace = new Workspace('login');
  const provider = await IdentityProvider.start();
  const late = await IdentityProvider.start();
  const webhook = await startWebhook();
  const etcd = await startEtcd('etcd');
  t.teardown(() => Promise.all([webhook.close(), etcd.close(), workspace.close()]));
  t.teardown(() => [provider, late].forEach((each) => each.close()));
  provider.publish(provider.keys[0], newKey('ec'));
  late.become('down');
  const write = (name: string, text: string): string => {
    const path = join(workspace.directory, name);
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
    return path;
  };
  const { url: server, caBundle } = webhook.clientConfig('/review/');
  const kubeconfig = JSON.stringify({
    'current-context': 'a',
    clusters: [{ name: 'a', cluster: { server, 'certificate-authority-data': caBundle } }],
    users: [{ name: 'a', user: { token: 'of-the-server' } }],
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
  });
  const hooks = ['authentication-token', 'authorization'];
  const common = hooks.map((hook) => `--${hook}-webhook-config-file=${write(hook, kubeconfig)}`);
  const oidcFlags = [
    ...common,
    `--oidc-issuer-url=${provider.url}`,
    `--oidc-client-id=${CLIENT_ID}`,
    `--oidc-ca-file=${write('ca', provider.authority)}`,
    '--oidc-required-claim=team=a,b',
    '--oidc-username-claim=email',
    '--oidc-groups-claim=groups',
    '--oidc-groups-prefix=id:',
  ];
  const fileFlags = [
    ...common,
    ...hooks.map((hook) => `--${hook}-webhook-version=v1`),
    `--authentication-config=${write('config', configuration([provider, late], 'id:'))}`,
  ];
  const launch = async (program: string, flags: readonly string[]): Promise<Target> => {
    const each = await prepareKubeApiserver([ADMIN]);
    t.teardown(() => each.workspace.close());
    const storage = [`--etcd-servers=${etcd.url}`, `--etcd-prefix=/${each.port}`];
    const audience = '--api-audiences=https://kubernetes.default.svc.cluster.local';
    const all = [...storage, audience, '--authorization-mode=Webhook', ...flags];
    await each.start(all, { command: program });
    return each;
  };
  const cluster = await ProcessCluster.start([
    '--replicas=1',
    '--authorization-mode=RBAC,Webhook',
    ...oidcFlags,
    `--token-file=${write('tokens', tokenFileText([ADMIN]))}`,
  ]);
  t.teardown(() => cluster.destroy());
  const address = cluster.upFile().processes.find(({ role }) => role === 'apiserver')?.addresses[0];
  const authority = readFileSync(join(cluster.dataDir, 'pki/api-ca.crt'), 'utf8');
  const standIns = (await keelson(['envtest', '--dir', join(workspace.directory, 'bin')])).stdout;
  const [withFlags, ...byFile] = await Promise.all([
    launch(command, oidcFlags),
    launch(command, fileFlags),
    launch(join(standIns.trim(), 'kube-apiserver'), fileFlags),
  ]);
  const byFlags: Pair = [withFlags, { port: Number(address?.split(':').at(-1)), authority }];
  const all = [...byFlags, ...byFile];
  const whoamiAll = async (token: string): Promise<unknown[]> =>
    (await Promise.all(all.map((each) => whoami(each, token)))).map(
      (user) => user['code'] ?? 'accepted',
    );
  const accepted = all.map(() => 'accepted');
  const rejected = all.map(() => 401);

  await t.test('a provider that is down at the start is used once it is up', async (t) => {
    const token = await late.sign();
    t.same(await agreed(t, byFile, 'down', (each) => whoami(each, token)), { code: 401 });
    late.become('up');
    t.has(await whoami(byFile[1], token), { uid: 'alice' });
  });

  await t.test('the same tokens give the same users', async (t) => {
    for (const [name, token, username] of await tokenCases(provider)) {
      const user = await agreed(t, byFlags, name, (each) => whoami(each, token));
      t.equal(user['username'] ?? user['code'], username ?? 401, name);
      await agreed(t, byFile, `${name}, by the file`, (each) => whoami(each, token));
    }
    const token = await provider.sign({ aud: 'second', 'example.com/org': { units: 'x' } });
    t.strictSame(await whoami(byFile[1], token), {
      username: `id:${ALICE}`,
      uid: 'alice',
      groups: ['dev', 'system:authenticated'],
      extra: { 'example.com/units': ['x'] },
    });
  });

  await t.test('only kube-apiserver lets a provider name a system user or group', async (t) => {
    const user = await provider.sign({ email: 'system:admin' });
    t.same(await whoamiAll(user), ['accepted', 401, 'accepted', 'accepted'], 'without a prefix');
    const group = await provider.sign({ groups: ['system:masters'] });
    t.same(await whoamiAll(group), ['accepted', 'accepted', 'accepted', 401], 'without a prefix');
  });

  await t.test('kubectl works with an ID token, within the roles of its groups', async (t) => {
    const kubectl = cluster.kubectl();
    const binding = ['clusterrolebinding', 'dev', '--clusterrole=view', '--group=id:dev'];
    await kubectl.ok(['create', ...binding]);
    await kubectl.ok(['config', 'set-credentials', 'b', `--token=${await provider.logIn('bob')}`]);
    await eventually('bob may read', async () => {
      return (await kubectl.run(['--user=b', 'get', 'services'])).exitCode === 0 || undefined;
    });
    const { stderr } = await kubectl.run(['--user=b', 'get', 'secrets']);
    t.match(stderr, 'User "bob@example.com" cannot list resource "secrets"');
  });

  await t.test('anonymous requests reach only the listed paths', async (t) => {
    const paths = { '/livez': 200, '/livez?verbose': 200, '/livez/ping': 401, '/version': 401 };
    for (const [path, code] of Object.entries(paths)) {
      const codeOf = async (each: Target) => (await send(each, '', path)).code;
      t.equal(await agreed(t, byFile, path, codeOf), code);
    }
  });

  await t.test('the webhooks get the same reviews, with the same effect', async (t) => {
    const reviews = (): unknown[] =>
      webhook
        .takeRequests()
        .map(({ url, headers, json }) => ({ url, json, authorization: headers.authorization }));
    const tokens = {
      good: 201,
      elsewhere: 401,
      revoked: 401,
      malformed: 401,
      versioned: 401,
      failing: 401,
      x: 401,
    };
    const places = {
      allowed: 200,
      denied: 403,
      x: 403,
      contradicted: 500,
      malformed: 500,
      versioned: 500,
      failing: 500,
    };
    const query = 'labelSelector=a%3Db,!c,d%3E1&fieldSelector=metadata.name!%3De';
    for (const pair of [byFlags, byFile]) {
      reviews();
      for (const [token, code] of Object.entries(tokens)) {
        const ask = async (each: Target) => [await whoami(each, token), reviews()] as const;
        t.equal((await agreed(t, pair, token, ask))[0]['code'] ?? 201, code);
      }
      for (const [namespace, expected] of Object.entries(places)) {
        const list = async (each: Target) => {
          const path = `/api/v1/namespaces/${namespace}/secrets?${query}`;
          const { code, body } = await send(each, 'good', path);
          return { code, message: code === 403 && body['message'], reviews: reviews() };
        };
        t.equal((await agreed(t, pair, namespace, list)).code, expected);
        if (expected !== 500) t.same((await list(pair[1])).reviews, [], 'cached');
        await agreed(t, pair, `a review of ${namespace}`, async (each) => {
          const spec = { user: 'u', resourceAttributes: { namespace, verb: 'get', resource: 'a' } };
          const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
          const status = objectAt((await send(each, ADMIN.name, path, spec)).body, 'status');
          const hasFailed = 'evaluationError' in status;
          return [hasFailed ? status['allowed'] : status, hasFailed, reviews()];
        });
      }
      for (const token of ['good', 'elsewhere', await provider.sign()]) {
        await agreed(t, pair, 'a review for another audience', async (each) => {
          const spec = { token, audiences: ['vault'] };
          const { body } = await send(each, ADMIN.name, `${AUTHENTICATION}/tokenreviews`, spec);
          const { authenticated, audiences } = objectAt(body, 'status');
          return { authenticated, audiences };
        });
      }
    }
  });

  await t.test('keys are rotated, also while the provider is slow or down', async (t) => {
    const [first] = provider.keys;
    const second = newKey();
    const third = newKey();
    provider.publish(second, first);
    t.same(await whoamiAll(await provider.logIn('bob')), accepted, 'the new key');
    t.same(await whoamiAll(await provider.sign({}, { key: first })), accepted, 'the old key');
    provider.publish(third, second);
    provider.become('down');
    t.same(await whoamiAll(await provider.sign()), rejected, 'down, and an unknown key');
    t.same(await whoamiAll(await provider.sign({}, { key: second })), accepted, 'a known key');
    provider.become('slow');
    const waiting = whoamiAll(await provider.sign());
    await eventually('all ask for keys', () => provider.waitingCount >= all.length || undefined);
    t.same(await whoamiAll(await provider.sign({}, { key: second })), accepted, 'none waits');
    provider.become('up');
    t.same(await waiting, accepted, 'slow, and a new key');
    t.same(await whoamiAll(await provider.sign({}, { key: first })), rejected, 'a withdrawn key');
  });

  await t.test('the file is reloaded', async (t) => {
    const token = await late.sign();
    // kube-apiserver looks for a provider that was down every 10 s.
    await eventually('it is used', async () => (await whoami(byFile[0], token))['uid']);
    write('config', configuration([provider], 'new:'));
    for (const each of byFile) {
      await eventually('the new prefix applies', async () => {
        return (
          (await whoami(each, await provider.sign()))['username'] === `new:${ALICE}` || undefined
        );
      });
    }
    t.same(await agreed(t, byFile, 'removed', (each) => whoami(each, token)), { code: 401 });
  });
});
