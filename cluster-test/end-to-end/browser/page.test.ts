/** The inspection page in Chromium, on a replicated cluster. */
import type { Route } from 'playwright-core';
import t from 'tap';
import { startCluster } from '../../../testing';
import { CONFIG_MAPS, send, watch } from '../../../testing/test-support';
import { Kubectl } from '../../launch/kubectl';
import {
  hasReadableTables,
  launchChromium,
  missingChromium,
  openPage,
  sees,
  visit,
} from './chromium';
import { checkObjectsView } from './objects-view';

t.test('the inspection page', { skip: missingChromium }, async (t) => {
  const [browser, cluster] = await Promise.all([
    launchChromium(t),
    startCluster({ enableFaults: true, workloads: ['replicaset'] }),
  ]);
  t.teardown(() => cluster.stop());
  const kubectl = new Kubectl(cluster.kubeconfigPath);
  const link = await cluster.ui();
  const { page, problems } = await openPage(browser, link.split('#')[0]!);
  const text = (content: string | RegExp) => page.getByText(content);
  const having = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText });
  const create = (name: string, metadata = {}, data = {}) =>
    send(cluster, 'POST', CONFIG_MAPS, { metadata: { name, ...metadata }, data });
  const setSize = (size: string) =>
    send(cluster, 'PATCH', `${CONFIG_MAPS}/web`, { data: { size } });
  const web = await create('web', { labels: { app: 'web' } }, { size: 'small' });
  // A pointer over a list would hold it.
  t.afterEach(() => page.mouse.move(0, 0));

  await t.test('asks for the token, and removes it from the URL', async (t) => {
    const copied = '#/objects?resource=configmaps&namespace=default&name=web';
    await visit(page, copied);
    await sees(t, text('no valid token'));
    await page.goto(link);
    await sees(t, text(/^Connected$/));
    t.equal(new URL(page.url()).hash, copied, 'a copied link keeps its place');
    await page.goto('about:blank');
    await page.goto(link);
    await page.waitForURL(/#\/changes$/);
  });

  await t.test('a kubectl change appears with its diff', async (t) => {
    await sees(t, text('default/web'));
    await kubectl.ok(['patch', 'cm', 'web', '-p', '{"data":{"size":"large"}}']);
    const row = having('.change', 'default/web by kubectl-patch');
    await sees(t, row);
    t.same(await row.locator('del').allTextContents(), ['  size: small']);
    t.same(await row.locator('ins').allTextContents(), ['  size: large']);
    await page.keyboard.press('b');
    await sees(t, row.getByText('managedFields'));
  });

  await t.test('filters apply, survive a reload, and explain a mistake', async (t) => {
    await page.keyboard.press('/');
    await page.keyboard.type('nonsense');
    await sees(t, having('[role=alert]', 'nonsense'));
    await visit(page, '#/changes?resource=cm&namespace=elsewhere');
    await sees(t, text('No changes yet'));
    await visit(page, '#/changes?resource=cm&labels=app%3Dweb');
    await page.reload();
    await sees(t, text('default/web'));
    t.same(await page.locator('.change a').allTextContents(), ['default/web', 'default/web']);
  });

  await t.test('the stream pauses while a row is being read', async (t) => {
    await page.keyboard.press('j');
    await setSize('huge');
    await sees(t, text('1 new'));
    t.equal(await text('huge').count(), 0);
    await page.keyboard.press('p');
    await sees(t, having('ins', 'size: huge'));
  });

  await t.test('the tree leads to a diff between any two revisions', async (t) => {
    await page.keyboard.press('2');
    for (const name of [/^configmaps/, /^default/, /^web/])
      await having('.node', name).press('Enter');
    await sees(t, having('.yaml', 'size: huge'));
    await page.keyboard.press('h');
    await sees(t, having('del', 'size: large'));
    await page.getByLabel(`Compare from ${web.metadata.resourceVersion!}`).press('Space');
    await sees(t, having('.diff', /size: small\s+size: huge/));
  });

  await t.test('shows owners, what blocks a deletion, and then the deletion', async (t) => {
    const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'web', uid: web.metadata.uid };
    await create('child', { ownerReferences: [owner], finalizers: ['example.com/cleanup'] });
    await send(cluster, 'DELETE', `${CONFIG_MAPS}/child`);
    await visit(page, '#/objects?resource=configmaps&namespace=default&name=child');
    await sees(t, having('.relations', /OwnersConfigMap\/web.*Blocks deletion.*com\/cleanup/));
    await send(cluster, 'PATCH', `${CONFIG_MAPS}/child`, { metadata: { finalizers: null } });
    await sees(t, having('.revisions tr', 'deleted'));
  });

  await t.test('a silent member is slow before it is down', async (t) => {
    await page.keyboard.press('4');
    const leader = await cluster.leader();
    const silent = cluster.replicas.find((name) => name !== leader)!;
    await sees(t, having('tr', `${silent}follower`));
    await Promise.all([
      sees(t, having('header .warn', /members? slow/)),
      sees(t, having('tr', `${silent}slow`)),
      cluster.pause(silent),
    ]);
    await sees(t, having('header .bad', '1 member down'));
    await cluster.resume(silent);
    await having('header .badge', 'member').waitFor({ state: 'detached' });
  });

  await t.test('markup stays text in annotations, managers, names and messages', async (t) => {
    const markup = '<img src=x onerror=alert(1)>';
    const encoded = encodeURIComponent(markup);
    const patch = { metadata: { annotations: { note: markup } } };
    await send(cluster, 'PATCH', `${CONFIG_MAPS}/web?fieldManager=${encoded}`, patch);
    await cluster.fetch(`${CONFIG_MAPS}/${encoded}`);
    for (const [hash, selector] of Object.entries({
      '#/changes': '.change ins',
      '#/objects?resource=configmaps&namespace=default&name=web': '.yaml',
      '#/objects?resource=configmaps&namespace=default&name=web&tab=history': '.revisions',
      '#/requests': '.explanation',
    })) {
      await visit(page, hash);
      await sees(t, having(selector, markup));
      t.equal(await page.locator('img').count(), 0);
    }
  });

  await t.test('a name can neither reorder the page nor fill it', async (t) => {
    const name = `a\u202eb${'c'.repeat(3000)}`;
    const roles = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
    await send(cluster, 'POST', `${roles}?fieldManager=${'m'.repeat(128)}`, {
      metadata: { name, labels: { a: 'b' } },
    });
    const resource = 'clusterroles.rbac.authorization.k8s.io';
    await visit(
      page,
      `#/objects?resource=${resource}&name=${encodeURIComponent(name)}&tab=history`,
    );
    await sees(t, having('.object-title p', 'a\\u202eb'));
    await sees(t, having('.revisions', 'mmm'));
    t.match(await page.title(), 'a\\u202eb');
    t.notMatch(await page.content(), /\u202e/);
    t.ok((await page.locator('.object-title').boundingBox())!.height < 150);
    const overflow =
      '((it) => it.scrollWidth - it.clientWidth)(document.querySelector(".revisions"))';
    t.equal(await page.evaluate(overflow), 0, "the revisions' times are in view");
  });

  await t.test("an Event's row has its reason and message, also when it repeats", async (t) => {
    const events = '/api/v1/namespaces/default/events';
    await send(cluster, 'POST', events, {
      metadata: { name: 'web.1' },
      involvedObject: { kind: 'Pod', namespace: 'default', name: 'web' },
      type: 'Warning',
      reason: 'BackOff',
      message: '<img src=x> keeps failing',
    });
    await send(cluster, 'PATCH', `${events}/web.1`, { count: 2 });
    for (const resource of ['', 'events.events.k8s.io']) {
      await visit(page, `#/changes?resource=${resource}`);
      await sees(t, having('summary', /added.*BackOff <img src=x> keeps failingrev/));
      await sees(t, having('.change:not([open])', /modified.*BackOff .* failing \(2 times\)/));
    }
  });

  await t.test('a 64-bit integer is not rounded', async (t) => {
    const body = '{"metadata":{"name":"big"},"data":{},"revision":9007199254740993}';
    await cluster.fetch('/apis/apps/v1/namespaces/default/controllerrevisions', {
      method: 'POST',
      body,
    });
    await visit(page, '#/objects?resource=controllerrevisions.apps&namespace=default&name=big');
    await sees(t, having('.yaml', 'revision: 9007199254740993'));
  });

  await t.test('a Secret is masked until it is revealed', async (t) => {
    const values = [btoa('old-password'), btoa('new-password')];
    for (const password of values) {
      const secret = {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name: 'db' },
        data: { password },
      };
      await kubectl.ok(['apply', '--validate=false', '-f', '-'], JSON.stringify(secret));
    }
    const object = '#/objects?resource=secrets&namespace=default&name=db&bookkeeping=1';
    const checkMasked = async (hash: string, selector: string) => {
      await visit(page, hash);
      await sees(t, having(selector, "password: '***"));
      t.notMatch(await page.content(), new RegExp(values.join('|')));
    };
    await checkMasked('#/changes?bookkeeping=1', '.change ins');
    await checkMasked(`${object}&tab=history`, '.object ins');
    await text('Reveal values').click();
    await sees(t, having('ins', `password: ${values[1]!}`));
    await visit(page, '#/objects?resource=configmaps&namespace=default&name=web');
    await sees(t, having('.yaml', 'ConfigMap'));
    await checkMasked(object, '.yaml');
  });

  await t.test("an annotation that quotes a Secret's earlier value stays masked", async (t) => {
    const secrets = '/api/v1/namespaces/default/secrets';
    const metadata = { name: 'quoted', annotations: { note: 'it is hunter2' } };
    await send(cluster, 'POST', secrets, { metadata, stringData: { password: 'hunter2' } });
    await send(cluster, 'PATCH', `${secrets}/quoted`, { stringData: { password: 'other' } });
    await visit(page, '#/objects?resource=secrets&namespace=default&name=quoted');
    await sees(t, having('.yaml', /note: '\*\*\*'.*name: quoted/));
    t.notMatch(await page.content(), 'hunter2');

    t.comment('a link may name a deleted Secret as kubectl does');
    await send(cluster, 'DELETE', `${secrets}/quoted`);
    await visit(page, '#/objects?resource=secret&name=quoted');
    await text('Reveal values').click();
    await sees(t, having('del', 'note: it is hunter2'));
  });

  await t.test('a diff shows the changed part of a long line', async (t) => {
    const data = (word: string) => ({
      file: `${'\tlisten 80;\n'.repeat(55)}\tmode ${word};\n`,
      json: JSON.stringify({ a: 'x'.repeat(2000), mode: word, z: 'y'.repeat(2000) }),
    });
    await create('long', {}, data('fast'));
    await send(cluster, 'PATCH', `${CONFIG_MAPS}/long`, { data: { ...data('safe'), more: '' } });
    await visit(page, '#/objects?resource=configmaps&namespace=default&name=long&tab=history');
    await sees(t, having('ins mark', 'safe'));
    t.same(await page.locator('mark').allTextContents(), ['fast', 'fast', 'safe', 'safe']);
    const line = having('ins', 'json');
    t.ok((await line.innerText()).length < 300);
    await line.getByRole('button').first().click();
    await sees(t, line.getByText('y'.repeat(2000)));
  });

  await t.test('a diff belongs to rows of the page of revisions', async (t) => {
    const first = (await create('busy')).metadata.resourceVersion!;
    for (let count = 1; count <= 26; count++) {
      await send(cluster, 'PATCH', `${CONFIG_MAPS}/busy`, { data: { count: `n${count}` } });
    }
    await visit(page, '#/objects?resource=configmaps&namespace=default&name=busy&tab=history');
    await having('ins', 'n26').click();
    await text('Older revisions').press('Enter');
    await sees(t, having('ins', /n1$/));

    t.comment('a range may span pages');
    await page.getByLabel(`Compare from ${first}`).click();
    await page
      .getByLabel(/^Compare to/)
      .last()
      .click();
    await text('Newest revisions').press('Enter');
    await sees(t, having('.revisions tr', `${first}On another page`));
    await page
      .getByLabel(/^Compare to/)
      .first()
      .press('Space');
    await sees(t, having('.diff', /^(?!.*n25).*count: n26/));
  });

  await t.test('a 403 is explained, and a read names its source', async (t) => {
    const operator = await cluster.addUser({ name: 'operator' });
    await operator.fetch(CONFIG_MAPS);
    await cluster.fetch(`${CONFIG_MAPS}?resourceVersion=0`);
    await visit(page, '#/requests');
    await sees(t, having('tbody', /403.*RBAC.*User "operator" cannot list resource "configmaps"/));
    await sees(t, having('tbody', /200listconfigmaps.*0cache/));
    await hasReadableTables(t, page);
  });

  await t.test('a watch shows its lag', async (t) => {
    const readEvents = await watch(cluster, CONFIG_MAPS);
    const fault = await cluster.faults.add({ action: 'watch-silence' });
    await setSize('tiny');
    await page.keyboard.press('w');
    await sees(t, having('tr', /[1-9]\d* revisions? behind.*configmaps/));
    await hasReadableTables(t, page);
    await fault.remove();
    await readEvents(1);
  });

  await t.test('a killed leader shows, and so does the election', async (t) => {
    await page.keyboard.press('4');
    const leader = await cluster.leader();
    await sees(t, having('tr', `${leader}leader`));
    await cluster.kill(leader);
    await sees(t, having('tr', `${leader}unreachable`));
    await sees(t, text(`${await cluster.leader()} became leader`));
    await sees(t, having('header', '1 member down'));
    await hasReadableTables(t, page);
    // Election markers are all that the plots draw in this colour.
    const markedPlots =
      await page.evaluate(`[...document.querySelectorAll('canvas')].filter((canvas) => {
      const color = getComputedStyle(canvas).getPropertyValue('--warn');
      const rgb = color.match(/\\w\\w/g).map((hex) => parseInt(hex, 16));
      return canvas.getContext('2d').getImageData(0, 100, canvas.width, 1).data.join().includes(rgb);
    }).length`);
    t.equal(markedPlots, 2);
  });

  await t.test('reconnects after a restart, and repeats no change', async (t) => {
    await visit(page, '#/changes?labels=app%3Dweb');
    await sees(t, having('ins', 'size: tiny'));
    const rows = await page.locator('.change').count();
    await cluster.kill(cluster.apiservers[0]!);
    await sees(t, having('[role=alert]', 'Reconnecting'));
    await cluster.restart(cluster.apiservers[0]!);
    await setSize('restored');
    await sees(t, having('ins', 'size: restored'));
    await sees(t, text(/^Connected$/));
    t.equal(await page.locator('.change').count(), rows + 1);
  });

  await t.test('a change can be compared with a state from before the compaction', async (t) => {
    await create('later');
    await cluster.faults.add({ action: 'compact' });
    await setSize('compacted');
    await visit(page, '#/objects?resource=configmaps&namespace=default&name=web&tab=history');
    await sees(t, text(/up to revision \d+ were compacted/));
    await sees(t, having('.diff', /size: restored\s+size: compacted/));
    await having('tr', 'baseline').getByRole('link').press('Enter');
    await sees(t, having('.yaml', 'size: restored'));
  });

  await t.test('every view counts what is not Ready, and its finding leads to it', async (t) => {
    const spec = { containers: [{ name: 'c', image: 'i' }], schedulingGates: [{ name: 'quota' }] };
    await send(cluster, 'POST', '/api/v1/namespaces/default/pods', {
      metadata: { name: 'gated' },
      spec,
    });
    await having('nav a', '1 not Ready').click();
    await sees(t, having('.finding .target', 'pods default/gated'));
    await having('.finding', 'the scheduling gate quota holds it back').press('Enter');
    await sees(t, having('.yaml', 'name: gated'));
  });

  await t.test('one slow read of the findings does not delay the next', async (t) => {
    const own = await browser.newPage();
    await own.clock.install();
    await own.goto(link);
    const count = own.locator('nav a', { hasText: '1 not Ready' });
    await sees(t, count);
    const respondAfter = (ms: number) =>
      new Promise<void>((resolve, reject) => {
        const respond = async (route: Route) => {
          await own.clock.fastForward(ms);
          await route.fulfill({ json: { items: [], truncated: [] } });
          resolve();
        };
        own.route(/\/findings\?/, respond, { times: 1 }).catch(reject);
      });
    // On a busy machine the page's first read is slow too, so a quick one must come between.
    await respondAfter(0);
    await respondAfter(3_000);
    await count.waitFor({ state: 'detached' });
    await sees(t, count);
    await own.close();
  });

  await t.test("a Pod's panel has its state and logs, and the tree follows a link", (t) =>
    checkObjectsView(t, browser),
  );

  await t.test('follows dark mode, and every view fits a phone', async (t) => {
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.setViewportSize({ width: 390, height: 800 });
    t.match(await page.evaluate('getComputedStyle(document.body).background'), /^rgb\(\d\d, \d\d,/);
    for (const [index, selector] of ['.change', '.yaml', '.tabs', 'canvas', '.finding'].entries()) {
      await page.keyboard.press(String(index + 1));
      await sees(t, page.locator(selector));
      t.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    }
  });

  t.same(problems, [], 'no uncaught error, CSP violation or request to another host');
});
