/** The inspection page on a cluster with the defaults of `keelson up`, which keeps no findings. */
import t from 'tap';
import { startCluster } from '../../../testing';
import { launchChromium, missingChromium, openPage, sees, visit } from './chromium';

t.test('no view logs an error', { skip: missingChromium }, async (t) => {
  const [browser, cluster] = await Promise.all([
    launchChromium(t),
    startCluster({ enableFaults: false }),
  ]);
  t.teardown(() => cluster.stop());
  const { page } = await openPage(browser, await cluster.ui());
  const errors: string[] = [];
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(`${message.text()} ${message.location().url}`);
  });
  for (const view of ['changes', 'objects', 'requests', 'cluster', 'findings']) {
    await visit(page, `#/${view}`);
    await page.waitForResponse(/\/findings\?/);
  }
  await sees(t, page.getByText('--enable-faults'));
  t.strictSame(errors, []);
});
