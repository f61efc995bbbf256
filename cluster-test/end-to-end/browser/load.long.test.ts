/** The inspection page with 100,000 objects, and changes as fast as the server takes them. */
import { once } from 'node:events';
import { connect, type ClientHttp2Session } from 'node:http2';
import t from 'tap';
import { startKeelson } from '../../../testing';
import { CONFIG_MAPS } from '../../../testing/test-support';
import { launchChromium, missingChromium, openPage, sees, visit } from './chromium';

const OBJECTS = 100_000;
const WRITERS = 32;
const CHANGES_PER_ROUND = 10_000;

/** Costs the client far less than `fetch`, which leaves the CPU to the server and the page. */
async function send(session: ClientHttp2Session, method: string, path: string, body: object) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const stream = session.request({ ':method': method, ':path': path, 'content-type': type });
  stream.end(JSON.stringify(body)).resume();
  const [{ ':status': status }] = (await once(stream, 'response')) as [{ ':status': number }];
  if (status >= 300) throw new Error(`${method} ${path} returned ${status}`);
}

async function writeWhile(goesOn: (index: number) => boolean, write: (index: number) => unknown) {
  let next = 0;
  const writer = async () => {
    while (goesOn(next)) await write(next++);
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

t.test('the inspection page under load', { skip: missingChromium }, async (t) => {
  const k = await startKeelson();
  t.teardown(() => k.stop());
  const session = connect(k.url, k.tls);
  t.teardown(() => session.close());
  await writeWhile(
    (index) => index < OBJECTS,
    (index) => send(session, 'POST', CONFIG_MAPS, { metadata: { name: `item-${index}` } }),
  );
  const { page, problems } = await openPage(await launchChromium(t), await k.ui());
  await sees(t, page.locator('.change'));
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Performance.enable', { timeDomain: 'threadTicks' });
  const measure = async () => {
    await devTools.send('HeapProfiler.collectGarbage');
    const { metrics } = await devTools.send('Performance.getMetrics');
    const values = Object.fromEntries(metrics.map(({ name, value }) => [name, value]));
    return values as Record<'Timestamp' | 'TaskDuration' | 'JSHeapUsedSize' | 'Nodes', number>;
  };
  let changes = 0;
  const change = (index: number) =>
    send(session, 'PATCH', `${CONFIG_MAPS}/item-${index % OBJECTS}`, {
      data: { n: `${changes++}` },
    });

  await t.test('memory stays bounded, and skipped changes are reported', async (t) => {
    const round = () => writeWhile((index) => index < CHANGES_PER_ROUND, change).then(measure);
    const snapshot = await k.snapshot();
    const first = await round();
    const last = await round();
    const seconds = last.Timestamp - first.Timestamp;
    const busy = (last.TaskDuration - first.TaskDuration) / seconds;
    t.comment(`${Math.round(CHANGES_PER_ROUND / seconds)} changes/s`);
    t.comment(`the page's main thread was ${Math.round(busy * 100)} % busy`);
    const heaps = `heap: ${first.JSHeapUsedSize}, then ${last.JSHeapUsedSize} bytes`;
    t.ok(last.JSHeapUsedSize < first.JSHeapUsedSize + 2e6, heaps);
    t.ok(last.Nodes < 20_000, `${last.Nodes} DOM nodes`);
    // A burst that overflows the stream however slow the machine is.
    await k.reset(snapshot);
    await sees(t, page.getByText(/\d skipped/));
  });

  await t.test('every view works while the changes continue', async (t) => {
    let isWriting = true;
    const writing = writeWhile(() => isWriting, change);
    t.teardown(() => {
      isWriting = false;
      return writing;
    });
    await page.mouse.move(600, 400);
    await page.mouse.wheel(0, 500);
    await sees(t, page.getByText('Resume'));
    const rows = await page.locator('.pane').innerText();
    await sees(t, page.getByText(/\d,\d{3} new/));
    t.equal(await page.locator('.pane').innerText(), rows, 'scrolled rows outlast the buffer');

    await visit(page, '#/objects?resource=configmaps&namespace=default');
    await sees(t, page.locator('.node', { hasText: /^default100,00\d/ }));
    await page.getByText('Next', { exact: true }).click();
    await sees(t, page.getByText('item-10100', { exact: true }));
    await page.getByLabel('Find in default').fill('item-99999');
    await page.getByText('item-99999').click();
    await sees(t, page.getByText('name: item-99999'));

    await visit(page, '#/requests?outcome=failed');
    await sees(t, page.getByText('No matching requests'));
    await k.fetch(`${CONFIG_MAPS}/absent`);
    await sees(t, page.getByText('"absent" not found'));
    await visit(page, '#/cluster');
    await sees(t, page.locator('.u-legend', { hasText: /succeeded[1-9]/ }));
  });

  t.same(problems, []);
});
