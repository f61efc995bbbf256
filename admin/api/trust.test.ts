/** What each port and client trusts: intermediates as anchors, and CAs removed while connected. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer, type ServerHttp2Stream } from 'node:http2';
import { connect as connectTcp, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import t, { type Test } from 'tap';
import { destroyLater } from '../../base/test-support/destroy-later';
import { echo, startServer } from '../../apiserver/test-support/test-server';
import { get1, open2, session2 } from '../../apiserver/test-support/tls-client';
import { http2Client, RealClock, WsNetwork, type WebHandler } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { testCertificate, type TestCertificate } from '../../base/test-support/ca-hierarchy';
import { certifiedNamesOf } from '../../base/tls';
import { ControlClient } from './client';
import { findControlTarget } from './target';
import { renderKubeconfig } from '../../setup/data-dir/kubeconfig-text';
import { CertificateReloader } from '../../setup/pki/certificate-reloader';

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const nothing = (): void => undefined;
const ca = (name: string, issuer?: TestCertificate) =>
  testCertificate(`CN=${name}`, { isCa: true, ...(issuer && { issuer }) });
const leaf = (issuer: TestCertificate, subject = 'CN=leaf') => testCertificate(subject, { issuer });
const pemOf = (...all: TestCertificate[]) => all.map(({ certificate }) => certificate).join('');
const withChain = (own: TestCertificate, ...chain: TestCertificate[]) => ({
  ...own,
  certificate: pemOf(own, ...chain),
});
const tlsOf = ({ certificate, key }: TestCertificate) => ({ cert: certificate, key });
const closed = (socket: { once(event: 'close', run: () => void): unknown }) =>
  new Promise<void>((resolve) => socket.once('close', resolve));

let root: TestCertificate, ours: TestCertificate, sibling: TestCertificate;
t.before(async () => {
  root = await ca('root');
  [ours, sibling] = await Promise.all([ca('ours', root), ca('sibling', root)]);
});

async function apiPort(t: Test, clientCa: string) {
  const { server, port } = await startServer(t, echo);
  const serving = withChain(await leaf(ours), ours);
  const trust = (pem: string) => server.renew({ ...serving, clientCa: pem });
  trust(clientCa);
  const target = { port, authority: root.certificate };
  const userOf = async (pair: TestCertificate) => {
    const { status, text } = await get1(target, { pair, headers: { connection: 'close' } });
    return status === 200 ? (JSON.parse(text) as Seen).certificate.commonName : status;
  };
  return { target, trust, userOf };
}

interface Seen {
  certificate: { commonName: string };
}

function network(own: TestCertificate, authority: string, web?: WebHandler) {
  const identity = { ...own, authority };
  const security = { kind: 'tls', identity, peerName: 'peer.test' } as const;
  return new WsNetwork({ security, ...(web && { web }) });
}

async function replicaPort(t: Test, own: TestCertificate, authority: string) {
  const server = network(own, authority, {
    onHttp2: (socket) => socket.on('error', nothing).resume().write('accepted'),
    onRequest: (request, response) => response.end(certifiedNamesOf(request.socket).commonName),
  });
  const listener = await server.listen('127.0.0.1:0', () => ({
    onFrame: nothing,
    onClose: nothing,
  }));
  t.teardown(() => listener.close());
  return { server, address: listener.address, port: Number(listener.address.split(':')[1]) };
}

function dial(client: WsNetwork, address: string) {
  const events: string[] = [];
  let settle: (isOpen: boolean) => void, end: (message: string) => void;
  const isOpen = new Promise<boolean>((resolve) => (settle = resolve));
  const ended = new Promise<string>((resolve) => (end = resolve));
  client.dial(address, 'kv', {
    onOpen: () => settle(true),
    onFrame: nothing,
    onStale: () => events.push('stale'),
    onClose: ({ message }) => {
      events.push('closed');
      settle(false);
      end(message);
    },
  });
  return { isOpen, ended, events };
}

t.test('the API port trusts an intermediate, and not its siblings or its root', async (t) => {
  const { userOf, trust } = await apiPort(t, ours.certificate);
  const below = await ca('below', ours);
  t.equal(await userOf(await leaf(ours)), 'leaf');
  t.equal(await userOf(withChain(await leaf(ours), ours, root)), 'leaf');
  t.equal(await userOf(withChain(await leaf(below), below)), 'leaf');
  t.equal(await userOf(withChain(await leaf(sibling), sibling, root)), 401);
  t.equal(await userOf(withChain(await leaf(root), root)), 401);
  t.equal(
    await userOf(await testCertificate('CN=s', { issuer: ours, usages: [SERVER_AUTH] })),
    401,
  );
  const unfit = {
    'for servers only': { isCa: true, usages: [SERVER_AUTH] },
    expired: { isCa: true, notAfter: new Date(1000) },
    'not a CA': {},
  };
  for (const [name, options] of Object.entries(unfit)) {
    const anchor = await testCertificate('CN=unfit', { issuer: root, ...options });
    trust(anchor.certificate);
    t.equal(await userOf(await leaf(anchor)), 401, `an anchor that is ${name}`);
  }
});

t.test('so do the replica port and its clients', async (t) => {
  const own = await leaf(ours);
  const other = withChain(await leaf(sibling), sibling, root);
  const { address } = await replicaPort(t, own, ours.certificate);
  t.ok(await dial(network(own, ours.certificate), address).isOpen);
  t.notOk(await dial(network(other, ours.certificate), address).isOpen, 'client of a sibling');
  const impostor = await replicaPort(t, other, root.certificate + ours.certificate);
  t.notOk(await dial(network(own, ours.certificate), impostor.address).isOpen, 'server of one');
});

t.test('so do the etcd client and the commands that read a kubeconfig', async (t) => {
  const server = createSecureServer({ ...tlsOf(await leaf(ours)), allowHTTP1: true });
  server.on('request', (_request, response) => response.end('"served"')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const directory = mkdtempSync(join(tmpdir(), 'keelson-trust-'));
  t.teardown(() => {
    server.close();
    rmSync(directory, { recursive: true });
  });
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const etcd = async ({ certificate: authority }: TestCertificate) =>
    (await http2Client(() => ({ authority })).connect(url, 30_000, nothing)).close();
  const control = async ({ certificate: authority }: TestCertificate) => {
    const kubeconfig = join(directory, 'kubeconfig');
    const user = { ...(await leaf(ours)), user: 'u', contexts: [{ name: 'c', server: url }] };
    writeFileSync(kubeconfig, renderKubeconfig({ ...user, authority }));
    const client = new ControlClient(findControlTarget({ dataDir: '', kubeconfig }));
    return client.call('GET', 'any').finally(() => client.close());
  };
  await t.resolves(etcd(ours));
  await t.rejects(etcd(sibling), /unable to verify/);
  t.equal(await control(ours), 'served');
  await t.rejects(control(sibling), /unable to verify/);
});

t.test('the last common name is the user, on both ports', async (t) => {
  const pair = await leaf(ours, 'DC=com, DC=example, CN=Users, CN=Alice Smith');
  t.equal(await (await apiPort(t, ours.certificate)).userOf(pair), 'Alice Smith');
  const { port } = await replicaPort(t, withChain(await leaf(ours), ours), ours.certificate);
  t.equal((await get1({ port, authority: root.certificate }, { pair })).text, 'Alice Smith');
});

t.test('removing a CA closes its open API connections, and no others', async (t) => {
  const { target, trust } = await apiPort(t, pemOf(ours, sibling));
  const below = await ca('below', ours);
  // It has the name of the removed CA, so Node takes it for the issuer.
  const namesake = await ca('sibling', ours);
  const open = async (pair?: TestCertificate) => {
    const session = await session2(target, pair && tlsOf(pair));
    t.teardown(() => destroyLater(session));
    t.equal((await open2(session, '/')).headers[':status'], 200);
    return session;
  };
  const kept = [await open(withChain(await leaf(below), below)), await open()];
  const old = await leaf(sibling);
  const removed = [await open(old), await open(withChain(old, namesake))];
  trust(ours.certificate);
  await Promise.all(removed.map(closed));
  for (const session of kept) t.equal((await open2(session, '/')).headers[':status'], 200);
});

t.test('on the replica port too, also mid-handshake or with a session ticket', async (t) => {
  const own = withChain(await leaf(ours), ours);
  const { server, address, port } = await replicaPort(t, own, pemOf(ours, sibling));
  const old = await leaf(sibling);
  const options = { ...tlsOf(old), host: '127.0.0.1', port, ca: root.certificate };
  const etcd = connect({ ...options, ALPNProtocols: ['h2'] }).on('error', nothing);
  const [tickets] = await Promise.all([once(etcd, 'session'), once(etcd, 'data')]);
  const [removed, kept] = [old, own].map((each) => dial(network(each, ours.certificate), address));
  t.same(await Promise.all([removed!.isOpen, kept!.isOpen]), [true, true]);

  // This client reads the server's first flight only after the CA is gone.
  const tcp = connectTcp(port, '127.0.0.1').on('error', nothing);
  const wire = new Duplex({
    read: nothing,
    write: (data: Buffer, _, done) => tcp.write(data, done),
  });
  connect({ ...options, socket: wire, ALPNProtocols: ['h2'] })
    .on('error', nothing)
    .resume();
  await once(tcp, 'readable');
  server.replaceIdentity({ ...own, authority: ours.certificate });
  tcp.on('data', (data) => wire.push(data));
  await Promise.all([closed(etcd), removed!.ended, closed(tcp)]);

  const resumed = connect({ ...options, session: tickets[0] as Buffer, ALPNProtocols: ['h2'] });
  let received = '';
  await closed(resumed.on('error', nothing).on('data', (data) => (received += String(data))));
  t.equal(received, '');
  t.same(kept!.events, []);
});

t.test('a dialled link is stale once either certificate is out of date', async (t) => {
  const both = pemOf(ours, sibling);
  const { address } = await replicaPort(t, await leaf(sibling), both);
  const first = await leaf(sibling);
  const second = await leaf(ours);
  const client = network(first, sibling.certificate);
  const before = dial(client, address);
  await before.isOpen;
  client.replaceIdentity({ ...first, authority: both });
  t.same(before.events, [], 'not for an added CA');
  client.replaceIdentity({ ...second, authority: both });
  t.same(before.events, ['stale']);

  const after = dial(client, address);
  await after.isOpen;
  const timers = t.capture(globalThis, 'setTimeout', setTimeout);
  client.replaceIdentity({ ...second, authority: ours.certificate });
  t.same(after.events, ['stale']);
  for (const { args } of timers()) (args[0] as () => void)();
  t.match(await after.ended, /no longer trusted/, 'and is closed after the grace period');
});

t.test('a CA that expires is no longer trusted, on new and on open connections', async (t) => {
  const notAfter = new Date(Date.now() + 3_600_000);
  const brief = await testCertificate('CN=brief', { isCa: true, issuer: root, notAfter });
  const old = withChain(await leaf(brief), brief);
  const own = withChain(await leaf(ours), ours);
  const authority = join(t.testdir(), 'ca.crt');
  const clock = new RealClock();
  const reloader = new CertificateReloader({ clock, logger: nullLogger });
  t.teardown(() => reloader.close());
  const ends: Promise<unknown>[] = [];
  const afterwards: (() => Promise<void>)[] = [];
  // With the root, the client's own copy of the CA would lead to an anchor.
  for (const pem of [pemOf(brief), pemOf(brief, root)]) {
    writeFileSync(`${authority}${pem.length}`, pem);
    const api = await apiPort(t, pem);
    const files = { authority: `${authority}${pem.length}` };
    reloader.load({ files, usages: [] }, (renewed) => api.trust(renewed.authority));
    const session = await session2(api.target, tlsOf(old));
    t.teardown(() => destroyLater(session));
    t.equal((await open2(session, '/')).headers[':status'], 200);
    // This port has no reloader, as in the libraries.
    const { address } = await replicaPort(t, own, pem);
    const link = dial(network(old, ours.certificate), address);
    t.ok(await link.isOpen);
    ends.push(closed(session), link.ended);
    // OpenSSL checks the dates of a chain to the root itself, by the real time.
    if (pem !== brief.certificate) continue;
    afterwards.push(async () => {
      t.equal(await api.userOf(old), 401);
      t.notOk(await dial(network(old, ours.certificate), address).isOpen);
    });
  }
  let hasEnded = false;
  void Promise.race(ends).then(() => (hasEnded = true));
  await reloader.check();
  await apiPort(t, ours.certificate).then((other) => other.userOf(own));
  t.notOk(hasEnded, 'not before');
  const { now } = Date;
  Date.now = () => now() + 2 * 3_600_000;
  t.teardown(() => void (Date.now = now));
  await reloader.check();
  await Promise.all(ends);
  for (const check of afterwards) await check();
});

t.test('a connection ends when its own certificate expires, at either end', async (t) => {
  // RFC 5280's date for "never", which no timer could wait for.
  const never = new Date('9999-12-31T23:59:59Z');
  const lasting = await testCertificate('CN=leaf', { issuer: ours, notAfter: never });
  const { target } = await apiPort(t, ours.certificate);
  const { address, port } = await replicaPort(t, lasting, ours.certificate);
  const notAfter = new Date(Date.now() + 3_600_000);
  const brief = await testCertificate('CN=brief', { issuer: ours, notAfter });
  const briefServer = await replicaPort(t, brief, ours.certificate);
  const timers = t.capture(globalThis, 'setTimeout', setTimeout);
  const sessions = [];
  for (const pair of [brief, lasting]) {
    const session = await session2(target, tlsOf(pair));
    t.teardown(() => destroyLater(session));
    t.equal((await open2(session, '/')).headers[':status'], 200);
    sessions.push(session);
  }
  const options = { ...tlsOf(brief), host: '127.0.0.1', port, ca: pemOf(ours, root) };
  const etcd = connect({ ...options, ALPNProtocols: ['h2'] }).on('error', nothing);
  await once(etcd, 'data');
  const link = dial(network(brief, ours.certificate), address);
  const kept = dial(network(lasting, ours.certificate), address);
  const dialled = dial(network(lasting, ours.certificate), briefServer.address);
  t.same(await Promise.all([link.isOpen, kept.isOpen, dialled.isOpen]), [true, true, true]);

  const fire = (delayMs: number): void => {
    for (const { args } of timers()) if (args[1] === delayMs) (args[0] as () => void)();
  };
  fire(60_000);
  t.equal((await open2(sessions[0]!, '/')).headers[':status'], 200, 'not before');
  const ends = [closed(sessions[0]!), closed(etcd), link.ended];
  const { now } = Date;
  Date.now = () => now() + 2 * 3_600_000;
  t.teardown(() => void (Date.now = now));
  fire(60_000);
  await Promise.all(ends);
  t.same(dialled.events, ['stale']);
  fire(5_000);
  t.match(await dialled.ended, /certificate has expired/);
  t.same(kept.events, []);
  t.equal((await open2(sessions[1]!, '/')).headers[':status'], 200);
});

t.test("removing its server's CA ends the open connection of the etcd client", async (t) => {
  const server = createSecureServer(tlsOf(await leaf(ours))).listen(0, '127.0.0.1');
  server.on('stream', (stream: ServerHttp2Stream) => stream.on('error', nothing).respond());
  await once(server, 'listening');
  t.teardown(() => void server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  let tls = { authority: ours.certificate };
  const client = http2Client(() => tls);
  let isGone = false;
  const connection = await client.connect(url, 30_000, () => (isGone = true));
  const watch = new Promise((onEnd) => connection.request({}, { onData: nothing, onEnd }));
  const trust = async (...authorities: TestCertificate[]) => {
    tls = { authority: pemOf(...authorities) };
    client.retireStale();
    await new Promise(setImmediate);
    return isGone;
  };
  t.notOk(await trust(ours, sibling), 'not for an added CA');
  const timers = t.capture(globalThis, 'setTimeout', setTimeout);
  t.ok(await trust(sibling), 'it takes no more requests');
  for (const { args } of timers()) (args[0] as () => void)();
  t.match(await watch, { kind: 'broken', reason: /no longer trusted/ });
});
