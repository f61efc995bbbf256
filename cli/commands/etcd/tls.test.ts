/** etcd's TLS and listener settings, from the flags to real handshakes. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, get, type RequestOptions } from 'node:https';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { hangFile } from '../../../base/test-support/hang-file';
import { pollUntil } from '../../../base/test-support/wait';
import { nullLogger, type LogFields } from '../../../base/ports/logger';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { rejectionLog } from '../../../runtime/replica/rejection-log';
import { planCluster, startFromFlags, type Flags, type Member } from './test-support/members';
import { CA, OpenSslPki, type Pair } from './test-support/openssl-pki';

const directory = t.testdir();
const pki = new OpenSslPki(directory);
const hasOpenssl = /^OpenSSL [3-9]/.test(String(spawnSync('openssl', ['version']).stdout));
const needsOpenssl = { skip: !hasOpenssl && 'OpenSSL 3 is not installed' };
const SERVING = /serving clients/;
const newRoot = (name = 'root') => pki.issue(undefined, { name, extensions: CA });

function filesOf(prefix: string, { cert, key }: Pair, ca?: Pair): Flags {
  return {
    [`${prefix}cert-file`]: cert,
    [`${prefix}key-file`]: key,
    ...(ca && { [`${prefix}trusted-ca-file`]: ca.cert }),
  };
}

/** Founders must all reach each other, which the certificates under test may prevent. */
async function found(t: Test, planned: readonly Flags[]): Promise<void> {
  const quick = { 'heartbeat-interval': '20', 'election-timeout': '200' };
  const founders = planned.map((flags) => startFromFlags(t, { ...flags, ...quick }));
  for (const founder of await Promise.all(founders)) await founder.close();
}

async function startAll(t: Test, ...changes: Flags[]): Promise<Member[]> {
  const planned = await planCluster(directory, changes.length);
  if (planned.length > 1) await found(t, planned);
  const members: Member[] = [];
  for (const [index, flags] of planned.entries()) {
    members.push(await startFromFlags(t, { ...flags, ...changes[index] }));
  }
  return members;
}

async function startOne(t: Test, flags: Flags) {
  const [member] = await startAll(t, flags);
  return { ...member!, url: member!.clientUrls![0]!, peerUrl: `https://${member!.addresses[0]}` };
}

function isAdmitted(url: string, pair?: Pair, options: RequestOptions = {}): Promise<boolean> {
  const own = pair && { cert: readFileSync(pair.cert), key: readFileSync(pair.key) };
  const lenient = { agent: false, rejectUnauthorized: false, ciphers: 'DEFAULT:@SECLEVEL=1' };
  return new Promise((resolve) => {
    const request = get(`${url}/version`, { ...lenient, ...own, ...options });
    request.on('response', (response) => response.resume().on('end', () => resolve(true)));
    request.on('error', () => resolve(false));
  });
}

t.test('members with auto-tls form a cluster, and keep their certificates', async (t) => {
  const planned = await planCluster(directory, 2);
  const members = await Promise.all(planned.map((flags) => startFromFlags(t, flags)));
  for (const member of members) await member.logged(SERVING);
  const fixtures = join(String(planned[0]!['data-dir']), 'fixtures');
  const pinned = { ca: readFileSync(join(fixtures, 'client/cert.pem')), rejectUnauthorized: true };
  await members[0]!.close();
  rmSync(join(fixtures, 'peer/key.pem'));
  const again = await startFromFlags(t, planned[0]!);
  await again.logged(SERVING);
  t.ok(await isAdmitted(again.clientUrls![0]!, undefined, pinned));
});

t.test('cipher-suites restricts TLS 1.2 on every port', async (t) => {
  const member = await startOne(t, {
    'cipher-suites':
      'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305',
    'listen-metrics-urls': 'https://127.0.0.1:0',
  });
  const suites = {
    'AES256-GCM-SHA384': true,
    'CHACHA20-POLY1305': true,
    'AES128-GCM-SHA256': false,
  };
  for (const url of [member.url, member.peerUrl, `https://${member.metrics}`]) {
    for (const [suite, expected] of Object.entries(suites)) {
      const options = { maxVersion: 'TLSv1.2', ciphers: `ECDHE-ECDSA-${suite}` } as const;
      t.equal(await isAdmitted(url, undefined, options), expected, suite);
    }
    t.ok(await isAdmitted(url, undefined, { minVersion: 'TLSv1.3' }));
  }
  await member.logged(/client port 127.0.0.1 no shared cipher/);
});

t.test('a revocation list applies from the next handshake', needsOpenssl, async (t) => {
  const ca = newRoot();
  const middle = pki.issue(ca, { extensions: CA });
  const kept = pki.issue(ca);
  const lost = pki.issue(ca, { serial: 'F001' });
  const below = pki.issue(middle);
  const crl = pki.revoke(ca, []);
  const flags = { ...filesOf('', kept, ca), 'client-crl-file': crl };
  const member = await startOne(t, flags);
  // The agent resumes sessions.
  const agent = new Agent();
  const admitted = () =>
    Promise.all([kept, lost, below].map((pair) => isAdmitted(member.url, pair, { agent })));
  t.same(await admitted(), [true, true, true]);
  pki.revoke(ca, [lost.serial, middle.serial, ca.serial]);
  t.same(await admitted(), [true, false, false]);
  await member.logged(/\.crl revokes the certificate F001/);
  const hanging = hangFile(crl);
  t.same(await admitted(), [true, false, false], 'while the file hangs, its last content counts');
  t.same(await admitted(), [true, false, false]);
  const release = await hanging;
  await release();
  await pollUntil(() => isAdmitted(member.url, kept));
  const masked = pki.issue(middle);
  const twin = pki.expiredTwin(middle, ca);
  writeFileSync(masked.cert, readFileSync(masked.cert, 'utf8').replace(/-END.*\n/, `$&${twin}`));
  t.notOk(await isAdmitted(member.url, masked), 'an earlier issue does not hide the revoked one');
  await member.logged(/revocation cannot be checked/);
  const many = Array.from({ length: 4_000 }, (_, index) => String(100_000 + index));
  pki.revoke(ca, [...many, lost.serial], 'DER');
  t.same(await admitted(), [true, false, true]);
  copyFileSync(pki.revoke(middle, [middle.serial]), crl);
  t.same(await admitted(), [true, true, true], 'a CA may have the number of one that it revoked');
  for (const text of ['', readFileSync(crl).subarray(0, 150), readFileSync(ca.cert)]) {
    writeFileSync(crl, text);
    t.same(await admitted(), [false, false, false]);
  }
  await t.rejects(startOne(t, flags), /Cannot use the revocation list .*\.crl/);
});

t.test('a revoked member is neither admitted nor dialled', needsOpenssl, async (t) => {
  const ca = newRoot();
  const kept = pki.issue(ca);
  const lost = pki.issue(ca);
  const strict = { ...filesOf('peer-', kept, ca), 'peer-crl-file': pki.revoke(ca, [lost.serial]) };
  const [first, second] = await startAll(t, strict, filesOf('peer-', lost, ca));
  await t.resolves(first!.logged(/peer port .* revokes the certificate/));
  await t.resolves(first!.logged(/handshake with a peer failed .* revokes the certificate/));
  await second!.close();
});

t.test('members dial with a separate certificate, and reload it', needsOpenssl, async (t) => {
  const ca = newRoot();
  const recipe = { extensions: 'extendedKeyUsage=clientAuth', hasNoHost: true };
  const dialling = pki.issue(ca, recipe);
  const renewed = pki.issue(ca, recipe);
  const flags = {
    ...filesOf('peer-', pki.issue(ca, { extensions: 'extendedKeyUsage=serverAuth' }), ca),
    ...filesOf('peer-client-', dialling),
    ...filesOf('', pki.issue(ca), ca),
    'peer-crl-file': pki.revoke(ca, [dialling.serial]),
  };
  const members = await startAll(t, flags, flags);
  await members[0]!.logged(/same CA, so any client can act as a member/);
  await members[0]!.logged(/revokes the certificate/);
  for (const file of ['cert', 'key'] as const) copyFileSync(renewed[file], dialling[file]);
  for (const member of members) await member.renewCertificates();
  for (const member of members) await t.resolves(member.logged(SERVING));
});

t.test('a common name does not stand for a dialled host', needsOpenssl, async (t) => {
  const ca = newRoot();
  const named = pki.issue(ca, { name: 'localhost' });
  const files = filesOf('peer-', named, ca);
  const [first = {}, second = {}] = await planCluster(directory, 2);
  const other = String(second['listen-peer-urls']).replace('127.0.0.1', 'localhost');
  const cluster = { 'initial-cluster': `m0=${first['listen-peer-urls']},m1=${other}` };
  const own = { ...first, ...cluster };
  const peer = { ...second, ...cluster, 'initial-advertise-peer-urls': other };
  await found(t, [own, peer]);
  await startFromFlags(t, { ...peer, ...files });
  const member = await startFromFlags(t, { ...own, ...files });
  await t.resolves(
    member.logged(
      /handshake with a peer failed .*only as its common name.*reissue it .* DNS:localhost/,
    ),
  );
});

t.test("peers without a CA file use the system's", needsOpenssl, async (t) => {
  const ca = newRoot();
  const before = process.env;
  process.env = { SSL_CERT_FILE: ca.cert, SSL_CERT_DIR: 'none', PATH: before['PATH'] };
  t.teardown(() => void (process.env = before));
  const flags = filesOf('peer-', pki.issue(ca));
  const foreign = pki.issue(newRoot('other'));
  const strict = { ...flags, 'peer-client-cert-auth': true };
  const members = await startAll(t, flags, strict, filesOf('peer-', foreign));
  await members[1]!.logged(SERVING);
  await members[1]!.logged(/system's CAs, so .* can act as a member/);
  await members[0]!.logged(/unable to verify the first certificate/);
  const [open, guarded] = members.map(({ addresses }) => `https://${addresses[0]}`);
  t.ok(await isAdmitted(open!));
  t.same([await isAdmitted(guarded!), await isAdmitted(guarded!, foreign)], [false, false]);
});

t.test('a trial start names exactly the certificates that fail', needsOpenssl, async (t) => {
  const any = 'extendedKeyUsage=anyExtendedKeyUsage';
  const ca = pki.issue(undefined, { name: 'root', extensions: `${CA}\n${any}` });
  const leaf = (extensions: string, name = 'leaf') => pki.issue(ca, { extensions, name });
  const own = pki.issue(ca);
  const member = await startOne(t, filesOf('peer-', own, ca));
  const cases: (readonly [Pair, string?])[] = [
    [leaf('keyUsage=keyEncipherment,dataEncipherment'), 'reissue it with digitalSignature'],
    [leaf(any), 'reissue it with extendedKeyUsage=serverAuth,clientAuth'],
    [leaf('nsCertType=server'), 'reissue it without nsCertType'],
    [leaf('subjectKeyIdentifier=none\nauthorityKeyIdentifier=none', 'root'), 'another subject'],
    [pki.issue(leaf(`${CA}\n${any}`)), 'reissue that CA'],
    [leaf('authorityKeyIdentifier=keyid:always', 'root')],
    [leaf(`nsCertType=server,client,email\nkeyUsage=digitalSignature`)],
    [leaf(`${any},serverAuth,clientAuth`)],
    [pki.issue(ca, { key: 'rsa:1024' })],
  ];
  const two = { 'initial-cluster': 'm0=https://127.0.0.1:1,m1=https://127.0.0.1:2' };
  const dataDir = join(directory, 'etcd');
  mkdirSync(join(dataDir, 'member'), { recursive: true });
  for (const [pair, remedy] of cases) {
    t.equal(await isAdmitted(member.peerUrl, pair), remedy === undefined, pair.cert);
    const trial = startOne(t, { ...filesOf('peer-', pair, ca), 'data-dir': dataDir, ...two });
    const problem = new RegExp(`Keep etcd running.*${pair.serial}\\.crt .*${remedy}`);
    await t.rejects(trial, remedy === undefined ? /holds etcd's data/ : problem);
  }
  t.notOk(existsSync(join(dataDir, 'keelson')));
  await member.logged(/peer port 127.0.0.1 .* keyUsage=digitalSignature/);
  for (const file of ['cert', 'key'] as const) copyFileSync(cases[0]![0][file], own[file]);
  await member.renewCertificates();
  await member.logged(/keeping the previous ones .* without digitalSignature/);
  const loneTrial = startOne(t, { ...filesOf('peer-', own, ca), 'data-dir': dataDir });
  await t.rejects(loneTrial, /keelson snapshot restore/);
  const alone = await startOne(t, filesOf('peer-', own, ca));
  for (const line of [/without digitalSignature/, SERVING]) await alone.logged(line);
});

t.test('a failed handshake is logged with its address and reason', needsOpenssl, async (t) => {
  const ca = newRoot();
  const member = await startOne(t, {
    ...filesOf('', pki.issue(ca), ca),
    'tls-min-version': 'TLS1.3',
  });
  const attempts = {
    'did not return a certificate': () => isAdmitted(member.url),
    'not from a trusted CA': () => isAdmitted(member.url, pki.issue(newRoot('other'))),
    'unsupported protocol': () => isAdmitted(member.url, undefined, { maxVersion: 'TLSv1.2' }),
    'does not use TLS': () => fetch(member.url.replace('https', 'http')).catch(() => false),
  };
  for (const [reason, attempt] of Object.entries(attempts)) {
    t.notOk(await attempt());
    await member.logged(new RegExp(`client port 127.0.0.1 .*${reason}`));
  }
});

t.test('repeated failures are counted, and hide no other reason', (t) => {
  const clock = new ManualClock();
  const lines: string[] = [];
  const warn = (_: string, fields: LogFields = {}) => lines.push(Object.values(fields).join());
  const log = rejectionLog('rejected', { clock, logger: { ...nullLogger, warn } });
  for (const address of 'aabcde') log(address, 'closed');
  log('a', 'expired');
  clock.advance(10_000);
  log('e', 'closed');
  t.same(lines, ['a,closed', 'b,closed,1', 'c,closed', 'a,expired,2', 'e,closed']);
  for (let i = 0; i < 100; i++) log('a', `reason ${i}`);
  t.equal(lines.length, 24);
  t.end();
});

t.test('a wildcard covers both address families, and /v2 says why it fails', async (t) => {
  const interfaces = Object.values(networkInterfaces()).flat();
  const ipv6 = interfaces.some((each) => each?.address === '::1') ? ['[::1]'] : [];
  for (const hosts of [['0.0.0.0'], ['[::]'], ['0.0.0.0', ...ipv6]]) {
    const [flags] = await planCluster(directory, 1);
    const { port } = new URL(String(flags!['listen-client-urls']));
    const urls = hosts.map((host) => `http://${host}:${port}`).join();
    const member = await startFromFlags(t, { ...flags, 'listen-client-urls': urls });
    await member.logged(SERVING);
    for (const host of ['127.0.0.1', ...ipv6]) {
      const response = await fetch(`http://${host}:${port}/v2/keys/a`, { method: 'PUT' });
      t.match([response.status, await response.text()], [404, /does not serve etcd's v2 API/]);
    }
  }
});
