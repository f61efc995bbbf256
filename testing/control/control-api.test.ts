/** Faults and observation as a test uses them: through `startKeelson()` and real sockets. */
import { execFile } from 'node:child_process';
import { mock } from 'node:test';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { startKeelson, type ApiAccess, type Keelson } from '..';
import { CRDS, widget, widgetCrd, WIDGETS } from '../test-support';

const MAPS = '/api/v1/namespaces/default/configmaps';
const RBAC = '/apis/rbac.authorization.k8s.io/v1';
const mapA = { resource: 'configmaps', name: 'a' };

interface ConfigMap {
  data: { state: string };
}

let k: Keelson;
t.before(async () => {
  k = await startKeelson();
});
t.afterEach(() => k.reset());
t.teardown(() => k.stop());

async function send(as: ApiAccess, method: string, path: string, body?: object, headers = {}) {
  const response = await as.fetch(path, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  });
  await response.text();
  return response.status;
}

const create = (name: string, as: ApiAccess = k) => send(as, 'POST', MAPS, { metadata: { name } });

t.test('a fault fires, is counted and logged, and a reset clears both', async (t) => {
  const fault = await k.faults.add({ match: mapA, action: 'error', code: 503, times: 1 });
  t.same([await create('a'), await create('a')], [503, 201]);
  await fault.waitUntilFired();
  await t.rejects(fault.waitUntilFired(2, { timeoutMs: 1 }), /has fired 1 of 2 times/);
  await t.rejects(fault.held(), /its action is "error", not "hold"/);
  t.match(await k.requests({ verb: ['create', 'get'] }), [
    { name: 'a', status: 503, failure: 'injected', faults: [fault.id] },
    { user: 'kubernetes-admin', status: 201 },
  ]);
  await k.reset();
  t.same([await k.faults.list(), await k.requests()], [[], []]);
  await t.rejects(fault.fired(), /removed or reset/);
  const match = { name: (() => true) as never };
  await t.rejects(k.faults.add({ action: 'hold', match }), /JSON data/);
});

t.test('resets reach requests and open watches, but not the control calls', async (t) => {
  const watch = t.rejects((await k.fetch(`${MAPS}?watch=1`)).text());
  const fault = await k.faults.add({
    action: 'connection-reset',
    match: { verb: ['watch', 'create'] },
  });
  await watch;
  await t.rejects(create('a'));
  await fault.remove();
  t.equal(await fault.fired(), 2);
  t.match(await k.requests({ verb: 'create' }), [{ status: 0, reason: 'ConnectionReset' }]);
  t.same(await k.watches(), []);
  t.equal(await create('a'), 201);
});

t.test('held requests are released one by one, and by reset and stop', async (t) => {
  const fork = await k.fork();
  const hold = await fork.faults.add({ action: 'hold' });
  const first = create('a', fork);
  const held = await hold.held();
  const second = create('b', fork);
  await hold.waitUntilFired(2);
  await held.release();
  t.equal(await first, 201);
  t.match(await hold.held(), { verb: 'create', name: 'b' });
  await fork.reset();
  t.equal(await second, 503);
  t.same(await fork.requests(), []);

  const again = await fork.faults.add({ action: 'hold' });
  const third = create('c', fork);
  await again.held();
  let waiting: Promise<unknown> | undefined;
  await new Promise((isFollowing) => {
    waiting = t.rejects(fork.waitFor({ resource: 'pods' }, isFollowing), /keelson stopped/);
  });
  // Blocking in one reply of the thread lets the reply to stop() overtake the sockets.
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  await Promise.all([k.snapshot().then(block), fork.stop()]);
  await waiting;
  t.equal(await third, 503);
  await t.rejects(fork.faults.list(), /faults.list\(\) was called after stop/);
});

t.test("keelson's controllers and waitFor are exempt from faults", async (t) => {
  const fault = await k.faults.add({ action: 'error', code: 500, after: 1 });
  await k.faults.add({ action: 'watch-silence' });
  const account = k.waitFor({ resource: 'sa', namespace: 'team', name: 'default' });
  await send(k, 'POST', '/api/v1/namespaces', { metadata: { name: 'team' } });
  t.match(await account, { kind: 'ServiceAccount' });
  t.equal(await fault.fired(), 0);
});

t.test(
  'waitFor follows changes, and times out with the last state under fake timers',
  async (t) => {
    mock.timers.enable();
    t.teardown(() => mock.timers.reset());
    const soon = { timeoutMs: 5 };
    const isDone = (map: ConfigMap) => map.data.state === 'done';
    await t.rejects(k.waitFor(mapA, isDone, soon), /after 5 ms.*does not exist/s);
    const done = k.waitFor(mapA, isDone);
    await create('a');
    await t.rejects(k.waitFor(mapA, isDone, soon), /condition threw TypeError.*"name": "a"/s);
    await send(k, 'PATCH', `${MAPS}/a`, {
      metadata: { labels: { x: 'y' } },
      data: { state: 'done' },
    });
    t.same((await done).data, { state: 'done' });
    t.equal((await k.waitFor({ resource: 'cm', labelSelector: 'x=y' })).length, 1);
    await t.rejects(k.waitFor(mapA, 'deleted', soon), /to be deleted.*"state": "done"/s);
    await Promise.all([k.waitFor(mapA, 'deleted'), send(k, 'DELETE', `${MAPS}/a`)]);
    await t.rejects(k.waitFor({ resource: 'widgets' }), /unknown resource "widgets"/);
    await t.rejects(k.waitFor({ resource: 'cm', labelSelector: '=' }), /found '='|unable to parse/);
    await t.rejects(k.waitFor(mapA, isDone, { timeout: 5 } as never), /unknown option "timeout"/);
  },
);

t.test('waitFor outlasts an outage, and reports it at the timeout', async (t) => {
  const apiService = '/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com';
  const target = { resource: 'widgets', name: 'a' };
  await send(k, 'POST', CRDS, widgetCrd());
  await send(k, 'POST', WIDGETS, widget('a'));
  await send(k, 'PATCH', apiService, {
    metadata: { labels: null },
    spec: { service: { namespace: 'default', name: 'absent' } },
  });
  const found = k.waitFor(target, undefined, { timeoutMs: 20_000 });
  await t.rejects(k.waitFor(target, 'deleted', { timeoutMs: 50 }), /read failed: .*seen: none/s);
  await send(k, 'DELETE', apiService);
  t.match(await found, { kind: 'Widget' });
});

t.test('a filter that a query cannot carry is rejected', async (t) => {
  for (const filter of [() => false, 'dev', { user: [] }, { name: /a/ }, { user: k }]) {
    await t.rejects(k.requests(filter as never), TypeError);
    await t.rejects(k.watches(filter as never), TypeError);
  }
  await t.rejects(k.waitFor({ ...mapA, namespace: {} as never }, 'deleted'), /"namespace" must/);
});

t.test('an argument that would be ignored or misread is a TypeError', async (t) => {
  const fault = await k.faults.add({ match: { resource: 'pods' }, action: 'error', code: 503 });
  const cases = [
    [() => k.fetch(MAPS, 'POST' as never), /expected an object of options/],
    [() => k.fetch(MAPS, { method: 'POST', json: {} } as never), /unknown option "json"/],
    [() => k.fetch(MAPS, { method: 'POST', body: Promise.resolve({}) }), /"body" must be/],
    [() => k.requests(/pods/ as never), /expected an object of fields/],
    [() => k.findings({ acrossReset: true } as never), /unknown option "acrossReset"/],
    [() => k.minimalRoles('dev', true as never), /expected an object of options/],
    [() => k.minimalRoles(['a', 'b'] as never), /"user" must be/],
    [() => k.faults.add({ match: /pods/ as never, action: 'error', code: 503 }), /"match" must/],
    [() => k.faults.clear(...(['another'] as never as [])), /fault\.remove/],
    [() => k.faults.clear(...([fault] as never as [])), /fault\.remove/],
    [() => k.faults.add({ match: null as never, action: 'error', code: 503 }), /"match" must/],
    [() => fault.waitUntilFired('1' as never), /"times" must be/],
    [() => k.fetch(MAPS, { metod: 'DELETE' } as never), /unknown option "metod"/],
    [() => k.fetch(MAPS, { method: 'DELETE', dryRun: 'All' } as never), /option "dryRun"/],
    [() => k.fetch(`${MAPS}?limit=1`, { labelSelector: 'a' } as never), /"labelSelector"/],
    [() => k.fetch(MAPS, { query: { limit: 1 } } as never), /unknown option "query"/],
    [() => fault.waitUntilFired({ timeoutMs: 1 } as never), /"times" must be/],
    [() => fault.held({ timeoutMs: '1s' as never }), /^held: "timeoutMs" must be/],
    [() => k.fork(...([{ port: 1 }] as never as [])), /unexpected argument/],
    [() => k.ui(...([{ port: 1 }] as never as [])), /unexpected argument/],
    [() => startKeelson({ manifests: [Buffer.from('kind: Pod')] }), /"manifests" must be/],
    [() => startKeelson(Promise.resolve({}) as never), /expected an object of options/],
  ] as const;
  for (const [call, message] of cases)
    await t.rejects<unknown>(call, { name: 'TypeError', message });
  t.equal((await k.faults.list()).length, 1);
  t.equal((await k.fetch(MAPS, { body: null, signal: null })).status, 200);
});

t.test('a streaming route is not buffered for compression', { timeout: 20_000 }, async (t) => {
  const headers = { 'accept-encoding': 'gzip' };
  const response = await k.fetch('/keelson/v1/follow?resource=pods&timeoutMs=50000', { headers });
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  t.equal(new TextDecoder().decode((await reader.read()).value), '{"type":"SYNC","items":[]}\n');
  await reader.cancel();
});

t.test('the minimal roles allow a replay, and each of their verbs is needed', async (t) => {
  const scenario = async (user: ApiAccess) => [
    await send(user, 'GET', '/apis'),
    await send(user, 'GET', '/logs'),
    await send(user, 'GET', '/api/v1/pods'),
    await send(user, 'GET', '/api/v1/namespaces/default/pods'),
    await send(user, 'GET', '/api/v1/namespaces/default/status'),
    await send(user, 'GET', '/version', undefined, { 'impersonate-user': 'guest' }),
    await send(
      user,
      'PATCH',
      `${MAPS}/a?fieldManager=test`,
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } },
      { 'content-type': 'application/apply-patch+yaml' },
    ),
  ];
  const expected = await scenario(await k.addUser({ name: 'dev', groups: ['system:masters'] }));
  const objects = await k.minimalRoles('dev');
  const rules = objects.flatMap((object) => object.rules ?? []);
  t.same(rules, [
    { apiGroups: [''], resources: ['users'], resourceNames: ['guest'], verbs: ['impersonate'] },
    { apiGroups: [''], resources: ['namespaces/status'], verbs: ['get'] },
    { apiGroups: [''], resources: ['pods'], verbs: ['list'] },
    { nonResourceURLs: ['/logs'], verbs: ['get'] },
    { apiGroups: [''], resources: ['configmaps'], verbs: ['create', 'patch'] },
  ]);
  t.equal((await k.minimalRoles('dev', { clusterWide: true })).length, 2);

  await k.reset();
  await t.rejects(k.minimalRoles('dev'), /"dev" has made no requests/);
  t.same(await k.minimalRoles('dev', { acrossResets: true }), objects, 'without the log');
  const dev = await k.addUser({ name: 'dev' });
  await create('denied', dev);
  t.same(await k.minimalRoles('dev'), []);
  t.match(await k.minimalRoles('dev', { includeDenied: true }), [
    { rules: [{ verbs: ['create'] }] },
  ]);

  const replay = async () => {
    await k.reset();
    for (const object of objects) {
      const { namespace } = object.metadata;
      const scope = namespace === undefined ? RBAC : `${RBAC}/namespaces/${namespace}`;
      t.equal(await send(k, 'POST', `${scope}/${object.kind.toLowerCase()}s`, object), 201);
    }
    return scenario(dev);
  };
  t.same(await replay(), expected);
  for (const { verbs } of rules) {
    for (const [i, verb] of verbs.entries()) {
      verbs[i] = 'none';
      t.ok((await replay()).includes(403), `without ${verb}`);
      verbs[i] = verb;
    }
  }
});

t.test('keelson fault adds, lists and releases', async (t) => {
  const fault = async (line: string) => {
    const args = ['fault', ...line.split(' '), '--kubeconfig', k.kubeconfigPath];
    return (await promisify(execFile)(process.execPath, [builtPath('bin/keelson.js'), ...args]))
      .stdout;
  };
  const id = (await fault('add hold --verb create,update --resource cm --times 1')).trim();
  const response = create('a');
  await send(k, 'GET', `/keelson/v1/faults/${id}/wait`);
  t.match(await fault('list'), /hold +1 +1 +verb=create,update resource=cm +times=1/);
  t.equal(await fault(`release ${id}`), 'Released 1 request.\n');
  t.equal(await response, 201);
});

t.test('apply, get, list and delete work on any kind', async (t) => {
  const text = 'apiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n';
  const inTeam = { ...widget('b'), metadata: { name: 'b', namespace: 'team', labels: { x: 'y' } } };
  const applied = await k.apply([widget('a'), inTeam, widgetCrd(), text]);
  t.same(
    applied.map(({ kind }) => kind as string),
    ['Widget', 'Widget', 'CustomResourceDefinition', 'Namespace'],
  );
  const read = await k.get({ resource: 'widgets', name: 'a' });
  const resized = await k.apply({ ...read, spec: { size: 2 } }, { fieldManager: 'other' });
  t.match(resized, { spec: { size: 2 }, metadata: { generation: 2 } });
  await t.rejects(k.apply(widget('a', 3), { force: false }), {
    status: 409,
    message: /conflict with/,
  });
  t.match(await k.waitFor(widget('a')), resized);
  t.equal((await k.list({ resource: 'Widget' })).length, 2);
  t.match(await k.list({ resource: 'widgets', labelSelector: 'x=y' }), { length: 1, 0: inTeam });
  await k.delete(inTeam);
  await t.rejects(k.get(inTeam), { status: 404, reason: 'NotFound', message: /"b" not found/ });

  const map = await k.apply({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { generateName: 'g' },
  });
  const [listed] = await k.list({
    resource: 'cm',
    fieldSelector: 'metadata.name!=kube-root-ca.crt',
    namespace: 'default',
  });
  t.same(await k.get(listed ?? {}), map);
  const body = [{ op: 'replace', path: '/spec/size', value: 5 }];
  t.equal((await k.fetch(`${WIDGETS}/a`, { method: 'PATCH', body })).status, 200);
});

t.test('apply, get, list and delete reject with the reason', async (t) => {
  const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
  const dev = await k.addUser({ name: 'dev' });
  await t.rejects(dev.apply(map), { status: 403, message: /User "dev" cannot patch/ });
  await t.rejects(k.apply({ ...map, dta: {} }), /dta/);
  await t.rejects(k.apply({ metadata: {} }), /apiVersion is required/);
  await t.rejects(k.apply(widget('a')), /unknown resource "Widget.example.com"/);
  await t.rejects(k.apply({ ...map, apiVersion: 'v2' }), /not served in "v2", only in v1/);
  await t.rejects(k.apply('absent.yaml'), /Cannot read the manifest absent.yaml/);
  await t.rejects(k.delete(mapA), { status: 404, message: /not found/ });
  await t.rejects(k.delete({ ...map, metadata: {} }), /name is invalid/);
  await t.rejects(k.delete({ ...mapA, name: '..' }), /name is invalid/);
  await t.rejects(k.delete({ resource: 'configmaps' } as never), /"name" must be/);
  await t.rejects(k.list({ resource: 'nodes', namespace: 'a' }), /cluster-scoped/);
});
