/**
 * Web pages in Chromium try each kind of port. Every name below `.test` resolves to loopback, so a
 * document at such a name and keelson's port is in the state that DNS rebinding brings about.
 */
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer, get, type IncomingMessage } from 'node:http';
import { connect } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import t, { type Test } from 'tap';
import { echo, startServer } from '../../../apiserver/test-support/test-server';
import { launchChromium, missingChromium } from '../../../cluster-test/end-to-end/browser/chromium';
import { startUiServer } from '../../../ui/server/ui-server';
import { planMembers } from '../../../runtime/replica/test-support/real-members';
import { memberOptionsOf } from './member-options';
import { readSettings } from './sources';
import { startFromFlags } from './test-support/members';

const root = t.testdir();
const PUT = { method: 'POST', body: JSON.stringify({ key: btoa('k'), value: btoa('v') }) };
const HEADERS = { 'content-type': 'application/json', 'grpc-metadata-hasleader': 'true' };

async function startMember(t: Test, cors: string) {
  const [client = '', secure = '', peer = '', metrics = ''] = (await planMembers(4)).map(
    ({ address }, at) => `${at === 1 ? 'https' : 'http'}://${address}`,
  );
  await startFromFlags(t, {
    name: 'a',
    'data-dir': mkdtempSync(join(root, 'member')),
    'initial-cluster': `a=${peer}`,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
    'listen-client-urls': `${client},${secure}`,
    'advertise-client-urls': client,
    'listen-metrics-urls': metrics,
    'auto-tls': true,
    cors,
  });
  const revision = async (): Promise<string> => {
    const response = await fetch(`${client}/v3/kv/range`, {
      method: 'POST',
      body: '{"key":"aw=="}',
    });
    return ((await response.json()) as { header: { revision: string } }).header.revision;
  };
  return { client, secure, peer, metrics, revision };
}

/** The status, if the page can read the response. */
function pageFetch(page: Page, url: string, init: object = {}): Promise<unknown> {
  const call = `fetch(...${JSON.stringify([url, init])})`;
  return page.evaluate(`${call}.then((response) => response.status, () => 'blocked')`);
}

function pageSocket(page: Page, url: string, protocol: string): Promise<unknown> {
  return page.evaluate(`new Promise((resolve) => {
    const socket = new WebSocket(...${JSON.stringify([url.replace('http', 'ws'), protocol])});
    socket.onopen = () => resolve('open');
    socket.onerror = () => resolve('blocked');
  })`);
}

const named = (url: string): string => url.replace('127.0.0.1', 'site.test');

t.test('only the pages that --cors names can call', { skip: missingChromium }, async (t) => {
  const site = createServer((_request, response) => response.end('a page'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => site.close().closeAllConnections());
  const { port } = site.address() as AddressInfo;
  const { client, secure, peer, metrics, revision } = await startMember(
    t,
    `http://app.test:${port}`,
  );
  let apiRequests = 0;
  const target = await startServer(t, (request) => {
    apiRequests += 1;
    return echo(request);
  });
  const api = `https://127.0.0.1:${target.port}`;
  const ui = await startUiServer({});
  t.teardown(() => ui.close());
  const page = await (await launchChromium(t)).newPage({ ignoreHTTPSErrors: true });
  const before = await revision();
  const puts = [client, secure].map((url) => `${url}/v3/kv/put`);
  const reads = [
    `${client}/metrics`,
    `${secure}/metrics`,
    `${metrics}/metrics`,
    `${peer}/version`,
    `${api}/version`,
    new URL('/app.js', ui.link).href,
  ];

  await page.goto(`http://site.test:${port}`);
  for (const url of [...puts, api]) {
    const sent = page.waitForResponse((response) => response.url().startsWith(url));
    await pageFetch(page, url, { ...PUT, mode: 'no-cors' });
    t.equal((await sent).status(), 403, `a POST to ${url}`);
    t.equal(await pageFetch(page, url, { ...PUT, headers: HEADERS }), 'blocked');
  }
  for (const url of reads) t.equal(await pageFetch(page, url), 'blocked', url);
  for (const url of [client, secure, api]) {
    t.equal(await pageSocket(page, url, 'keelson-kv.v1'), 'blocked', url);
  }
  t.equal(await pageSocket(page, peer, 'keelson-raft.v1'), 'blocked');

  const disguise = {
    headers: { 'user-agent': 'node', 'accept-language': '', 'sec-fetch-mode': 'cors' },
    referrerPolicy: 'no-referrer',
  };
  for (const url of reads.map(named)) {
    t.equal((await page.goto(url))?.status(), 403, `after rebinding: ${url}`);
    // The inspection page's own policy allows these too.
    for (const init of [{}, disguise, PUT]) t.equal(await pageFetch(page, url, init), 403);
  }
  await page.goto(named(client));
  t.equal(await pageFetch(page, '/v3/kv/put', PUT), 403);
  t.equal(await pageSocket(page, named(client), 'keelson-kv.v1'), 'blocked');
  t.match(await page.content(), 'Use the IP address or localhost, or add that origin to --cors');
  t.strictSame([await revision(), apiRequests], [before, 0], 'nothing has got through');

  for (const url of reads) t.equal((await page.goto(url))?.status(), 200, `a user opens ${url}`);

  await page.goto(`http://app.test:${port}`);
  for (const url of puts) t.equal(await pageFetch(page, url, { ...PUT, headers: HEADERS }), 200);
  t.equal(Number(await revision()), Number(before) + 2);
  t.equal(await pageFetch(page, `${client}/v3/kv/put`, { ...PUT, body: '{}' }), 400);
  t.equal(await pageFetch(page, `${metrics}/health`), 200);
  t.equal(await pageSocket(page, client, 'keelson-kv.v1'), 'open');
  t.equal(await pageFetch(page, `${peer}/version`), 'blocked', 'but no peer port');
  t.equal(await pageSocket(page, peer, 'keelson-raft.v1'), 'blocked');
});

t.test('other clients may use any host name, and gRPC rejects an Origin', async (t) => {
  const { client, peer, metrics } = await startMember(t, '');
  for (const url of [`${client}/version`, `${peer}/version`, `${metrics}/metrics`]) {
    const sent = get(url, { headers: { host: 'site.test' }, agent: false });
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    t.equal(response.resume().statusCode, 200, url);
  }
  const session = connect(client);
  t.teardown(() => session.destroy());
  const call = async (headers: object): Promise<unknown> => {
    const stream = session.request({
      ':method': 'POST',
      ':path': '/etcdserverpb.Maintenance/Status',
      ':authority': 'site.test',
      'content-type': 'application/grpc',
      ...headers,
    });
    const [head] = (await once(stream.end(Buffer.alloc(5)).resume(), 'response')) as [object];
    return head;
  };
  t.has(await call({}), { ':status': 200 });
  t.has(await call({ origin: 'https://site.test' }), { ':status': 403 });
});

t.test('--cors takes origins in any spelling, and warns of the rest', (t) => {
  const read = (cors: string) => memberOptionsOf(readSettings([`--cors=${cors}`], {}));
  const { options, warnings } = read('HTTPS://App.test:443/, http://[::1]:80,null,https://*.test');
  t.strictSame(options.ports.client.origins, ['https://app.test', 'http://[::1]']);
  t.match(warnings, [/ignores "null"/, /ignores "https:\/\/\*\.test"/]);
  const odd = ['chrome-extension://abcdef', 'capacitor://localhost', 'http://my_app.test:5173'];
  const usual = read([...odd, 'https://bücher.test', ''].join());
  t.strictSame(usual.options.ports.client.origins, [...odd, 'https://xn--bcher-kva.test']);
  t.notMatch(usual.warnings.join(), '--cors');
  t.match(read('*').warnings, [/every web page/]);
  t.end();
});
