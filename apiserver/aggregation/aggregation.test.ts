/** One API server without controllers, and one backend on loopback. The tests run in order. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import t from 'tap';
import { createAuthority, issueCertificate, RealClock } from '../../base/node';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { aggregatedContentType } from '../http';
import { objectsAt, textAt } from '../machinery/fields';
import type { JsonObject } from '../machinery/object';
import { startTestApi, type TestApi } from '../test-support/test-api';
import { confinedHttpsClient, WebhookServer } from '../test-support/webhook-server';

const API_SERVICES = '/apis/apiregistration.k8s.io/v1/apiservices';
const API_SERVICE = `${API_SERVICES}/v1.birds.io`;
const SERVICES = '/api/v1/namespaces/default/services';
const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const ROOT = '/apis/birds.io/v1';
const OWLS = `${ROOT}/owls`;
const RESOURCES = {
  resources: [
    { name: 'owls/status', kind: 'Owl', verbs: ['get'] },
    { name: 'owls', singularName: 'owl', kind: 'Owl', verbs: ['list', 7], shortNames: 'invalid' },
  ],
};

const causes: unknown[] = [];
const logger: Logger = {
  ...nullLogger,
  with: () => logger,
  warn: (_, fields) => void causes.push(fields?.['cause']),
};

let api: TestApi;
let backend: WebhookServer;

t.before(async () => {
  const validity = { validDays: 1, nowMs: new RealClock().wallMs() };
  const ca = await createAuthority({ commonName: 'ca', ...validity });
  const names = { commonName: 'proxy', organizations: [], dnsNames: [], ipAddresses: [] };
  const client = await issueCertificate(ca, { ...names, usages: ['client'], ...validity });
  backend = await WebhookServer.start({
    dnsNames: ['birds.default.svc'],
    clientCa: ca.certificate,
  });
  backend.handle(ROOT, () => RESOURCES);
  backend.handle('/openapi/v3', () => ({ paths: { 'apis/birds.io/v1': {}, 'apis/apps/v1': {} } }));
  t.teardown(() => backend.close());
  api = await startTestApi(t, {
    logger,
    https: confinedHttpsClient(),
    limits: { readRequestsInFlightMax: 1, shutdownWatchSpreadMs: 0 },
    authorizer: () => ({
      authorize: ({ user }) => Promise.resolve({ isAllowed: user.name !== 'eve', reason: '' }),
    }),
    frontProxy: {
      clientCertificate: () => Promise.resolve(client),
      requestHeader: {
        clientCa: ca.certificate,
        allowedNames: ['proxy'],
        usernameHeaders: ['X-Name', 'X-Remote-User'],
        uidHeaders: [],
        groupHeaders: ['X-Remote-Group'],
        extraHeaderPrefixes: ['X-More-'],
      },
    },
  });
});

/** Waits until the Available condition has this reason, and returns its message. */
async function reason(expected: string) {
  const watch = await api.watch(`${API_SERVICES}?watch&fieldSelector=metadata.name=v1.birds.io`);
  for (;;) {
    const [condition] = objectsAt((await watch.next()).object.status as JsonObject, 'conditions');
    if (condition?.['reason'] !== expected) continue;
    await watch.close();
    return textAt(condition, 'message');
  }
}

async function discovered() {
  const { text } = await api.get('/apis', { accept: aggregatedContentType('v2') });
  const groups = objectsAt(JSON.parse(text) as JsonObject, 'items');
  return groups.find((each) => textAt(each, 'metadata', 'name') === 'birds.io')?.['versions'];
}

/** Resolves with the backend's response to the next request for `path`, still unwritten. */
function nextRequest(path: string) {
  return new Promise<ServerResponse>((resolve) => backend.handle(path, (_, out) => resolve(out)));
}

t.test('the Available condition follows the Service, its endpoints and TLS', async (t) => {
  const { port, caBundle } = backend;
  const service = { namespace: 'default', name: 'birds', port };
  const metadata = { name: 'birds', labels: { 'kubernetes.io/service-name': 'birds' } };
  await api.post(API_SERVICES, {
    metadata: { name: 'v1.birds.io' },
    spec: {
      group: 'birds.io',
      version: 'v1',
      groupPriorityMinimum: 17_900,
      versionPriority: 1,
      service,
    },
  });
  t.match(await reason('ServiceNotFound'), /is not present .*--service-address default\/birds=/);
  t.has(await api.get(OWLS), { status: 503, text: 'service unavailable\n' });
  t.match(causes.join(), /APIService v1.birds.io is unavailable: .*is not present/);
  await api.post(SERVICES, { metadata, spec: { ports: [{ port: 1 }] } });
  await reason('ServicePortError');
  await api.patch(`${SERVICES}/birds`, 'merge', { spec: { ports: [{ port }] } });
  await reason('EndpointsNotFound');
  await api.post(SLICES, { metadata, addressType: 'IPv4', endpoints: [] });
  await reason('MissingEndpoints');
  const spec = { type: 'ExternalName', externalName: '127.0.0.1' };
  await api.patch(`${SERVICES}/birds`, 'merge', { spec });
  t.match(await reason('FailedDiscoveryCheck'), /certificate signed by unknown authority/);
  await api.patch(API_SERVICE, 'merge', { spec: { caBundle } });
  t.equal(await reason('Passed'), 'all checks passed');
});

t.test('discovery and OpenAPI include the backend, without its malformed fields', async (t) => {
  const responseKind = { group: '', version: '', kind: 'Owl' };
  const subresources = [{ subresource: 'status', responseKind, verbs: ['get'] }];
  const owls = { resource: 'owls', singularResource: 'owl', scope: 'Cluster', verbs: ['list'] };
  t.strictSame(await discovered(), [
    { version: 'v1', freshness: 'Current', resources: [{ ...owls, responseKind, subresources }] },
  ]);
  const groups = [{ name: 'apiregistration.k8s.io' }, { name: 'birds.io' }, { name: 'apps' }];
  t.has((await api.get('/apis')).json, { groups });
  t.has((await api.get('/apis/birds.io')).json, { preferredVersion: { version: 'v1' } });
  t.same((await api.get(ROOT)).json, RESOURCES);
  const url = `/openapi/v3${ROOT}`;
  backend.handle(url, () => ({ openapi: '3.0.0' }));
  t.match((await api.get('/openapi/v3')).json.paths, {
    'apis/birds.io/v1': { serverRelativeURL: url },
    'apis/apps/v1': { serverRelativeURL: /hash=/ },
  });
  t.same((await api.get(url)).json, { openapi: '3.0.0' });
  const published = '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication';
  t.has((await api.get(published)).json.data, { 'requestheader-allowed-names': '["proxy"]' });
});

t.test('the backend gets the authenticated identity, and none from the client', async (t) => {
  backend.handle(OWLS, (_, out) => out.writeHead(201, { warning: '299 - "old"' }).end('created'));
  backend.takeRequests();
  const claims = [
    'x-remote-user',
    'x-remote-group',
    'x-remote-uid',
    'x-remote-extra-a',
    'x_remote_user',
    'x-name',
    'x-more-a',
    'authorization',
    'sec-websocket-protocol',
  ];
  const headers = {
    ...Object.fromEntries(claims.map((name) => [name, 'forged'])),
    connection: 'x-remote-user',
    'impersonate-user': 'bob',
    'impersonate-extra-a%2fb': 'c',
  };
  const response = await api.call('POST', `${OWLS}?b=1&a=2`, { headers, body: 'owl' });
  t.has(response, { status: 201, text: 'created', headers: { warning: ['299 - "old"'] } });
  const [received] = backend.takeRequests();
  t.has(received, { url: `${OWLS}?a=2&b=1`, text: 'owl', clientSubject: 'CN=proxy' });
  t.has(received?.headers, {
    'x-remote-user': 'bob',
    'x-remote-group': 'system:authenticated',
    'x-remote-extra-a%2fb': 'c',
  });
  t.notMatch(JSON.stringify(received?.headers), /forged|impersonate/);
  t.equal((await api.get(OWLS, { 'x-user': 'eve' })).status, 403);
  for (const path of [
    `${OWLS}/../hawks`,
    `${OWLS}/%2E%2e`,
    `${OWLS}/a%2Fstatus`,
    `${ROOT}%2fowls`,
    `${OWLS}/proxy//status`,
  ]) {
    t.equal((await api.get(path)).status, 400, path);
  }
  t.same(backend.takeRequests(), []);
});

t.test('a name that the backend would trim does not reach it', async (t) => {
  await api.get(OWLS, { 'x-user': 'bob, system:masters,admins\t,on call' });
  t.equal((await api.get(OWLS, { 'x-user': ' admin' })).status, 400);
  t.same(
    backend
      .takeRequests()
      .flatMap(({ url, headers }) => (url === OWLS ? headers['x-remote-group'] : [])),
    ['on call, system:authenticated'],
  );
});

t.test('watches and logs stream past the request timeout until the client leaves', async (t) => {
  for (const [path, query] of [
    [OWLS, 'watch'],
    [`${OWLS}/a/log`, 'follow'],
  ] as const) {
    const arrived = nextRequest(path);
    const sent = api.send('GET', `${path}?${query}`, { headers: { 'accept-encoding': 'gzip' } });
    const out = await arrived;
    out.flushHeaders();
    const chunks = ((await sent).body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
    if (query === 'watch') api.clock.advance(61_000);
    out.write('event');
    t.equal(String((await chunks.next()).value), 'event');
    await Promise.all([once(out, 'close'), chunks.return?.()]);
  }
});

t.test('a redirect, a reset and a truncated body are errors', async (t) => {
  backend.handle(OWLS, (_, out) => out.writeHead(302, { location: '/' }).end());
  t.match(await api.get(OWLS), { status: 502, text: /attempted to redirect/ });
  backend.handle(OWLS, (_, out) => out.destroy());
  t.match(await api.get(OWLS), { status: 503, text: /^error trying to reach service: / });
  backend.handle(OWLS, (_, out) => out.write('{', () => out.destroy()));
  await t.rejects(api.get(OWLS), /EOF/);
});

t.test('a backend that hangs delays neither discovery, readiness nor other requests', async (t) => {
  const arrived = nextRequest(OWLS);
  const hanging = api.get(`${OWLS}?timeout=1s`);
  const closed = once(await arrived, 'close');
  const probed = nextRequest(ROOT);
  await api.patch(API_SERVICE, 'merge', { spec: { versionPriority: 2 } });
  await probed;
  api.clock.advance(100);
  for (const path of ['/apis', '/openapi/v3', '/readyz', SERVICES]) {
    t.equal((await api.get(path)).status, 200, path);
  }
  api.clock.advance(5_000);
  t.equal((await hanging).status, 504);
  await closed;
  t.match(await reason('FailedDiscoveryCheck'), /context deadline exceeded/);
  t.same(await discovered(), [{ version: 'v1', freshness: 'Stale' }]);

  const versions = [{ version: 'v1', resources: [{ resource: 'hawks' }] }];
  const items = [{ metadata: { name: 'birds.io' }, versions }];
  backend.handle('/apis', () => ({ kind: 'APIGroupDiscoveryList', items }));
  backend.handle(ROOT, () => RESOURCES);
  api.clock.advance(100);
  await reason('Passed');
  t.has(await discovered(), versions, 'it recovers, and its aggregated discovery is preferred');
});

t.test('an APIService that becomes local is no longer proxied', async (t) => {
  await api.patch(API_SERVICE, 'merge', { spec: { service: null, caBundle: null } });
  await reason('Local');
  t.equal(await discovered(), undefined);
  t.equal((await api.get(OWLS)).status, 404);
});
