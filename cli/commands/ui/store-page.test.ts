/** The store's views in Chromium, through `keelson ui`, on each kind of store. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { planCluster, startFromFlags } from '../etcd/test-support/members';
import { CA, OpenSslPki } from '../etcd/test-support/openssl-pki';
import { connectStore, openStore } from '../../../runtime/store-entry';
import { startCluster } from '../../../testing';
import { send } from '../../../testing/test-support';
import {
  hasReadableTables,
  missingChromium,
  sees,
  visit,
} from '../../../cluster-test/end-to-end/browser/chromium';
import { browser, openUi } from './test-support/open-ui';

const MARKUP = '<img src=x onerror=alert(1)>';
const KEY = Buffer.from(`/app/\xff/${MARKUP}\n`, 'latin1');
const SHOWN_KEY = `/app/\\xff/${MARKUP}\\x0a`;
const root = t.testdir();

/** Three members with TLS, root, and a user named `MARKUP` who may use `/app/`. */
async function startMembers(t: Test) {
  const pki = new OpenSslPki(root);
  const ca = pki.issue(undefined, { extensions: CA });
  const { cert, key } = pki.issue(ca);
  const plans = await planCluster(root, 3);
  const start = (index: number) =>
    startFromFlags(t, {
      ...plans[index],
      'auto-tls': false,
      'cert-file': cert,
      'key-file': key,
      'bcrypt-cost': '4',
    });
  const members = await Promise.all([0, 1, 2].map(start));
  const url = String(plans[0]!['listen-client-urls']);
  const perm = { permType: 'READWRITE', key: btoa('/app/'), range_end: btoa('/app0') };
  const gateway = await (await browser()).newContext({ ignoreHTTPSErrors: true });
  for (const [path, data] of [
    ['user/add', { name: 'root', password: 'pw' }],
    ['user/grant', { user: 'root', role: 'root' }],
    ['user/add', { name: MARKUP, password: 'pw' }],
    ['role/add', { name: 'app' }],
    ['role/grant', { name: 'app', perm }],
    ['user/grant', { user: MARKUP, role: 'app' }],
    ['enable', {}],
  ] as const) {
    await gateway.request.post(`${url}/v3/auth/${path}`, { data, failOnStatusCode: true });
  }
  await gateway.close();
  const connect = (user: string) => {
    const store = connectStore({
      endpoints: [new URL(url).host],
      ca: ca.cert,
      user,
      password: 'pw',
    });
    t.teardown(() => store.close());
    return store;
  };
  return { members, plans, start, connect, flags: ['--endpoints', url, '--ca', ca.cert] };
}

t.test('keelson etcd with TLS and users', { skip: missingChromium }, async (t) => {
  const { members, plans, start, connect, flags } = await startMembers(t);
  const admin = connect('root');
  const app = connect(MARKUP);
  await t.rejects(openUi(t, ...flags, '--user', 'root:wrong'), /Check --user/);
  const { page, routes, shows, click, submit, stop } = await openUi(
    t,
    ...flags,
    '--user',
    'root:pw',
  );
  const asked: string[] = [];
  page.on('request', (request) => asked.push(new URL(request.url()).pathname));
  const calls = (route: string) => asked.filter((each) => each.endsWith(route)).length;

  t.comment('one endpoint leads to all members');
  for (const { name } of plans) await shows('tr', new RegExp(`${name}(leader|follower)`));
  await shows('[data-label=lag]', /^0$/);
  t.same(await page.locator('nav a').allTextContents(), ['Cluster', 'Load', 'Space', 'Keys']);

  t.comment('keys and names stay text');
  await app.put(KEY, 'hunter1');
  await admin.put('/private/key', 'classified');
  await admin.compact(3);
  await app.put(KEY, 'hunter2');
  await app.delete(KEY);
  await app.put(KEY, `hunter3 ${MARKUP}`);
  await click('Load');
  await shows('[data-label=User]', MARKUP);
  await shows('[data-label=Prefix]', '/app/\\xff/');
  await click('Space');
  await shows('.empty', 'Not scanned yet');
  t.equal(calls('usage'), 0);
  for (const name of ['Scan', '/app/', '/app/\\xff/']) await click(name);
  await shows('[aria-label=Prefixes] a', SHOWN_KEY);
  await click(SHOWN_KEY);
  await shows('tbody', /6added.*5deleted4modified.*2added/);

  t.comment('a value needs a click, and is hidden again after leaving');
  t.notMatch(JSON.stringify(await routes.get('store/history', { key: SHOWN_KEY })), 'hunter');
  t.equal(calls('value'), 0);
  await click('Reveal value');
  await page.getByText('Reveal value').last().click();
  await shows('.code', `hunter3 ${MARKUP}`);
  await shows('.code', 'hunter1');
  t.notMatch(await page.content(), /hunter2|<img/);
  await visit(page, '#/keys?name=/private/key');
  await shows('tbody', /^3added.*Reveal value$/);
  await click('Space');
  await shows('[aria-label=Prefixes] a', SHOWN_KEY);
  t.same([calls('usage'), calls('value')], [3, 2]);

  t.comment('Back and a reload keep the place, and only a reload scans again');
  await submit('space', 'prefix', '/');
  await shows('[aria-label=Prefixes] a', /^\/private\/$/);
  await shows('label:has(:focus)', 'prefix');
  await page.locator('[aria-label=Prefixes] tr', { hasText: '/private/' }).press('Enter');
  await shows('tr:focus', '/private/key');
  await page.goBack();
  await shows('[aria-label=Prefixes] a', /^\/app\/$/);
  t.same([await page.locator('[name=prefix]').inputValue(), calls('usage')], ['/', 5]);
  await page.goForward();
  await page.reload();
  await page.locator('tr', { hasText: '/private/key' }).first().press('Enter');
  await shows('tr:focus', /^3added/);
  await page.keyboard.press('Enter');
  await shows('.code', 'classified');
  await page.locator('[name=key]').fill(SHOWN_KEY);
  await page.keyboard.press('Enter');
  await shows('tbody', '5deleted');
  await shows('label:has(:focus)', 'key');
  await page.goBack();
  await shows('tbody', /^3added/);
  t.equal(await page.locator('[name=key]').inputValue(), '/private/key');
  t.equal((await fetch(`${routes.origin}/keelson/v1/store/load`)).status, 401);
  await t.rejects(routes.open('store/value', { key: 'a', revision: 'x' }), /^400/);
  await t.rejects(routes.open('store/value', { key: 'a', revision: 1.8e15 }), /future revision/);
  await t.rejects(routes.open('store/value', { key: 'a', revision: 1 }), /compacted/);

  t.comment('a user sees only what its role permits, also through the data directory');
  const user = await openUi(
    t,
    ...flags.slice(2),
    '--data-dir',
    String(plans[1]!['data-dir']),
    '--user',
    `${MARKUP}:pw`,
  );
  for (const { name } of plans) await user.shows('tr', new RegExp(`${name}(leader|follower)`));
  await user.click('Load');
  await user.shows('[role=alert]', 'root role');
  await user.submit('space', 'prefix', '');
  await user.shows('[role=alert]', /permission denied.*its roles/i);
  await user.submit('space', 'prefix', '/app/');
  await user.shows('a', SHOWN_KEY);
  await user.submit('keys', 'key', '/private/key');
  await user.shows('[role=alert]', /permission denied/i);
  await t.rejects(user.routes.get('store/value', { key: '/private/key', revision: 3 }), /^403/);
  t.match(JSON.stringify(await user.routes.get('store/history', { key: SHOWN_KEY })), 'deleted');
  await user.stop();

  t.comment('the only endpoint fails, and then the quorum');
  await members[0]!.close();
  await click('Cluster');
  await shows('tr', `${plans[0]!['name']}unreachable`);
  await shows('header', '1 member down');
  await submit('keys', 'key', SHOWN_KEY);
  await shows('tbody', '5deleted');
  await members[1]!.close();
  await shows('header', 'No quorum');
  await click('Show history');
  await shows('[role=alert]', 'quorum');
  await submit('space', 'prefix', '');
  await shows('.notice', 'may be stale');
  await click('Load');
  await shows('.notice', `${plans[1]!['name']} is not counted`);
  await submit('keys', 'key', '/private/key');
  await shows('[role=alert]', /quorum.*Retrying/);
  await start(0);
  await shows('tbody', /^3added/);
  await shows('header', '1 member down');
  await stop();
});

t.test("a library's store is never kept from its program", { skip: missingChromium }, async (t) => {
  const directory = join(root, 'library');
  let store = await openStore({ directory, shared: true });
  t.teardown(() => store.close());
  for (let i = 0; i < 51; i++) await store.put('user:1', String(i));
  for (let i = 0; i < 40; i++) await store.put(`row:${i}`, 'x'.repeat(1500));
  await store.put('k'.repeat(3000), 'long');
  const live = await openUi(t, '--data-dir', directory);
  await live.shows('tr', 'leader');
  for (const view of ['objects', 'requests', 'findings']) {
    await visit(live.page, `#/${view}`);
    await live.shows('.empty', new RegExp(`no ${view} view.*without an API server`, 'i'));
  }

  t.comment('a long key leaves room, and Back returns to the row that was opened');
  await live.submit('space', 'prefix', '');
  const rows = live.page.locator('[aria-label=Prefixes] tbody tr');
  await live.shows('td', '1.5 KiB');
  t.ok((await rows.filter({ hasText: 'kkk' }).boundingBox())!.height < 100);
  await live.page.getByText('more rows').first().click();
  await rows.nth(35).focus();
  const place = async () => [await rows.nth(35).innerText(), await rows.nth(35).boundingBox()];
  const before = await place();
  await live.page.keyboard.press('Enter');
  await live.shows('tbody', 'added');
  await live.page.goBack();
  await sees(t, rows.nth(35).and(live.page.locator(':focus')));
  t.same(await place(), before);
  await live.click('Load');
  await live.shows('h2', 'Members');
  await store.close();
  await live.shows('header', 'No member responds');
  await t.rejects(live.routes.open('store/usage', {}), /^503(?!.*quorum)/);
  const copy = await openUi(t, '--data-dir', directory, '--json');
  await copy.shows('#app', 'a copy of the closed store');
  await (await openStore({ directory })).close();
  await copy.submit('space', 'separator', ':');
  await copy.shows('a', /^user:$/);
  await copy.stop();
  store = await openStore({ directory, shared: true });
  await live.submit('keys', 'key', 'user:1');
  await live.click('Older revisions');
  await live.shows('tbody', /^2added/);
  await live.stop();
});

t.test('a cluster has both kinds of views', { skip: missingChromium }, async (t) => {
  const cluster = await startCluster({ replicas: 1, controllers: false });
  t.teardown(() => cluster.stop());
  const secret = { metadata: { name: 'db' }, stringData: { password: 'hunter' } };
  await send(cluster, 'POST', '/api/v1/namespaces/default/secrets', secret);
  const { page, shows, click, submit, stop } = await openUi(t, '--data-dir', cluster.dataDir);
  await shows('.change', 'default/db');
  await click('Load');
  await shows('[data-label=User]', 'keelson store client (apiserver)');
  await hasReadableTables(t, page);
  await page.setViewportSize({ width: 390, height: 800 });
  await submit('space', 'prefix', '/registry/secrets/');
  await click('/registry/secrets/default/db');
  await shows('tbody', /added.*Reveal value$/);
  await click('Reveal value');
  await shows('.code', btoa('hunter'));
  t.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);

  t.comment('a step right after the first rendering is not taken back');
  await page.addInitScript(`new MutationObserver((_, observer) => {
    if (document.querySelector('nav a') === null) return;
    observer.disconnect();
    location.hash = '#/keys';
  }).observe(document, { subtree: true, childList: true })`);
  await page.goto(new URL('/', page.url()).href);
  await shows('.empty', 'Enter a key');
  await page.waitForResponse(/\/cluster/);
  t.equal(new URL(page.url()).hash, '#/keys');
  await stop();
  await cluster.kill(cluster.apiservers[0]!);
  const alone = await openUi(t, '--data-dir', cluster.dataDir);
  await alone.shows('tr', 'replica-1leader');
  await alone.stop();
});
