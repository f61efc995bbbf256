/** Members in this process change their URLs one at a time, also in awkward orders. */
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { builtPath } from '../../../base/node/package-info';
import { clusterStatus } from '../../../admin/status';
import { checkPeerSource } from '../../../runtime/replica/port-tls';
import {
  etcdCaller,
  newAuthority,
  planMembers,
} from '../../../runtime/replica/test-support/real-members';
import { connectStore } from '../../../runtime/store-entry';
import { Cluster, KV, Lease } from '../../../store/etcd/proto';
import { startFromFlags, type Flags, type Member } from './test-support/members';
import { OpenSslPki } from './test-support/openssl-pki';

t.setTimeout(300_000);

const directory = t.testdir();
const issued = newAuthority(directory, 'ca').then((issue) =>
  issue('member', { dnsNames: ['localhost'] }),
);
let clusters = 0;

/** `urlsOf` gets three free addresses. Every member has peer certificates, used or not. */
async function plan(t: Test, count: number, urlsOf: (at: string[], index: number) => string[]) {
  const { ca, cert, key } = await issued;
  const free = (await planMembers(4 * count)).map(({ address }) => address);
  const root = join(directory, String(clusters++));
  const members = Array.from({ length: count }, (_, index) => {
    const [client = '', ...at] = free.slice(4 * index, 4 * index + 4);
    const name = `m${index}`;
    const urls = urlsOf(at, index);
    let running: Member | undefined;
    let flags: Flags = {
      name,
      'data-dir': join(root, name),
      'election-timeout': '500',
      'peer-cert-file': cert,
      'peer-key-file': key,
      'peer-trusted-ca-file': ca,
      'listen-peer-urls': urls.join(),
      'initial-advertise-peer-urls': urls.join(),
      'listen-client-urls': `http://${client}`,
      'advertise-client-urls': `http://${client}`,
    };
    const stop = async () => running?.close();
    const start = async (changes: Flags = {}) => {
      await stop();
      flags = { 'initial-cluster': cluster, ...flags, ...changes };
      running = await startFromFlags(t, flags);
      await running.logged(/serving clients/);
      return running;
    };
    const etcd = () => etcdCaller(t, client);
    const list = async () => {
      const { members: all } = await etcd().ask(Cluster.memberList, { linearizable: true });
      return [...all].sort((a, b) => a.name.localeCompare(b.name));
    };
    const update = async (other: string, ...peerUrls: string[]) => {
      const { memberId } = (await list()).find((each) => each.name === other)!;
      return etcd().ask(Cluster.memberUpdate, { memberId, peerUrls });
    };
    const listed = async () => (await list()).map(({ peerUrls }) => peerUrls);
    return { name, at, urls, client, dataDir: join(root, name), start, stop, etcd, update, listed };
  });
  const cluster: string = members
    .flatMap(({ name, urls }) => urls.map((url) => `${name}=${url}`))
    .join();
  return members;
}

const plain = ([address]: string[]) => [`http://${address}`];
t.test(
  'a member that was down during its own update, or that of others, finds them (N12)',
  async (t) => {
    const members = await plan(t, 3, plain);
    const a = members[0]!;
    const b = members[1]!;
    const c = members[2]!;
    await Promise.all(members.map((each) => each.start()));
    await c.stop();
    await t.rejects(a.update('m2', `https://${b.at[0]}`), /Peer URLs already exists/);
    t.same(await a.listed(), [a.urls, b.urls, c.urls], 'a rejected update changes nothing');
    await a.update('m2', `https://${c.at[1]}`);
    await c.start({ 'listen-peer-urls': `https://${c.at[1]}` });
    t.same(await c.listed(), [a.urls, b.urls, [`https://${c.at[1]}`]]);

    await c.stop();
    for (const each of [a, b]) {
      const url = `https://${each.at[1]}`;
      await each.update(each.name, url);
      await each.start({ 'listen-peer-urls': url });
    }
    await c.start();
    t.same(
      await c.listed(),
      members.map(({ at }) => [`https://${at[1]}`]),
    );
  },
);

t.test('a member listens with TLS too, before its peers know', async (t) => {
  const members = await plan(t, 2, plain);
  const a = members[0]!;
  const b = members[1]!;
  await Promise.all(members.map((each) => each.start()));
  const { leaseId } = await a.etcd().ask(Lease.grant, { ttl: 600 });
  await a.update('m1', `http://${b.at[1]}`);
  await b.update('m0', `http://${a.at[1]}`);
  for (const each of members) {
    const left = await each.etcd().ask(Lease.timeToLive, { leaseId });
    t.ok(left.ttl > 0, 'calls are forwarded to a leader that has not moved yet');
  }
  await b.start({ 'listen-peer-urls': `http://${b.at[1]}` });
  const urls = [`http://${a.at[1]}`, `https://${a.at[2]}`];
  await a.start({ 'listen-peer-urls': urls.join() });
  await a.update('m0', ...urls);
  await a.start({ 'listen-peer-urls': urls[1]! });
  t.same(await b.listed(), [urls, [`http://${b.at[1]}`]], 'it is dialled at the URL that works');
});

t.test('updates at the same time do not undo each other', async (t) => {
  const members = await plan(t, 3, plain);
  await Promise.all(members.map((each) => each.start()));
  const urls = members.map(({ at }, index) => [`${index === 2 ? 'http' : 'https'}://${at[1]}`]);
  await Promise.all(members.map((each, index) => each.update(each.name, ...urls[index]!)));
  t.same(await members[0]!.listed(), urls);
});

t.test('first and added members may have several URLs, and different schemes', async (t) => {
  const members = await plan(t, 3, (at, index) =>
    index === 0 ? plain(at) : [`https://${at[0]}`, `https://${at[1]}`].sort(),
  );
  const a = members[0]!;
  const b = members[1]!;
  const c = members[2]!;
  const founders = { 'initial-cluster': `m0=${a.urls[0]},m1=${b.urls[0]},m1=${b.urls[1]}` };
  await Promise.all([a.start(founders), b.start({ ...founders, 'listen-peer-urls': b.urls[1]! })]);
  t.same(await a.listed(), [a.urls, b.urls]);
  const add = (peerUrls: string[]) => a.etcd().ask(Cluster.memberAdd, { peerUrls });
  await t.rejects(add([c.urls[0]!, b.urls[1]!]), /Peer URLs already exists/);
  for (const bad of [[], [c.urls.join()], [c.urls[0]!, 'unix://a:1']]) {
    await t.rejects(add(bad), /given member URLs are invalid/);
  }
  await add(c.urls);
  await c.start({ 'initial-cluster-state': 'existing' });
  t.same((await c.listed()).sort(), [a.urls, b.urls, c.urls].sort());
});

t.test('only an addition that is accepted gives the other members URLs', async (t) => {
  const [a, b] = await plan(t, 2, plain);
  const added = b!.at[1];
  await a!.start({ 'initial-cluster': `m0=${a!.urls[0]}` });
  const add = (url: string) =>
    a!.etcd().ask(Cluster.memberAdd, { peerUrls: [url], isLearner: true });
  const store = connectStore({ endpoints: [a!.client], insecurePlaintext: true });
  t.teardown(() => store.close());
  const stored = async () =>
    (await store.memberList()).members.map(({ address }) => address).sort();
  const { member } = await add(b!.urls[0]!);
  await t.rejects(add(`https://${added}`), /too many learner members/);
  t.same(await stored(), [a!.at[0], b!.at[0]].sort());
  await a!.etcd().ask(Cluster.memberRemove, { memberId: member!.memberId });
  await add(`https://${added}`);
  t.same(await stored(), [...a!.urls, `https://${added}`], 'the others get URLs too');
});

t.test('one client port serves both schemes', async (t) => {
  const { ca, cert, key } = await issued;
  const member = (await plan(t, 1, plain))[0]!;
  const urls = [`https://${member.client}`, `http://${member.client}`];
  const tls = { 'cert-file': cert, 'key-file': key, 'trusted-ca-file': ca };
  const unusable = { 'peer-cert-file': 'missing.crt' };
  const running = await member.start({ ...tls, ...unusable, 'listen-client-urls': urls.join() });
  await running.logged(/peers with an https URL cannot be dialled .*missing.crt/);
  for (const files of [undefined, { ca, cert, key }]) {
    await t.resolves(etcdCaller(t, member.client, files).ask(KV.put, { key: utf8('k') }));
  }
  await t.rejects(etcdCaller(t, member.client, { ca }).ask(KV.put, { key: utf8('k') }));
  for (const url of urls) {
    const { responses } = await clusterStatus({ dataDir: '', endpoints: [url], ca, cert, key });
    t.match(responses, [{ reachable: true }], url);
  }
  await t.rejects(clusterStatus({ dataDir: '', endpoints: urls }), /requires --ca/);
});

t.test('each endpoint is dialled with its own scheme', async (t) => {
  const { ca, cert, key } = await issued;
  const members = await plan(t, 2, plain);
  const a = members[0]!;
  const b = members[1]!;
  const urls = [`http://${a.client}`, `https://${b.client}`];
  const tls = { 'cert-file': cert, 'key-file': key, 'trusted-ca-file': ca };
  const secure = { ...tls, 'listen-client-urls': urls[1]!, 'advertise-client-urls': urls[1]! };
  await Promise.all([a.start(), b.start(secure)]);
  for (const endpoints of [urls, [...urls].reverse()]) {
    const { responses } = await clusterStatus({ dataDir: '', endpoints, ca, cert, key });
    t.match(responses, [{ reachable: true }, { reachable: true }]);
  }
});

t.test('a peer that resets its connection, and so has no address, is only rejected', async (t) => {
  const shown = new X509Certificate(readFileSync((await issued).cert));
  t.match(await checkPeerSource(shown, '?'), /not valid for \?/);
});

const cannotMount =
  spawnSync('unshare', ['--map-root-user', '--mount', '--net', 'true']).status !== 0;

t.test(
  'a wildcard covers the names of /etc/hosts',
  { skip: cannotMount && 'no namespaces' },
  (t) => {
    const extensions = 'subjectAltName=DNS:*.etcd.test';
    const { cert } = new OpenSslPki(directory).issue(undefined, { extensions, hasNoHost: true });
    const names = [
      'a.etcd.test',
      'b b.etcd.test',
      'c.zone.ETCD.test',
      'etcd.test',
      'eviletcd.test',
    ];
    const hosts = join(directory, 'hosts');
    writeFileSync(hosts, names.map((each, i) => `127.0.0.${i + 1} ${each}\n`).join(''));
    const script = `
    const { checkPeerSource } = require(${JSON.stringify(builtPath('runtime/replica/port-tls.js'))});
    const shown = new (require('crypto').X509Certificate)(${JSON.stringify(readFileSync(cert, 'utf8'))});
    Promise.all([1, 2, 3, 4, 5].map((n) => checkPeerSource(shown, '127.0.0.' + n)))
      .then((all) => console.log(all.map((reason) => reason === undefined).join()));`;
    const inside = [
      'sh',
      '-c',
      'mount --bind "$0" /etc/hosts && exec "$@"',
      hosts,
      process.execPath,
    ];
    const args = ['--map-root-user', '--mount', '--net', ...inside, '-e', script];
    t.equal(String(execFileSync('unshare', args)).trim(), 'true,true,true,false,false');
    t.end();
  },
);
