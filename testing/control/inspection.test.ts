/** History, the page's routes and its server, through `startKeelson()` and real sockets. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import t from 'tap';
import { startKeelson, type ApiAccess, type Change, type Keelson, type ObjectHistory } from '..';
import { builtPath } from '../../base/node/package-info';
import { startUiServer } from '../../ui/server/ui-server';
import { CONFIG_MAPS, CRDS, NAMESPACES, send, widget, widgetCrd, WIDGETS } from '../test-support';
import { pageClient, type PageClient } from './test-support';

const SECRETS = `${NAMESPACES}/default/secrets`;

let k: Keelson;
let page: PageClient;
t.before(async () => {
  k = await startKeelson({ manifests: [widgetCrd()] });
  page = pageClient(await k.ui());
});
t.afterEach(() => k.reset());
t.teardown(() => k.stop());

const create = (name: string, metadata = {}, path = CONFIG_MAPS) =>
  send(k, 'POST', `${path}?fieldManager=creator`, { metadata: { name, ...metadata } });

async function patch(path: string, manager: string, body: object | string) {
  const headers = { 'content-type': 'application/merge-patch+json' };
  const url = `${path}?fieldManager=${manager}`;
  const response = await k.fetch(url, { method: 'PATCH', headers, body });
  if (!response.ok) throw new Error(await response.text());
}

function cli(...args: string[]) {
  const all = [builtPath('bin/keelson.ts'), ...args, '--kubeconfig', k.kubeconfigPath];
  return spawnSync(process.execPath, all, { encoding: 'utf8' });
}

const names = (items: readonly object[]) => items.map((each) => (each as Change).name);

t.test(
  'history names the user who scaled or deleted an object, and finds it by name',
  async (t) => {
    const ann = await k.addUser({ name: 'ann', groups: ['system:masters'] });
    const template = {
      metadata: { labels: { a: 'b' } },
      spec: { containers: [{ name: 'c', image: 'i' }] },
    };
    const web = await k.apply({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'blog', finalizers: ['example.com/keep'] },
      spec: { selector: { matchLabels: { a: 'b' } }, template },
    });
    await create('blog-settings');
    const path = '/apis/apps/v1/namespaces/default/deployments/blog';
    const startMs = Date.now();
    await send(ann, 'PATCH', `${path}/scale`, { spec: { replicas: 3 } });
    await ann.delete(web);
    await patch(path, 'op', { metadata: { finalizers: null } });
    const { items } = await k.history({ resource: 'deploy', name: 'blog' });
    t.match(items.slice(1), [
      { author: { user: 'ann', verb: 'patch', subresource: 'scale' }, terminating: undefined },
      { author: { user: 'ann', verb: 'delete' }, terminating: true },
      { author: { user: 'kubernetes-admin', verb: 'patch' }, type: 'DELETED' },
    ]);
    t.ok(items.slice(1).every(({ timeMs = 0 }) => timeMs >= startMs - 50));
    t.match((await page.get('tree', { search: 'BLOG' })).objects, {
      total: 2,
      items: [
        { name: 'blog', count: 0 },
        { name: 'blog-settings', count: 1 },
      ],
    });
    t.match(
      cli('history', 'blog').stdout,
      /marked for deletion by keelson-testing \(delete\) as ann at 2/,
    );
    t.match(
      cli('history', 'blog-').stderr,
      /No object is named.*\n {2}configmaps\/blog-settings -n default/,
    );
  },
);

t.test('history has every revision and its writer, across deletion and compaction', async (t) => {
  const target = { resource: 'cm', name: 'story' };
  const path = `${CONFIG_MAPS}/story`;
  await create('story', { labels: { app: 'web' } });
  await create('story-2');
  await patch(path, 'ann', { data: { a: '1' } });
  await patch(path, 'bob', { data: { b: '1' } });
  await patch(path, 'ann', { data: { a: '2' } });
  await patch(path, 'eve', { data: { b: null } });
  await send(k, 'DELETE', path);
  t.equal((await k.history(target)).items.at(-1)?.type, 'DELETED');
  await create('story', { labels: { app: 'web' } });
  const { items, compactRevision } = await k.history(target);
  t.equal(
    items.map(({ type, manager }) => `${type} ${manager?.name ?? '?'}`).join(', '),
    'ADDED creator, MODIFIED ann, MODIFIED bob, MODIFIED ann, MODIFIED ?, DELETED ?, ADDED creator',
  );
  t.match(items[3]?.diff, '\n-  a: "1"\n+  a: "2"\n');
  t.equal(compactRevision, 0);

  const revisions = items.map(({ revision }) => revision);
  const paged = [];
  for (let before: number | undefined = 1e9; before !== undefined;) {
    const history: ObjectHistory = await page.get('history', { ...target, limit: 1, before });
    paged.unshift(history.items[0]?.revision);
    before = history.next;
  }
  t.same(paged, revisions);
  const span = { ...target, from: revisions[1]!, to: revisions[4]! };
  t.match(await page.get('compare', span), {
    previous: { data: { a: '1' } },
    object: { data: { a: '2' } },
  });

  await patch(path, 'ann', { data: { a: '3' } });
  const cut = Number((await create('later')).metadata.resourceVersion);
  await k.faults.add({ action: 'compact' });
  await send(k, 'DELETE', path);
  const rest = await k.history(target);
  t.match(rest, { compactRevision: cut, items: [{ type: 'BASELINE' }, { type: 'DELETED' }] });
  await t.rejects(page.get('compare', span), /^410/);
  t.match(await page.get('compare', { ...target, from: cut - 1, to: cut + 1 }), {
    previous: { data: { a: '3' } },
  });
});

t.test('custom resources need neither their conversion webhook nor their CRD', async (t) => {
  await send(k, 'POST', WIDGETS, widget('w'));
  await patch(`${WIDGETS}/w`, 'big', '{"spec":{"size":9007199254740993}}');
  const [v1] = widgetCrd().spec.versions;
  const service = { namespace: 'default', name: 'absent' };
  const webhook = { conversionReviewVersions: ['v1'], clientConfig: { service } };
  const versions = [
    { ...v1, storage: false },
    { ...v1, name: 'v2' },
  ];
  const spec = { versions, conversion: { strategy: 'Webhook', webhook } };
  await patch(`${CRDS}/widgets.example.com`, 'test', { spec });
  await t.rejects(send(k, 'GET', `${WIDGETS.replace('v1', 'v2')}/w`), /conversion webhook/);
  t.match(cli('history', 'Widget', 'w', '-o', 'json').stdout, '"size": 9007199254740993');
  t.match(await page.get('object', { resource: 'widgets', name: 'w' }), {
    key: '/registry/example.com/widgets/default/w',
    object: { apiVersion: 'example.com/v1' },
  });
  const crd = { resource: 'crd', name: 'widgets.example.com' };
  t.match((await page.get('object', crd)).blockers, [{ objects: [{ name: 'w' }] }]);
  await k.reset();
  await send(k, 'POST', WIDGETS, widget('w'));
  await send(k, 'DELETE', `${CRDS}/${crd.name}`);
  await k.waitFor(crd, 'deleted');
  const { lines } = await page.firstBatch({ namespace: 'default', recent: 1 });
  t.match(lines, [{ type: 'DELETED', kind: 'Widget', name: 'w' }]);
  for (const object of ['widgets.example.com/w', 'widget/w', 'w']) {
    t.match(cli('history', object).stdout, /revision \d+: deleted/, object);
  }
  await k.faults.add({ action: 'compact' });
  t.match(cli('history', 'widget/w').stderr, 'unknown resource', 'until the next compaction');
});

t.test('no route shows the value of a Secret until asked', async (t) => {
  const secret = (password: string) => {
    const stringData = { password, user: 'hunter-user' };
    const annotations = {
      'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ stringData }),
      note: `it is ${password}`,
      first: 'it was hunter-1',
      team: 'blue',
    };
    return { metadata: { name: 's', annotations }, stringData };
  };
  const from = Number(
    (await send(k, 'POST', SECRETS, secret('hunter-1'))).metadata.resourceVersion,
  );
  await send(k, 'PUT', `${SECRETS}/s`, secret('hunter-2'));
  const target = { resource: 'Secret', name: 's' };
  const leak = new RegExp(`hunter|${btoa('hunter')}`);
  for (const [route, query] of [
    ['history', { ...target, diff: true }],
    ['object', target],
    ['compare', { ...target, from, to: from + 1 }],
  ] as const) {
    t.notMatch(JSON.stringify(await page.get(route, query)), leak, route);
    t.match(JSON.stringify(await page.get(route, { ...query, reveal: true })), leak, route);
  }
  const { lines } = await page.firstBatch({ resource: 'secrets' });
  t.notMatch(JSON.stringify(lines), leak);
  t.match(lines[1], { masked: true, object: { metadata: { annotations: { team: '***' } } } });
  t.match(
    (await k.history(target)).items[1]?.diff,
    '-  password: "*** (before)"\n+  password: "*** (after)"\n   user: "***"',
  );
});

t.test('the stream starts with recent changes, filters, goes live and resumes', async (t) => {
  const labels = { app: 'web' };
  const query = { resource: 'cm', namespace: 'default', labelSelector: 'app=web' };
  for (const name of ['a', 'b', 'c']) await create(name, { labels });
  await create('unlabelled');
  await create('secret', { labels }, SECRETS);
  await create('elsewhere', { labels }, `${NAMESPACES}/kube-system/configmaps`);
  const stream = page.batches({ ...query, recent: 2 });
  const first = (await stream.next()).value!;
  t.same(names(first.lines), ['b', 'c']);
  await patch(`${CONFIG_MAPS}/a`, 'ann', { metadata: { labels: { app: 'db' } } });
  t.match((await stream.next()).value?.lines, [
    { manager: { name: 'ann' }, previous: { metadata: { labels } }, timeMs: Number },
  ]);
  await stream.return();
  await patch(`${CONFIG_MAPS}/b`, 'ann', { data: { big: 'x'.repeat(300_000) } });
  const resumed = await page.firstBatch({ ...query, after: first.revision });
  t.same(names(resumed.lines), ['a', 'b']);
  t.match(resumed.lines[1], { problem: 'too large' });
  t.same(names((await page.firstBatch({ exclude: 'cm', recent: 1 })).lines), ['secret']);
  await k.faults.add({ action: 'compact' });
  for (const after of [first.revision, 1e9]) {
    t.same((await page.firstBatch({ after })).lines, [{ type: 'SKIPPED', reason: 'expired' }]);
  }
});

t.test('a reader that is too far behind learns how many changes it lost', async (t) => {
  const { revision: after } = await page.firstBatch({ recent: 0 });
  const data = { text: 'x'.repeat(200_000) };
  for (let i = 0; i < 25; i++) {
    await send(k, 'POST', CONFIG_MAPS, { metadata: { name: `m${i}` }, data });
  }
  const [gap, ...changes] = (await page.firstBatch({ resource: 'cm', after })).lines;
  t.same(gap, { type: 'SKIPPED', reason: 'overflow', count: 5 });
  t.same([changes.length, names(changes)[0]], [20, 'm5']);
});

t.test('the tree sums counts and sizes, and pages in key order', async (t) => {
  let bytes = 0;
  for (const namespace of ['a', 'a-b']) {
    await create(namespace, {}, NAMESPACES);
    for (const name of ['x', 'y']) {
      bytes += JSON.stringify(await create(name, {}, `${NAMESPACES}/${namespace}/secrets`)).length;
    }
  }
  const root = await page.get('tree', { search: 'Secret' });
  t.match(root.items, [{ type: 'resource', key: '/registry/secrets', count: 4, bytes }]);
  const first = await page.get('tree', { resource: 'secrets', limit: 1 });
  t.match(first, { count: 4, bytes, items: [{ namespace: 'a-b', count: 2 }] });
  const second = await page.get('tree', { resource: 'secrets', limit: 1, after: first.next! });
  t.same([second.items[0]?.key, second.next], ['/registry/secrets/a', undefined]);
  t.same(names((await page.get('tree', { resource: 'secrets', namespace: 'a' })).items), [
    'x',
    'y',
  ]);
  t.same(names((await page.get('tree', { resource: 'ns', search: 'a-' })).items), ['a-b']);
  const around = (name: string, more = {}) =>
    page.get('tree', { resource: 'secrets', limit: 1, around: name, ...more });
  t.has(await around('a-b'), { items: [{ namespace: 'a-b' }], neighbours: { next: 'a' } });
  t.has(await around('a'), { items: [{ namespace: 'a' }], neighbours: { previous: 'a-b' } });
  for (const [name, shown] of Object.entries({ w: 'x', x: 'x', xx: 'y', y: 'y', z: 'y' })) {
    t.same(names((await around(name, { namespace: 'a' })).items), [shown], name);
  }
  t.match((await around('secrets', { resource: '' })).items, [{ resource: 'secrets' }]);
});

t.test('an object names its owners and what blocks its deletion', async (t) => {
  const { uid } = (await create('parent')).metadata;
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'parent', uid };
  const ownerReferences = [{ ...owner, controller: true, blockOwnerDeletion: true }];
  await create('child', { ownerReferences, finalizers: ['example.com/hold'] }, SECRETS);
  await create('mention', { annotations: { uid } });
  await send(k, 'DELETE', `${CONFIG_MAPS}/parent`, { propagationPolicy: 'Foreground' });
  t.match(await page.get('object', { resource: 'cm', name: 'parent' }), {
    deletionTimestamp: String,
    dependentCount: 1,
    blockers: [{ message: 'foregroundDeletion' }, { objects: [{ kind: 'Secret', name: 'child' }] }],
  });
  t.match(await page.get('object', { resource: 'secrets', name: 'child' }), {
    owners: [{ resource: 'configmaps', name: 'parent', controller: true, state: 'terminating' }],
    blockers: [{ type: 'finalizer', message: 'example.com/hold was set by creator' }],
  });
  const { blockers } = await page.get('object', { resource: 'ns', name: 'default' });
  t.match(JSON.stringify(blockers), /finalizer kubernetes.*Its secrets \(1\)/);
  const url = '/api/v1/namespaces/stuck';
  await send(k, 'POST', '/api/v1/namespaces', { metadata: { name: 'stuck' } });
  await k.waitFor({ resource: 'sa', namespace: 'stuck', name: 'default' }, () => true);
  await send(k, 'POST', `${url}/pods`, {
    metadata: { name: 'p', finalizers: ['example.com/hold'] },
    spec: { containers: [{ name: 'c', image: 'i' }] },
  });
  await send(k, 'DELETE', url);
  const stuck = await page.get('object', { resource: 'ns', name: 'stuck' });
  t.same(
    stuck.blockers.filter(({ type }) => type === 'content').map(({ message }) => message),
    ['Its pods (1) must be deleted first.'],
  );
});

t.test('a watch that is held back has a lag', async (t) => {
  const { resourceVersion = '' } = (await create('first')).metadata;
  const watch = await k.fetch(`${CONFIG_MAPS}?watch=1&resourceVersion=${resourceVersion}`);
  await create('unrelated', {}, SECRETS);
  t.match(await k.watches(), [{ lagRevisions: 0 }]);
  await k.faults.add({ action: 'watch-silence' });
  for (const name of ['a', 'b', 'c']) await create(name);
  t.match((await page.get('watches')).items, [{ caughtUp: false, lagRevisions: 3 }]);
  await watch.body?.cancel();
});

t.test('bad input gets a Status that names the problem', async (t) => {
  const map = { resource: 'cm', name: 'absent' };
  for (const [route, query, error] of [
    ['history', { resource: 'cm' }, /^400.*name.*requires a value/],
    ['history', { ...map, resource: 'tokenreviews' }, /^400.*not stored/],
    ['history', { ...map, name: 'a/b' }, /^400.*must not contain/],
    ['compare', { ...map, from: 1e9, to: 1 }, /^400.*from must be from 1 to/],
    ['compare', { ...map, from: 1.8e15, to: 1 }, /^400.*from must be from 1 to/],
    ['compare', { ...map, from: 1e16, to: 1 }, /^400.*must be a non-negative integer/],
    ['object', map, /^404/],
    ['tree', { limit: 0 }, /^400.*from 1 to 1000/],
    ['changes', { labelSelector: 'a in' }, /^400/],
    ['changes', { reveal: true }, /^400.*unknown option/],
    ['cluster', { server: 'other' }, /^400.*Unknown API server/],
  ] as const) {
    await t.rejects(page.open(route, query), error);
  }
  t.same((await k.history(map)).items, []);
  await t.rejects(k.history('cm/a' as never), /expected \{ resource/);
});

t.test('the commands print control characters as text', async (t) => {
  const hostile = '\u001b[2J\u009b\u202e';
  await create('noisy', { annotations: { note: hostile } });
  await k.faults.add({ action: 'compact' });
  await k.faults.add({ action: 'error', code: 500, match: { user: hostile } });
  const history = cli('history', 'cm/noisy').stdout;
  t.match(history, /^--- history up to revision \d+ was compacted ---\n\n.*created by creator/);
  const missing = cli('history', `cm/${hostile}`);
  t.match(missing, { status: 1, stderr: 'No history' });
  for (const text of [history, missing.stderr, cli('fault', 'list').stdout]) {
    t.match(text, '\\u202e');
    t.notMatch(text, /[^\n -~]/);
  }
});

t.test('the page server checks token, host, origin, method and route', async (t) => {
  const { origin, headers } = page;
  const cases: [number, RequestOptions][] = [
    [200, { headers: { ...headers, origin } }],
    [200, { headers: { ...headers, host: 'localhost:8080' } }],
    [200, { headers: { ...headers, cookie: `other-program=${'a'.repeat(60_000)}` } }],
    [401, { headers: {} }],
    [401, { headers: { authorization: `${headers.authorization}0` } }],
    [403, { headers: { ...headers, host: 'localhost.example' } }],
    [403, { headers: { ...headers, origin: 'http://127.0.0.1:1' } }],
    [405, { method: 'POST' }],
    [404, { path: '/keelson/v1/follow?resource=secrets' }],
    [404, { path: '/keelson/v1/tree/../follow?resource=secrets' }],
    [404, { path: '/api/v1/secrets' }],
    [404, { path: '/../package.json' }],
  ];
  for (const [status, options] of cases) {
    const sent = request(`${origin}/keelson/v1/cluster`, { headers, ...options }).end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    t.equal(response.resume().statusCode, status, JSON.stringify(options));
    t.match(response.headers, {
      'content-security-policy': "default-src 'none'",
      'referrer-policy': 'no-referrer',
      'set-cookie': undefined,
    });
  }
});

t.test('the page is served while the test is blocked', (t) => {
  const options = JSON.stringify({ headers: page.headers });
  const script = `http.get('${page.origin}/keelson/v1/cluster', ${options}, (response) =>
    response.pipe(process.stdout))`;
  const { stdout } = spawnSync(process.execPath, ['-e', script], { timeout: 20_000 });
  t.match(String(stdout), '"storage":"memory"');
  t.end();
});

t.test('the page server follows a restarted API server, with the permissions it has', async (t) => {
  const other = await k.fork();
  const own = pageClient(await other.ui());
  let shared: ApiAccess = other;
  const rejected: string[] = [];
  const onInvalidToken = (address: string): void => void rejected.push(address);
  const server = await startUiServer({ api: () => ({ shared }), onInvalidToken });
  t.teardown(() => server.close());
  await t.rejects(pageClient(`${server.link}0`).get('tree'), /^401/);
  t.match(rejected, [/^127\.0\.0\.1:\d+$/]);
  const client = pageClient(server.link);
  const endings = [];
  for (const each of [client, own]) endings.push((await each.open('changes')).text().catch(String));
  await other.stop();
  await Promise.all(endings);
  await t.rejects(other.ui(), /after stop/);
  shared = await k.addUser({ name: 'guest' });
  await t.rejects(client.get('tree'), /^502/);
  await t.rejects(client.get('tree'), /^403.*guest/);
});
