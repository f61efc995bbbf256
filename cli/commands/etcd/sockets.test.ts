/** Unix sockets, and what HTTP clients of etcd expect of any client port. */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { createUpgradeServer } from '../../../base/node/network/http-listener';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { etcdCaller, newAuthority } from '../../../runtime/replica/test-support/real-members';
import { Cluster, KV } from '../../../store/etcd/proto';
import { planCluster, startFromFlags, type Flags } from './test-support/members';

// The path of a socket is short.
const root = mkdtempSync(join(tmpdir(), 'keelson-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

async function start(t: Test, urls: string, flags: Flags = {}) {
  const [planned] = await planCluster(root, 1);
  const client = { 'listen-client-urls': urls, 'advertise-client-urls': urls };
  const member = await startFromFlags(t, { ...planned, ...client, ...flags });
  await member.logged(/serving clients/);
  return member;
}

async function send(request: http.ClientRequest, body?: string) {
  const [response] = (await once(request.end(body), 'response')) as [http.IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}

t.test('a member serves Unix sockets, with and without TLS', async (t) => {
  const [plain, secure, metrics] = ['plain', 'secure', 'metrics'].map((name) =>
    join(root, name),
  ) as [string, string, string];
  const files = await (await newAuthority(root, 'ca'))('member', { dnsNames: ['localhost'] });
  const killed = `require('net').createServer().listen(process.argv[1], () => process.kill(process.pid, 9))`;
  spawnSync(process.execPath, ['-e', killed, plain]);
  t.ok(existsSync(plain), 'a killed process leaves its socket');
  const member = await start(t, `unix://${plain},unixs://${secure}`, {
    'cert-file': files.cert,
    'key-file': files.key,
    'trusted-ca-file': files.ca,
    'listen-metrics-urls': `unix://${metrics}`,
  });
  const etcd = etcdCaller(t, `unix://${plain}`);
  await etcd.ask(KV.put, { key: utf8('k'), value: utf8('v') });
  const { members } = await etcd.ask(Cluster.memberList, {});
  t.same(members[0]?.clientUrls, [`unix://${plain}`, `unixs://${secure}`]);
  t.match(await send(http.request({ socketPath: metrics, path: '/health' })), { status: 200 });

  const [ca, cert, key] = [files.ca, files.cert, files.key].map((path) => readFileSync(path));
  const range = { socketPath: secure, method: 'POST', path: '/v3/kv/range', agent: false, ca };
  const query = JSON.stringify({ key: btoa('k') });
  t.match(await send(https.request({ ...range, cert, key }), query), { body: btoa('v') });
  await t.rejects(send(https.request(range), query), 'it demands a certificate');

  await t.rejects(start(t, `unix://${plain}`), /plain: address already in use/);
  t.match(await send(http.request({ socketPath: plain, path: '/health' })), { status: 200 });
  await member.close();
  t.same([plain, secure, metrics].filter(existsSync), []);
});

t.test('a path that cannot be a socket is named, and left alone', async (t) => {
  const file = join(root, 'file');
  writeFileSync(file, 'kept');
  await t.rejects(start(t, `unix://${file}`), /file: the file exists, and is not a socket/);
  t.equal(readFileSync(file, 'utf8'), 'kept');
  await t.rejects(start(t, `unix://${root}/none/socket`), /none\/socket: .*no such file/);
  await t.rejects(start(t, `unix://${root}/${'x'.repeat(100)}`), /has at most 10\d bytes/);
});

t.test("HTTP/1.1 has Go's defaults, not those of Node.js", async (t) => {
  const socketPath = join(root, 'http');
  await start(t, `unix://${socketPath}`);
  const put = (headers: http.OutgoingHttpHeaders) =>
    send(
      http.request({ socketPath, method: 'POST', path: '/v3/kv/put', headers }),
      '{"key":"aw=="}',
    );
  const offer = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': 'AA' };
  t.match(await put(offer), { status: 200, body: /revision/ }, "as Java's client sends it");
  const { status, headers } = await put({ cookie: 'x'.repeat(60_000) });
  t.same([status, headers['keep-alive']], [200, undefined], 'an idle connection stays');
  t.equal(createUpgradeServer(undefined).requestTimeout, 0, 'and so does a streamed request');
  t.match(await put({ cookie: 'x'.repeat(82_000) }), { status: 431 }, 'the limit of HTTP/2');
});

t.test('the metrics count the keys that are put and deleted', async (t) => {
  const address = await reserveAddress();
  await start(t, `http://${address}`);
  const etcd = etcdCaller(t, address);
  const put = (key: string) => ({ requestPut: { key: utf8(key) } });
  const remove = (key: string, end: string) => ({ key: utf8(key), rangeEnd: utf8(end) });
  await etcd.ask(KV.put, { key: utf8('a') });
  await etcd.ask(KV.txn, { success: ['a', 'b', 'c'].map(put), failure: [put('d')] });
  await t.rejects(etcd.ask(KV.put, { key: utf8('e'), leaseId: '0'.repeat(15) + '1' }), /lease/);
  await etcd.ask(KV.deleteRange, remove('a', 'c'));
  await etcd.ask(KV.deleteRange, remove('x', 'y'));
  const { body } = await send(http.request(`http://${address}/metrics`, { agent: false }));
  t.match(body, /^etcd_mvcc_put_total 4$/m);
  t.match(body, /^etcd_mvcc_delete_total 2$/m);
});
