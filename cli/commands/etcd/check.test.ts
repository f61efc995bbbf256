/** `keelson etcd check` beside the etcd on PATH, which keeps running. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import t, { type Test } from 'tap';
import { RealClock } from '../../../base/node';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { whyUnusable } from '../../../cluster-test/differential/etcd/etcd-oracle';
import { planEtcdCluster, startEtcd, startMember } from '../../../cluster-test/launch/etcd-process';
import { run } from '../../../cluster-test/launch/kubectl';
import { KEELSON } from '../../../cluster-test/launch/process-cluster';
import { checkOwnCertificate, checkPeerCertificates } from '../../../admin/etcd-check/certificates';
import { checkMove } from '../../../admin/etcd-check/check-move';
import { newAuthority, type Files } from '../../../runtime/replica/test-support/real-members';

const directory = t.testdir({ tmp: {} });
const scratch = join(directory, 'tmp');

t.setTimeout(300_000);

async function check(backup: string, ...flags: string[]) {
  const args = [KEELSON, 'etcd', 'check', backup, ...flags];
  return run(process.execPath, args, { env: { TMPDIR: scratch } });
}

t.test('a running member is checked', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startEtcd('etcd', ['--max-request-bytes=10485760']);
  t.teardown(() => etcd.close());
  const put = async (key: string, bytes: number): Promise<void> => {
    const body = JSON.stringify({ key: btoa(key), value: Buffer.alloc(bytes).toString('base64') });
    const response = await fetch(`${etcd.url}/v3/kv/put`, { method: 'POST', body });
    t.equal(response.status, 200, await response.text());
  };
  const etcdctl = (...args: string[]) =>
    execFileSync('etcdctl', ['--endpoints', etcd.url, ...args], { stdio: 'pipe' });
  const save = (name: string): string => {
    etcdctl('snapshot', 'save', join(directory, name));
    return join(directory, name);
  };
  await put('small', 10);
  await put('large', 200_000);
  const backup = save('good.db');
  const member = [
    '--name=m0',
    `--data-dir=${etcd.dataDir}`,
    `--initial-advertise-peer-urls=${etcd.peerUrl}`,
  ];

  const good = await check(backup, ...member, '--snapshot-count=5');
  t.equal(good.exitCode, 0, good.stdout + good.stderr);
  t.match(good.stdout, /^WARN +settings: Without effect: --snapshot-count/m);
  t.match(good.stdout, /^ok +members: .* m0$/m);
  t.match(good.stdout, /^ok +data: Converting 2 keys, .* took \d+ s/m);
  t.match(good.stdout, /^ok +data: The conversion needs \d+ MiB/m);
  t.notMatch(good.stdout, '"large"');
  t.match(good.stdout, 'can move if you accept each WARN');

  const unread = spawn(process.execPath, [KEELSON, 'etcd', 'check', 'missing.db', ...member], {
    stdio: ['ignore', 'pipe', 'ignore'],
    env: { ...process.env, TMPDIR: scratch },
  });
  unread.stdout.destroy();
  t.equal((await once(unread, 'exit'))[0], 1, 'it fails also if its stdout is closed');

  const stale = `--initial-cluster=m0=${etcd.peerUrl},gone=http://127.0.0.1:1`;
  const bad = await check(
    backup,
    ...member,
    stale,
    '--max-request-bytes=100000',
    '--quota-backend-bytes=1000',
  );
  t.equal(bad.exitCode, 1);
  t.match(bad.stdout, /^FAIL +members: .*gone=.*but etcd's is m0=/m);
  t.match(bad.stdout, /^WARN +data: Key "large" \(200005 bytes\) .*--max-request-bytes/m);
  t.match(bad.stdout, /^FAIL +data: The store would be full/m);

  const [kept, deleted] = ['kept', 'deleted'].map((name) => name.padEnd(70_000, '.'));
  for (const key of [kept!, deleted!]) await put(key, 1);
  etcdctl('del', '--prefix', 'deleted');
  const rejected = await check(save('long-keys.db'), ...member, '--proxy=on');
  t.match(rejected.stdout, /^FAIL +settings: .*--proxy/m);
  t.match(rejected.stdout, /^FAIL +data: .*Too large: "kept\.+" \(70001 bytes\)/m);

  const alone = await check(backup, ...member, '--initial-advertise-peer-urls=http://127.0.0.1:1');
  t.match(alone.stdout, /^WARN +members: .*but etcd's is m0=/m);

  const damaged = readFileSync(backup);
  damaged[damaged.length - 100]! ^= 1;
  writeFileSync(join(directory, 'damaged.db'), damaged);
  t.match(
    (await check(join(directory, 'damaged.db'), ...member)).stdout,
    /^FAIL +data: .*corrupt/m,
  );
  t.match((await check(etcd.dataDir, ...member)).stdout, /^FAIL +data: .*not a whole file/m);

  // A learner leaves etcd its quorum, and has no name until it starts.
  etcdctl('member', 'add', 'm1', '--learner', '--peer-urls=http://127.0.0.1:1');
  const named = readFileSync(save('two.db'), 'latin1').replaceAll(
    '"isLearner":true',
    '"name":"m1"'.padEnd(16),
  );
  writeFileSync(join(directory, 'two.db'), named, 'latin1');
  const moved = `--initial-cluster=m0=${etcd.peerUrl},m1=http://127.0.0.1:2`;
  t.match(
    (await check(join(directory, 'two.db'), ...member, moved)).stdout,
    /^FAIL +members: .*m1=\S+:2, but etcd's is .*m1=\S+:1\./m,
  );
  t.same(readdirSync(etcd.dataDir), ['member'], 'the data directory is as it was');
  t.same(readdirSync(scratch), [], 'and no copy of the data remains');
});

t.test(
  'a restored etcd has only its new members',
  { skip: whyUnusable('etcd') ?? false },
  async (t) => {
    const etcdctl = (...args: string[]) => execFileSync('etcdctl', args, { stdio: 'pipe' });
    const first = join(directory, 'first.db');
    const second = join(directory, 'second.db');
    const former = await startEtcd('etcd');
    t.teardown(() => former.close());
    etcdctl('--endpoints', former.url, 'snapshot', 'save', first);
    const [planned] = await planEtcdCluster(1);
    const peerUrl = planned!.peerUrl.replace('http:', 'https:');
    const member = [
      '--name=new',
      `--data-dir=${join(directory, 'restored')}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=new=${peerUrl}`,
    ];
    etcdctl('snapshot', 'restore', first, ...member);
    const { ca, cert, key } = await (await newAuthority(directory, 'peers'))('peer');
    member.push(
      `--peer-cert-file=${cert}`,
      `--peer-key-file=${key}`,
      `--peer-trusted-ca-file=${ca}`,
    );
    const cluster = [{ ...planned!, name: 'new', peerUrl }];
    const etcd = await startMember(cluster, 0, { command: 'etcd', flags: member });
    t.teardown(() => etcd.close());
    etcdctl('--endpoints', etcd.url, 'snapshot', 'save', second);
    const { stdout } = await check(second, ...member, `--listen-peer-urls=${peerUrl}`);
    t.match(stdout, /^ok +members: The new cluster would have new$/m);
  },
);

t.test("keelson's directory may be a new volume", async (t) => {
  const dataDir = join(directory, 'with-volume');
  const levelsWith = async (...entries: string[]) => {
    for (const entry of entries) mkdirSync(join(dataDir, 'keelson', entry), { recursive: true });
    const member = { bootstrap: { dataDir } } as Parameters<typeof checkMove>[1];
    for await (const [topic, findings] of checkMove(dataDir, member, { scratch, clock })) {
      if (topic === 'directory') return findings.map(({ level }) => level);
    }
    return undefined;
  };
  const clock = new RealClock();
  t.same(await levelsWith('lost+found', '.snapshot', '.zfs'), ['warn'], 'etcd has no data there');
  t.same(await levelsWith('mine'), ['fail']);
});

async function peerWith(t: Test, { cert, key }: Files): Promise<string> {
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) =>
    socket.on('error', () => undefined).resume(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

t.test('certificates are checked against the names of the members', async (t) => {
  const pki = join(directory, 'pki');
  mkdirSync(pki);
  const issue = await newAuthority(pki, 'ca');
  const issueOther = await newAuthority(pki, 'other');
  const tls = { ...(await issue('member')), allowedCommonNames: ['member'] };
  const own = (side: 'peer' | 'client', url: string) => [
    ...checkOwnCertificate(side, tls, [url], Date.now()),
  ];
  t.match(own('peer', 'https://127.0.0.1:2380'), [{ level: 'ok' }]);
  t.match(own('peer', 'https://renamed:2380'), [{ level: 'fail', text: /not valid for renamed/ }]);
  t.match(own('client', 'https://[::1]:2379'), [{ level: 'warn', text: /not valid for ::1/ }]);
  const withList = { ...tls, crl: tls.key };
  t.throws(() => [...checkOwnCertificate('client', withList, [], 0)], /revocation list/);
  const withoutTls = checkPeerCertificates({ listenUrls: [] }, ['https://a:1'], new RealClock());
  t.match((await withoutTls.next()).value, { level: 'warn' });
  const peers = [
    [await issue('member'), /^ok /],
    [await issue('member', { ipAddresses: ['10.0.0.9'] }), /^fail .*ALTNAME/],
    [await issue('127.0.0.1', { ipAddresses: [] }), /^fail .*common name.*reissue .* IP:127.0.0.1/],
    [await issueOther('member'), /^fail .*UNABLE_TO_VERIFY/],
    [await issue('stranger'), /^fail .*"stranger" is not allowed/],
  ] as const;
  const urls = await Promise.all(peers.map(([files]) => peerWith(t, files)));
  const lines: string[] = [];
  const all = [...urls, (await reserveAddress()).replace(/^/, 'https://')];
  for await (const { level, text } of checkPeerCertificates(
    { listenUrls: [], tls },
    all,
    new RealClock(),
  )) {
    lines.push(`${level} ${text}`);
  }
  t.match(lines, [...peers.map(([, expected]) => expected), /^warn .*not checked: .*ECONNREFUSED/]);
});
