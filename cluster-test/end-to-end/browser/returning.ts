/** The parts of `page.test.ts` about what is gone, and about finding the same place again. */
import type { Page } from 'playwright-core';
import type { Test } from 'tap';
import type { Keelson } from '../../../testing';
import { CONFIG_MAPS, CRDS, send, widget, widgetCrd, WIDGETS } from '../../../testing/test-support';
import { sees, visit } from './chromium';

const scrollOf = (page: Page): Promise<number> =>
  page.evaluate<number>('document.querySelector(".pane").scrollTop');

/** An object keeps its history when its CRD is deleted, in an open panel and through a link. */
export async function checkRemovedCrd(t: Test, page: Page, k: Keelson): Promise<void> {
  const having = (selector: string, hasText: string | RegExp) =>
    page.locator(selector, { hasText });
  await k.apply(widgetCrd());
  await send(k, 'POST', WIDGETS, widget('w'));
  for (const size of [71, 72]) await send(k, 'PATCH', `${WIDGETS}/w`, { spec: { size } });
  await visit(page, '#/objects?resource=widgets&name=w');
  await sees(t, having('.yaml', 'size: 72'));
  await send(k, 'DELETE', `${CRDS}/widgets.example.com`);
  await k.waitFor({ resource: 'crd', name: 'widgets.example.com' }, 'deleted');
  const revisions = having('.revisions', /deleted.*modified.*modified.*added/);
  await sees(t, revisions);
  await visit(page, '#/changes?resource=widget');
  await having('.change', 'size: 71').last().getByRole('link').click();
  await sees(t, having('.object-title', /default\/w.*does not exist now/));
  await sees(t, revisions);
  await sees(t, having('.comparison ins', 'size: 71'));
  await visit(page, '#/objects?resource=gadgets.example.com&name=w');
  await sees(t, having('.object [role=alert]', 'unknown resource'));
}

/** Back returns to the row that was opened in a feed, which needs over 100 rows. */
export async function checkBack(t: Test, page: Page, k: Keelson): Promise<void> {
  for (let index = 100; index < 220; index++) {
    await send(k, 'PATCH', `${CONFIG_MAPS}/z${index}`, { data: { a: 'b' } });
  }
  for (const hash of ['#/changes?resource=cm', '#/requests?search=patch+configmaps']) {
    await visit(page, hash);
    await page.getByText('Show older').click();
    const last = page.locator('.feed a').last();
    await last.focus();
    const before = [await last.innerText(), await scrollOf(page)];
    t.ok(Number(before[1]) > 1000, 'far down');
    await page.keyboard.press('Enter');
    await sees(t, page.locator('.revisions'));
    await send(k, 'PATCH', `${CONFIG_MAPS}/z300`, { data: { hash } });
    await page.goBack();
    await sees(t, page.getByText('1 new'));
    await sees(t, page.getByRole('button', { name: 'Resume' }));
    t.same([await page.locator('a:focus').innerText(), await scrollOf(page)], before, hash);
    await page.keyboard.press('p');
    await sees(t, page.locator('.feed a').first().getByText('z300'));
    await visit(page, '#/cluster');
    await visit(page, hash);
    await sees(t, page.getByText('Show older'));
    t.equal(await scrollOf(page), 0, 'a new visit starts at the top');
  }
}

/** A large object: its change leads to History, and a reload keeps the place in its YAML. */
export async function checkLargeObject(t: Test, page: Page, k: Keelson): Promise<void> {
  const lines = Array.from({ length: 300 }, (_, index) => [`k${index}`, 'x'.repeat(500)] as const);
  await send(k, 'POST', CONFIG_MAPS, {
    metadata: { name: 'large' },
    data: Object.fromEntries(lines),
  });
  await send(k, 'PATCH', `${CONFIG_MAPS}/large`, { data: { k1: 'short' } });
  await visit(page, '#/changes');
  await page.getByText('See it in History').click();
  await sees(t, page.locator('ins', { hasText: 'k1: short' }));
  await sees(t, page.locator('.object-title', { hasText: /· 1\d\d\.\d KiB/ }));
  await page.keyboard.press('y');
  await sees(t, page.locator('.yaml'));
  await page.evaluate('document.querySelector(".pane").scrollTo(0, 2000)');
  await page.reload();
  await sees(t, page.locator('.yaml'));
  t.equal(await scrollOf(page), 2000);
}

/** A ReplicaSet lists its Pods with their phase, and Back returns the focus to the link. */
export async function checkDependents(t: Test, page: Page, k: Keelson): Promise<void> {
  const labels = { app: 'set' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i' }] } };
  const spec = { replicas: 2, selector: { matchLabels: labels }, template };
  await k.apply({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'set' }, spec });
  await visit(page, '#/objects?resource=replicasets.apps&namespace=default&name=set');
  await sees(t, page.locator('dd', { hasText: /^(Pod\/set-\w+ Running){2}$/ }));
  const link = page.getByRole('link', { name: 'Pod/set-' }).nth(1);
  const name = await link.innerText();
  await link.press('Enter');
  await sees(t, page.locator('dt', { hasText: 'Phase' }));
  await page.goBack();
  await sees(t, page.locator('a:focus', { hasText: name }));
}
