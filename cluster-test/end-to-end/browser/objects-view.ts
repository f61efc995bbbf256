/** The part of `page.test.ts` that needs Nodes, and so has a server of its own. */
import type { Browser } from 'playwright-core';
import type { Test } from 'tap';
import { startKeelson } from '../../../testing';
import { CONFIG_MAPS, send } from '../../../testing/test-support';
import { openPage, sees, visit } from './chromium';
import { checkBack, checkDependents, checkLargeObject, checkRemovedCrd } from './returning';

/** A Pod's state and logs, and the pages of the tree. */
export async function checkObjectsView(t: Test, browser: Browser): Promise<void> {
  const k = await startKeelson({ workloads: true });
  t.teardown(() => k.stop());
  const logs = '<img src=x> panic';
  await k.pods.add({ action: 'crash', match: { container: 'side' }, times: 1, logs });
  const containers = ['main', 'side'].map((name) => ({ name, image: name }));
  await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p' }, spec: { containers } });
  // Past the restart's backoff.
  await k.clock.advance(60_000);
  const { page, problems } = await openPage(browser, await k.ui());
  await visit(page, '#/objects?resource=pods&namespace=default&name=p');
  await sees(t, page.getByRole('link', { name: 'Logs' }));
  await page.keyboard.press('l');
  await sees(t, page.locator('.log', { hasText: 'main' }));
  await page.getByLabel('Previous').click();
  await sees(t, page.getByRole('alert').getByText('previous terminated container'));
  await page.getByLabel('Container').selectOption('side');
  await sees(t, page.locator('.log', { hasText: logs }));

  t.comment('a Node has no logs');
  await page.locator('.node', { hasText: /^nodes/ }).click();
  await page.locator('.node', { hasText: 'node-1' }).click();
  await sees(t, page.locator('.yaml', { hasText: 'kind: Node' }));
  t.same(await page.locator('.tabs [aria-current=true]').allTextContents(), ['YAML']);

  t.comment('a Pod that cannot be scheduled says why');
  const huge = { name: 'c', image: 'i', resources: { requests: { cpu: '4000' } } };
  const spec = { containers: [huge] };
  await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'big' }, spec });
  await visit(page, '#/objects?resource=pods&namespace=default&name=big');
  const hasText =
    /^PhasePending\s*ReasonUnschedulable .*Insufficient cpu.*Events.*FailedScheduling .*cpu/;
  await sees(t, page.locator('.relations', { hasText }));
  await page.keyboard.press('l');
  await sees(t, page.locator('.pane', { hasText: /Unschedulable.*has not started/ }));

  t.comment('the tree opens at the page of a linked object, and keeps its page');
  for (let index = 100; index < 310; index++) {
    await send(k, 'POST', CONFIG_MAPS, { metadata: { name: `z${index}` } });
  }
  await visit(page, '#/objects?resource=cm&name=z250');
  await sees(t, page.locator('.node[aria-current=true]', { hasText: 'z250' }));
  await page.locator('.node', { hasText: 'z251' }).press('Enter');
  await sees(t, page.locator('.yaml', { hasText: 'z251' }));
  await sees(t, page.locator('.node:focus', { hasText: 'z251' }));
  await page.getByText('Next', { exact: true }).click();
  await page.reload();
  await sees(t, page.locator('.node', { hasText: 'z309' }));
  await page.getByText('Previous', { exact: true }).click();
  await sees(t, page.locator('.node', { hasText: 'z251' }));
  await t.test('an object outlives its CRD', (t) => checkRemovedCrd(t, page, k));
  await t.test('Back returns to the row that was opened', (t) => checkBack(t, page, k));
  await t.test('a large object', (t) => checkLargeObject(t, page, k));
  await t.test("a ReplicaSet's Pods", (t) => checkDependents(t, page, k));

  t.comment('a page without the store says so');
  await visit(page, '#/space');
  await sees(t, page.getByText(/no Space view here.*--data-dir/));
  t.same([await page.locator('img').count(), problems], [0, []]);
  await page.close();
}
