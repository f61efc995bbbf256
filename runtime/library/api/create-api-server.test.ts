/** The main export, used as its page describes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import t from 'tap';
import { get1, type Http1Request } from '../../../apiserver/test-support/tls-client';
import { responding, webhookSpec } from '../../../apiserver/test-support/admission-webhooks';
import { WebhookServer } from '../../../apiserver/test-support/webhook-server';
import {
  allowAllAuthorizer,
  createApiServer,
  forbidden,
  NodeHttpsClient,
  openMemoryStore,
  standardPlugins,
} from '../../api-entry';
import type { AdmissionPlugin } from '../../api-entry';
import { openStore } from '../../store-entry';

const CONFIGMAPS = '/api/v1/namespaces/default/configmaps';

t.test('with only a store and a plugin, it serves the API under RBAC', async (t) => {
  const plugin: AdmissionPlugin = {
    name: 'NoTemp',
    resources: ['configmaps'],
    validate: ({ resource, name }) =>
      name === 'temp' ? Promise.reject(forbidden(resource, name, 'no')) : Promise.resolve(),
  };
  await using store = await openMemoryStore();
  await using api = createApiServer({
    kv: store.kv,
    admissionPlugins: (parts) => [...standardPlugins(parts), plugin],
    limits: { shutdownWatchSpreadMs: 0 },
  });
  await api.start();
  const { url, ca, kubeconfig } = await api.listen();
  const config = new KubeConfig();
  config.loadFromString(kubeconfig);
  const { certData = '', keyData = '' } = config.getCurrentUser()!;
  const admin = { pair: { certificate: atob(certData), key: atob(keyData) } };
  const target = { port: Number(new URL(url).port), authority: ca };
  const create = async (user: Http1Request, name: string, path = CONFIGMAPS) => {
    const body = JSON.stringify({ metadata: { name } });
    return (await get1(target, { ...user, method: 'POST', path, body })).status;
  };
  t.equal(await create(admin, 'kept'), 201);
  t.equal(await create(admin, 'temp'), 403, 'the added plugin');
  t.equal(await create(admin, 'a', CONFIGMAPS.replace('default', 'none')), 404, 'a standard one');
  t.equal(await create({}, 'anonymous'), 403, 'RBAC');
  await t.rejects(api.listen({ port: target.port }), /address already in use/);
  await t.rejects(api.listen({ port: '80' } as never), /"port" must be a port number/);
});

t.test('it calls webhooks by default, and closes only a client of its own', async (t) => {
  const webhook = await WebhookServer.start();
  t.teardown(() => webhook.close());
  const closes = t.capture(
    NodeHttpsClient.prototype,
    'close',
    Reflect.get(NodeHttpsClient.prototype, 'close'),
  );
  await using store = await openMemoryStore();
  await createApiServer({ kv: store.kv, https: new NodeHttpsClient() }).close();
  t.equal(closes().length, 0);
  await using api = createApiServer({
    kv: store.kv,
    authorizer: () => allowAllAuthorizer,
    controllers: [],
    limits: { shutdownWatchSpreadMs: 0 },
  });
  await api.start();
  const { url, ca } = await api.listen();
  const target = { port: Number(new URL(url).port), authority: ca };
  const create = (path: string, fields = {}) => {
    const body = JSON.stringify({ metadata: { name: 'a' }, ...fields });
    return get1(target, { method: 'POST', path, body });
  };
  const clientConfig = webhook.handle('/deny', responding({ allowed: false }));
  await create('/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations', {
    webhooks: [webhookSpec('a', { clientConfig })],
  });
  t.equal((await create(CONFIGMAPS)).status, 400, 'the denial');
  await api.close();
  t.equal(closes().length, 1);
});

t.test('a store client can be the store, and gets the quota exemption of a deletion', async (t) => {
  await using store = await openStore();
  const puts = t.capture(store, 'optimisticPut', store.optimisticPut.bind(store));
  await using api = createApiServer({
    kv: store,
    authorizer: () => allowAllAuthorizer,
    limits: { shutdownWatchSpreadMs: 0, requestTimeoutMs: undefined } as never,
  });
  await api.start();
  const { url, ca } = await api.listen();
  const target = { port: Number(new URL(url).port), authority: ca };
  const body = JSON.stringify({ metadata: { name: 'a', finalizers: ['example.com/keep'] } });
  t.equal((await get1(target, { method: 'POST', path: CONFIGMAPS, body })).status, 201);
  t.equal((await get1(target, { path: `${CONFIGMAPS}?limit=1` })).status, 200);
  t.equal((await get1(target, { method: 'DELETE', path: `${CONFIGMAPS}/a` })).status, 200);
  t.ok(puts.args().some(([, , , options]) => options?.quotaExemption === 'deletion'));
});

t.test('a store remembers its Kubernetes version, which moves only up', async (t) => {
  await using store = await openMemoryStore();
  const { kv } = store;
  const key = Buffer.from('/registry/kubernetes-version');
  const put = (name: string, text: string, revision = 0) =>
    kv.optimisticPut(Buffer.from(name), Buffer.from(text), revision as never);
  const start = async (kubernetesVersion?: string, keyPrefix = '/registry') => {
    const limits = { shutdownWatchSpreadMs: 0 };
    const options = { kv, limits, kubernetesVersion, keyPrefix, controllers: [], bootstrap: [] };
    await using api = createApiServer({ ...options, authorizer: () => allowAllAuthorizer });
    const running = api.run().then(() => 'ended');
    await api.start();
    t.equal(await Promise.race([running, Promise.resolve('runs')]), 'runs');
    const { url, ca } = await api.listen();
    const target = { port: Number(new URL(url).port), authority: ca };
    return (await get1(target, { path: '/version' })).text;
  };
  await Promise.all([start('1.33'), start('1.33')]);
  const revision = await kv.currentRevision();
  await t.rejects(start('1.32'), /is at Kubernetes 1.33 and cannot move down to 1.32/);
  t.equal(await kv.currentRevision(), revision, 'nothing was changed');
  t.match(await start(), '"v1.33.0+keelson"', 'without a choice, the store decides');
  t.match(await start(undefined, '/new'), '"v1.38.0+keelson"');
  await start('1.36');
  await t.rejects(start('1.35'), /is at Kubernetes 1.36/);
  const lockedLater = { kv, featureGates: { WatchList: false }, controllers: [], bootstrap: [] };
  await using gated = createApiServer(lockedLater);
  await t.resolves(gated.start(), 'the gates need only suit the version of the store');
  await gated.close();
  await start('latest');
  await t.rejects(start('1.36'), /is at Kubernetes 1.38 and cannot move down/);
  await put(String(key), '1.99', (await kv.get(key)).keyValue!.modRevision);
  await t.rejects(start(), /at Kubernetes "1.99".* Upgrade keelson/);

  // The older server is refused if it comes second, and stays below the record otherwise.
  await Promise.allSettled([start('1.36', '/both'), start('1.33', '/both')]);
  await t.rejects(start('1.33', '/both'), /is at Kubernetes 1.36/, 'two that start at once');

  await put('/old/namespaces/kube-system', '{"metadata":{"name":"kube-system"}}');
  await t.rejects(
    start('1.35', '/old'),
    /is at Kubernetes 1.36/,
    'data of a release without the key',
  );
  await put('/old/ranges/servicenodeports', 'bitmap');
  await t.resolves(start('1.35', '/old'), 'data of kube-apiserver');
});

t.test('a wrong option is a TypeError that names it', async (t) => {
  await using store = await openMemoryStore();
  for (const [extra, message] of [
    [{ kv: undefined }, /"kv" must be a store/],
    [{ kv: store }, /"kv" must be a store/],
    [{ anonymousAuth: false }, /unknown option "anonymousAuth"/],
    [{ allowAnonymous: 'false' }, /"allowAnonymous" must be true or false/],
    [{ authenticators: [] }, /"authenticators" must be a function/],
    [{ controllers: ['*'] }, /"controllers" must be an array of/],
    [{ limits: { requestTimeoutMs: '5s' } }, /limits: "requestTimeoutMs" must be a number/],
    [{ authoriser: () => undefined }, /unknown option "authoriser"/],
    [{ control: { faults: 'no' } }, /control: "faults" must be/],
    [{ undecodable: true }, /"undecodable" must be 'reject' or 'report' or 'allow'/],
  ] as const) {
    const options = { kv: store.kv, ...extra };
    t.throws(() => createApiServer(options as never), { name: 'TypeError', message });
  }
});

t.test("OpenAPI is served with a caller's own reader of dist/api", async (t) => {
  await using store = await openMemoryStore();
  await using api = createApiServer({
    kv: store.kv,
    readApiFile: (name) => readFileSync(join(__dirname, '../../../api', name), 'utf8'),
    authorizer: () => allowAllAuthorizer,
    controllers: [],
    bootstrap: [],
    limits: { shutdownWatchSpreadMs: 0 },
  });
  await api.start();
  const { url, ca } = await api.listen();
  const target = { port: Number(new URL(url).port), authority: ca };
  for (const path of ['/openapi/v2', '/openapi/v3/api/v1']) {
    t.equal((await get1(target, { path })).status, 200, path);
  }
});
