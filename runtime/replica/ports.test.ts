/** Separate peer and client ports, and who may connect to which. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { WsNetwork, type TlsIdentity } from '../../base/node';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import type { Protocol } from '../../base/ports/network';
import { connectStore } from '../store-entry';
import { Cluster } from '../../store/etcd/proto';
import {
  CLUSTER_ID,
  etcdCaller,
  newAuthority,
  planMembers,
  startMember,
  type Files,
} from './test-support/real-members';
import type { ReplicaPorts } from './ports';

const directory = t.testdir();
const LOCAL = { dnsNames: ['localhost'] };
const hostOf = (url = ''): string => url.replace(/^https?:\/\//, '');
const read = (path: string): string => readFileSync(path, 'utf8');

/** Whether the protocol's handler got the link: it then reacts to a malformed frame. */
function isServed(address: string, protocol: Protocol, files: Partial<Files>): Promise<boolean> {
  const [authority, certificate, key] = [files.ca, files.cert, files.key].map(
    (at) => at && read(at),
  );
  const identity = { authority, certificate, key } as TlsIdentity;
  const network = new WsNetwork({ security: { kind: 'tls', identity } });
  return new Promise((resolve) => {
    const link = network.dial(address, protocol, {
      onOpen: () => link.send(Uint8Array.of(255)),
      onFrame: () => undefined,
      onClose: ({ code }) => resolve(code === 1002 || code >= 4000),
    });
  });
}

function statusOf(url: string, { ca, cert, key }: Partial<Files>): Promise<number | undefined> {
  const tls = { ca: ca && read(ca), cert: cert && read(cert), key: key && read(key) };
  return new Promise((resolve) => {
    const request = get(url, { ...tls, agent: false }, (got) => resolve(got.resume().statusCode));
    request.on('error', () => resolve(undefined));
  });
}

t.test('three members with separate ports and CAs, and ordinary certificates', async (t) => {
  const dataDir = join(directory, 'three');
  const peer = await (await newAuthority(directory, 'peers'))('peer');
  const server = await (await newAuthority(directory, 'clients'))('server', LOCAL);
  const members = await planMembers(3);
  const start = ({ name, address }: (typeof members)[number]): ReturnType<typeof startMember> => {
    const ports: ReplicaPorts = {
      peer: { listenUrls: [`https://${address}`], tls: peer },
      client: {
        listenUrls: ['http://127.0.0.1:0', 'https://127.0.0.1:0'],
        tls: { cert: server.cert, key: server.key },
      },
    };
    return startMember(t, { name, dataDir, members, ports });
  };
  const started = await Promise.all(members.map(start));
  const urls = started.map(({ clientUrls = [] }) => clientUrls);
  const secure = urls.map((each) => hostOf(each[1]));
  const clients = secure.map((at) => connectStore({ endpoints: [at], ca: server.ca }));
  t.teardown(() => clients.forEach((client) => client.close()));
  for (const client of clients) {
    const { leaseId } = await client.grantLease(60);
    t.match(await client.keepAliveLease(leaseId), { ttlSeconds: 60 }, 'followers forward it');
  }
  const listAt = async (address: string): Promise<unknown> => {
    const list = await etcdCaller(t, address).ask(Cluster.memberList, {});
    const sorted = [...list.members].sort((a, b) => a.name.localeCompare(b.name));
    return sorted.map(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls]);
  };
  const expected = members.map(({ address }, index) => [
    `https://${address}`,
    ...(urls[index] ?? []),
  ]);
  t.same(await listAt(hostOf(urls[0]?.[0])), expected);

  const peerPort = members[0]?.address ?? '';
  const clientPort = secure[0] ?? '';
  for (const protocol of ['raft', 'snapshot'] as const) {
    t.ok(await isServed(peerPort, protocol, peer));
    t.notOk(await isServed(clientPort, protocol, server), `no ${protocol} on a client port`);
    t.notOk(await isServed(peerPort, protocol, { ...server, ca: peer.ca }), 'the other CA');
  }
  t.equal(await statusOf(`https://${peerPort}/v3/kv/range`, peer), 404, 'no etcd API for peers');
  const lost = connectStore({ endpoints: [peerPort], ...peer });
  await t.rejects(lost.get('a'), /This is a peer port/);
  lost.close();

  await started[0]?.close();
  t.ok(await clients[0]?.put('a', '1'), 'the client has learned the other https URLs');
  await Promise.all(started.map((member) => member.close()));
  const alone = await start(members[0] as never);
  // Without a majority, only the native protocol responds.
  await using client = connectStore({ endpoints: [hostOf(alone.clientUrls?.[1])], ca: server.ca });
  const list = (await client.memberList()).members
    .toSorted((a, b) => a.name.localeCompare(b.name))
    .map(({ address, clientUrls = [] }) => [`https://${address}`, ...clientUrls.toSorted()]);
  t.same(list.slice(1), expected.slice(1), 'the URLs of stopped members survive a restart');
});

t.test('certificates are checked as etcd checks them, and reloaded', async (t) => {
  const issue = await newAuthority(directory, 'checks');
  const own = await issue('peer');
  const members = await planMembers(1);
  const address = members[0]?.address ?? '';
  const reasons: unknown[] = [];
  const warn = (_message: string, fields?: LogFields): unknown => reasons.push(fields?.['reason']);
  const ports: ReplicaPorts = {
    peer: { listenUrls: [`https://${address}`], tls: { ...own, allowedCommonNames: ['peer'] } },
    client: {
      listenUrls: ['https://127.0.0.1:0'],
      tls: { ...own, allowedHostnames: ['app.test'] },
    },
    metricsUrls: ['https://127.0.0.1:0'],
  };
  const options = { name: 'm0', dataDir: join(directory, 'one'), members, ports };
  const member = await startMember(t, options, { ...nullLogger, warn });
  const peers = [
    [await issue('other'), false],
    [await issue('peer', { ipAddresses: ['127.0.0.9'] }), false],
    [await issue('peer', { ipAddresses: [], ...LOCAL }), true],
    [await issue('peer', { ipAddresses: [] }), false],
    [{ ca: own.ca }, false],
  ] as const;
  for (const [files, expected] of peers) t.equal(await isServed(address, 'raft', files), expected);
  t.equal(reasons.find(Boolean), `the certificate's common name "other" is not allowed`);

  const pages = [`${member.clientUrls?.[0]}/version`, `https://${member.metrics}/metrics`];
  const app = await issue('app', { dnsNames: ['app.test'] });
  for (const url of pages) {
    t.equal(await statusOf(url, app), 200);
    t.equal(await statusOf(url, own), undefined, 'not an allowed host');
    t.equal(await statusOf(url, { ca: own.ca }), undefined, 'a CA file demands a certificate');
  }
  const next = await newAuthority(directory, 'next');
  const renewed = await next('peer');
  const nextApp = await next('app', { dnsNames: ['app.test'] });
  for (const file of ['ca', 'cert', 'key'] as const) copyFileSync(renewed[file], own[file]);
  await member.renewCertificates();
  t.ok(await isServed(address, 'raft', renewed));
  for (const url of pages) t.equal(await statusOf(url, nextApp), 200);
});

t.test("with one CA for both sides, a client's certificate is no peer's", async (t) => {
  const issue = await newAuthority(directory, 'both');
  const tls = await issue('peer');
  const members = await planMembers(1);
  const address = members[0]?.address ?? '';
  const warnings: string[] = [];
  const ports: ReplicaPorts = {
    peer: { listenUrls: [`https://${address}`], tls, skipClientSanVerification: true },
    client: { listenUrls: ['https://127.0.0.1:0'], tls: { ...tls, clientCertAuth: true } },
  };
  const options = { name: 'm0', dataDir: join(directory, 'both'), members, ports };
  await startMember(t, options, { ...nullLogger, warn: (message) => warnings.push(message) });
  t.match(warnings.join(), /the same CA.*--peer-cert-allowed-cn/);
  const clients = [
    await issue('eve', { usages: ['client'] }),
    await issue('eve', { ipAddresses: [] }),
  ];
  for (const protocol of ['raft', 'snapshot', 'kv'] as const) {
    t.ok(await isServed(address, protocol, tls));
    for (const files of clients) t.notOk(await isServed(address, protocol, files), protocol);
  }
});

t.test('unusable ports are rejected, and leave nothing open', async (t) => {
  const members = await planMembers(1);
  const peer = { listenUrls: [`http://${members[0]?.address}`] };
  const tls = { cert: 'a', key: 'b', clientCertAuth: true };
  const cases = [
    [{ listenUrls: ['127.0.0.1:0'] }, /https:..host:port, got "127.0.0.1:0"/],
    [{ listenUrls: [] }, /at least one peer URL and one client URL/],
    [{ listenUrls: ['https://127.0.0.1:0'] }, /requires a client certificate and key/],
    [{ listenUrls: ['https://127.0.0.1:0'], tls }, /requires a trusted client CA file/],
    [peer, /address already in use/],
  ] as const;
  for (const [client, message] of cases) {
    const options = { name: 'm0', dataDir: join(directory, 'bad'), members };
    await t.rejects(startMember(t, { ...options, ports: { peer, client } }), message);
  }
});

t.test('on a shared port, only a certificate with the peer name acts as a peer', async (t) => {
  const issue = await newAuthority(directory, 'shared');
  const own = await issue('m0', { dnsNames: ['m0', `peer.${CLUSTER_ID}`] });
  const members = await planMembers(1);
  const address = members[0]?.address ?? '';
  const options = { name: 'm0', dataDir: join(directory, 'shared'), members, ...own };
  await startMember(t, { ...options, clientCertOptional: true });
  const foreign = await (await newAuthority(directory, 'foreign'))('m0', LOCAL);
  const cases = [
    [own, [true, true]],
    [await issue('m0', { dnsNames: ['m0'] }), [false, true]],
    [{ ca: own.ca }, [false, true]],
    [{ ...foreign, ca: own.ca }, [false, false]],
  ] as const;
  for (const [files, expected] of cases) {
    t.same(
      [await isServed(address, 'raft', files), await isServed(address, 'kv', files)],
      expected,
    );
  }
});

t.test(
  '`defragmented` is logged only if no file has the value, and no copy was put aside',
  async (t) => {
    const dataDir = join(directory, 'copies');
    let line = Promise.withResolvers<unknown>();
    const log = (message: string, fields?: LogFields): void => {
      if (/defragmented|erased/.test(message)) line.resolve(fields?.['paths'] ?? message);
    };
    const options = { name: 'm0', dataDir, members: await planMembers(1), insecurePlaintext: true };
    const { replica } = await startMember(t, options, { ...nullLogger, info: log, warn: log });
    const erase = async (): Promise<unknown> => {
      line = Promise.withResolvers();
      await replica.kv.retained.erase();
      return line.promise;
    };
    const secret = 'Zq8vK1x-3mTw7Rj_bN5yHc0';
    const filesWithSecret = (): string[] =>
      readdirSync(join(dataDir, 'm0'), { recursive: true, withFileTypes: true })
        // Closing any descriptor of that file would release LevelDB's lock.
        .filter((entry) => entry.isFile() && !/^LOCK$|^spare/.test(entry.name))
        .map((entry) => join(entry.parentPath, entry.name))
        .filter((path) => readFileSync(path).includes(secret));
    const put = (value: string) => {
      const write = { key: utf8('k'), value: utf8(value), leaseId: NO_ID, withPrevious: false };
      return replica.kv.txn({ compare: [], success: [{ kind: 'put', ...write }], failure: [] });
    };
    await put(secret);
    t.match(filesWithSecret().join(), /\.wal\b/);
    await put('changed');
    await replica.kv.compact((await put('later')).revision);
    t.equal(await erase(), 'defragmented');
    t.same(filesWithSecret(), []);

    const beside = ['m0.before-recovery-2', 'member.before-keelson', `removed-a-${CLUSTER_ID}`];
    const copies = ['m0/state/damaged', 'm0/wal.damaged-1', 'm0/wal/a.broken', ...beside].map(
      (it) => join(dataDir, it),
    );
    for (const path of [...copies, join(dataDir, 'm1.unused')]) mkdirSync(path);
    writeFileSync(join(dataDir, 'member'), 'the notice for etcd');
    t.equal(await erase(), copies.join(', '));
    for (const path of copies) rmSync(path, { recursive: true });
    t.equal(await erase(), 'defragmented');
  },
);
