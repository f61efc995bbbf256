/** Members that start from etcd's settings, in this process and on real ports. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { pollUntil } from '../../../base/test-support/wait';
import { RAFT_PROFILES } from '../../../raft';
import type { Revision } from '../../../store';
import { Auth, Cluster, KV } from '../../../store/etcd/proto';
import { withStoppedMember } from '../../../backup/offline/open-member';
import { restoreCluster, restoreMember } from '../../../backup/restore/restore';
import { findMemberDirectory } from '../../../backup/restore/restore-source';
import { requireMemberFile, writeMemberFile } from '../../../setup/data-dir/member-file';
import { etcdCaller, newAuthority, planMembers } from '../../replica/test-support/real-members';
import { connectStore } from '../../store-entry';
import type { Bootstrap } from './establish-identity';
import { etcdIdentityOf } from '../../../setup/data-dir/etcd/identity';
import { etcdDigestOf } from '../../../setup/data-dir/etcd/other-data';
import { startEtcdMember } from './start-member';

const root = t.testdir();
const certificate = newAuthority(root, 'peers').then((issue) => issue('peer'));

async function planUrls(count: number): Promise<string[]> {
  return (await planMembers(count)).map(({ address }) => `https://${address}`);
}

/** Starts the member `m${index}` of those at `urls`. Its tokens expire at once. */
async function start(t: Test, urls: string[], index: number, changes: Partial<Bootstrap> = {}) {
  let onServing = (): void => undefined;
  const serving = new Promise<void>((resolve) => (onServing = resolve));
  const info = (message: string) => (message === 'serving clients' ? onServing() : undefined);
  const warnings: string[] = [];
  const logger: Logger = { ...nullLogger, info, warn: (message) => void warnings.push(message) };
  const url = urls[index]!;
  const bootstrap = {
    name: `m${index}`,
    dataDir: join(root, url.replace(/\D/g, '')),
    initialCluster: urls.map((each, i) => `m${i}=${each}`).join(),
    initialAdvertisePeerUrls: url,
    isExisting: false,
    discovery: [],
    ...changes,
  };
  const ports = {
    peer: { listenUrls: [url], tls: await certificate },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  const member = await startEtcdMember(
    { bootstrap, ports, tuning: { raft: RAFT_PROFILES.default, login: { tokenTtlMs: 0 } } },
    { clock: new RealClock(), random: systemRandom().random, logger },
  );
  t.teardown(() => member.close());
  const etcd = etcdCaller(t, member.clientUrls![0]!.replace('http://', ''));
  const roles = async () => {
    await serving;
    const { members } = await etcd.ask(Cluster.memberList, { linearizable: true });
    const roleOf = (at: string) => members.find(({ peerUrls }) => peerUrls[0] === at)?.isLearner;
    return urls.map((at) => ({ true: 'learner', false: 'voter' })[`${roleOf(at)!}`]);
  };
  const names = async (linearizable = true) => {
    const { members } = await etcd.ask(Cluster.memberList, { linearizable });
    return members.map(({ name }) => name).sort();
  };
  const put = (value: string) => etcd.ask(KV.put, { key: utf8('k'), value: utf8(value) });
  const get = async (revision = 0) => {
    await serving;
    return fromUtf8(
      (await etcd.ask(KV.range, { key: utf8('k'), revision: revision as Revision })).kvs[0]!.value,
    );
  };
  return { member, etcd, serving, roles, names, put, get, warnings, dataDir: bootstrap.dataDir! };
}

/** Starts a founder as 0.9.0 did, which asked no peer. */
function startUnasked(t: Test, urls: string[], index: number) {
  const dataDir = join(root, urls[index]!.replace(/\D/g, ''));
  const initialCluster = urls.map((each, i) => `m${i}=${each}`).join();
  const flags = { name: `m${index}`, initialCluster, initialAdvertisePeerUrls: urls[index]! };
  const { clusterId, memberId, name, members } = etcdIdentityOf(flags);
  mkdirSync(join(dataDir, 'keelson/wal'), { recursive: true });
  writeFileSync(join(dataDir, 'keelson/wal/not-empty'), '');
  writeMemberFile(join(dataDir, 'keelson'), { clusterId, memberId, name, members, phase: 'new' });
  return start(t, urls, index);
}

/** A name arrives with its member's handshake, which a quorum does not wait for. */
async function untilListed(member: { names(): Promise<string[]> }, names: string): Promise<void> {
  await pollUntil(async () => (await member.names()).join() === names, `the members are ${names}`);
}

function writeEtcdData(dataDir: string, content: string): void {
  rmSync(join(dataDir, 'member'), { recursive: true, force: true });
  mkdirSync(join(dataDir, 'member/snap'), { recursive: true });
  writeFileSync(join(dataDir, 'member/snap/db'), content);
}

/** A sole member that has stored `value`. */
async function stoppedMember(t: Test, value: string) {
  const urls = await planUrls(1);
  const { serving, put, member, dataDir } = await start(t, urls, 0);
  await serving;
  await put(value);
  await member.close();
  return { urls, dataDir, directory: join(dataDir, 'keelson') };
}

t.test('an added member ends as a voter, unless a learner was asked for', async (t) => {
  const urls = await planUrls(3);
  const existing = { isExisting: true };
  const first = await start(t, urls.slice(0, 1), 0);
  await first.serving;
  await t.rejects(start(t, urls.slice(0, 2), 1, existing), /Run etcdctl member add first/);
  await first.etcd.ask(Cluster.memberAdd, { peerUrls: [urls[1]!] });
  const second = await start(t, urls.slice(0, 2), 1, existing);
  t.same(await second.roles(), ['voter', 'voter']);
  await second.etcd.ask(Cluster.memberAdd, { peerUrls: [urls[2]!], isLearner: true });
  const third = await start(t, urls, 2, existing);
  t.same(await third.roles(), ['voter', 'voter', 'learner']);
  for (const each of [first, third]) await untilListed(each, 'm0,m1,m2');

  await third.member.close();
  const stale = { name: 'x', initialCluster: 'nonsense', discovery: ['--discovery-srv'] };
  const again = await start(t, urls, 2, stale);
  t.same(await again.roles(), ['voter', 'voter', 'learner'], 'data overrides the settings');
  await untilListed(first, 'm0,m1,x');
  await again.member.close();
  rmSync(again.dataDir, { recursive: true });
  await t.rejects(start(t, urls, 2, existing), /has already started once/);

  for (const { member } of [second, first]) await member.close();
  const alone = await start(t, urls, 0, { name: 'm1' });
  // Without a majority, only the native protocol responds.
  const endpoints = [alone.member.clientUrls![0]!.replace('http://', '')];
  await using client = connectStore({ endpoints, insecurePlaintext: true });
  const { members } = await client.memberList();
  const names = members.map(({ name }) => name).sort();
  t.match(names, ['m0', /^member-/, 'x'], 'names are stored, and stay unique');
});

t.test('max-learners does not count members that are added as voters', async (t) => {
  const urls = await planUrls(5);
  const first = await start(t, urls.slice(0, 1), 0);
  await first.serving;
  const add = (index: number, isLearner: boolean) =>
    first.etcd.ask(Cluster.memberAdd, { peerUrls: [urls[index]!], isLearner });
  await add(1, false);
  await add(2, true);
  await t.rejects(add(4, true), /too many learner members/);
  await add(3, false);
  const added = await start(t, urls.slice(0, 4), 3, { isExisting: true });
  t.same(await added.roles(), ['voter', 'learner', 'learner', 'voter']);
});

t.test('one of the first members may start late, in the state existing', async (t) => {
  const urls = await planUrls(3);
  const early = await Promise.all([0, 1].map((index) => startUnasked(t, urls, index)));
  await Promise.all(early.map(({ serving }) => serving));
  const late = await start(t, urls, 2, { isExisting: true });
  t.same(await late.roles(), ['voter', 'voter', 'voter']);
});

t.test('in the state new, a member that the running ones contradict does not start', async (t) => {
  const urls = await planUrls(4);
  const first = urls.slice(0, 3);
  const [, wiped] = await Promise.all([startUnasked(t, first, 0), startUnasked(t, first, 1)]);
  await wiped.serving;
  await t.rejects(start(t, first, 2, { initialClusterToken: 'other' }), /state=existing/);
  await t.rejects(start(t, urls, 3), /Run etcdctl member add first/);
  const late = await start(t, first, 2);
  t.same(await late.roles(), ['voter', 'voter', 'voter'], 'a rejected start leaves no data');
  await wiped.member.close();
  rmSync(wiped.dataDir, { recursive: true });
  await t.rejects(start(t, first, 1), /has already started once/);
});

t.test('a member does not hide what etcd has written since its first start', async (t) => {
  const urls = await planUrls(1);
  const { member, dataDir } = await start(t, urls, 0);
  await member.close();
  writeEtcdData(dataDir, 'pages');
  await t.rejects(start(t, urls, 0), /etcd has run in/);
  rmSync(join(dataDir, 'member'), { recursive: true });
  await t.resolves(start(t, urls, 0));
});

t.test("a member never starts empty over etcd's data, or without its discovery", async (t) => {
  const urls = await planUrls(1);
  const dataDir = join(root, 'old etcd');
  await t.rejects(start(t, urls, 0, { dataDir, discovery: ['--discovery-srv'] }), /discovery-srv/);
  const walDir = join(root, 'wal');
  mkdirSync(walDir);
  writeFileSync(join(walDir, '0000000000000000-0000000000000000.wal'), '');
  await t.rejects(start(t, urls, 0, { dataDir, walDir }), /holds etcd's WAL/);
  mkdirSync(join(dataDir, 'member'), { recursive: true });
  await t.rejects(start(t, urls, 0, { dataDir }), {
    message:
      `keelson snapshot restore '${dataDir}' --skip-hash-check --data-dir '${dataDir}' --name m0 ` +
      `--initial-cluster m0=${urls[0]} --initial-advertise-peer-urls ${urls[0]}`,
  });
  t.notOk(existsSync(join(dataDir, 'keelson')));
});

t.test('tokens expire after the configured time', async (t) => {
  const { etcd, serving } = await start(t, await planUrls(1), 0);
  await serving;
  const root = { name: 'root', password: 'secret' };
  await etcd.ask(Auth.userAdd, root);
  await etcd.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await etcd.ask(Auth.authEnable, {});
  const { token } = await etcd.ask(Auth.authenticate, root);
  await t.rejects(etcd.ask(Auth.userList, {}, { token }), /invalid auth token/);
});

t.test('a member never starts empty after an interrupted restore', async (t) => {
  const dataDir = join(root, 'interrupted');
  mkdirSync(join(dataDir, 'keelson.restoring'), { recursive: true });
  await t.rejects(start(t, await planUrls(1), 0, { dataDir }), /was interrupted/);
  t.notOk(existsSync(join(dataDir, 'keelson')));
  rmSync(dataDir, { recursive: true });
  mkdirSync(join(dataDir, 'keelson/keelson.restoring'), { recursive: true });
  await t.rejects(start(t, await planUrls(1), 0, { dataDir }), /was interrupted/);
});

t.test('--force-new-cluster recovers from a lost quorum, once (S62)', async (t) => {
  const urls = await planUrls(3);
  const forced = { isForced: true };
  const old = await Promise.all([0, 1, 2].map((index) => start(t, urls, index)));
  await Promise.all(old.map(({ serving }) => serving));
  for (const value of ['first', 'last']) await old[0]!.put(value);
  await t.rejects(start(t, urls, 0, forced), /in use/);
  await Promise.all(old.map(({ member }) => member.close()));

  const survivor = await start(t, urls, 0, forced);
  t.equal(await survivor.get(), 'last');
  await t.rejects(survivor.get(4), /compacted/, 'a revision that only the lost members had');
  t.same(await survivor.names(), ['m0']);
  t.same(readdirSync(survivor.dataDir).sort(), ['keelson', 'keelson.before-recovery', 'member']);
  const returned = await start(t, urls, 1);
  await t.rejects(returned.member.ended!, { code: 'STORE_MEMBER_REMOVED' });
  await returned.member.close();
  await t.rejects(start(t, urls, 1), { code: 'STORE_MEMBER_REMOVED' }, 'without asking a peer');
  await t.rejects(start(t, urls, 1, forced), { code: 'STORE_MEMBER_REMOVED' }, 'even by force');

  rmSync(returned.dataDir, { recursive: true });
  await survivor.etcd.ask(Cluster.memberAdd, { peerUrls: [urls[1]!] });
  const added = await start(t, urls, 1, { isExisting: true, ...forced });
  t.equal(await added.get(), 'last');
  await Promise.all([survivor, added].map(({ member }) => member.close()));
  const again = await Promise.all([0, 1].map((index) => start(t, urls, index, forced)));
  for (const { names, warnings } of again) {
    t.same(await names(false), ['m0', 'm1'], 'a flag that was left drops no member');
    t.match(warnings.join(), '--force-new-cluster is ignored');
  }
  await again[0]!.member.close();
  const late = await start(t, urls, 2);
  await t.rejects(late.member.ended!, { code: 'STORE_MEMBER_REMOVED' }, 'by the added member');
  await again[1]!.member.close();
  const formerOf = (dataDir: string) =>
    requireMemberFile(join(dataDir, 'keelson')).formerClusterIds;
  t.same(formerOf(added.dataDir), formerOf(survivor.dataDir));

  await (await start(t, urls, 0)).member.close();
  const unnamed = { ...forced, name: undefined, initialAdvertisePeerUrls: undefined };
  t.same(await (await start(t, urls, 0, unnamed)).roles(), ['voter', undefined, undefined]);
  t.equal(formerOf(survivor.dataDir)?.length, 2);
});

t.test('a flag that was left does not split a restored cluster (S62)', async (t) => {
  const { dataDir: source } = await stoppedMember(t, 'kept');
  const urls = await planUrls(2);
  const restore = async (dataDir: string, initialCluster: string) => {
    const flags = { name: 'm0', initialCluster, initialAdvertisePeerUrls: urls[0] };
    await restoreMember(source, { ...flags, dataDir, bumpRevision: 0 });
    return start(t, urls, 0, { dataDir, isForced: true });
  };
  await t.rejects(restore(`${source}-two`, `m0=${urls[0]},m1=${urls[1]}`), /would split/);
  const sole = await restore(`${source}-one`, `m0=${urls[0]}`);
  t.equal(await sole.get(), 'kept');
  const { wasForced, formerClusterIds } = requireMemberFile(join(sole.dataDir, 'keelson'));
  t.same([wasForced, formerClusterIds], [true, undefined], 'a restore keeps no former ID');
});

t.test('a recovery leaves a link alone, and a start notices that member is gone', async (t) => {
  const { urls, dataDir, directory } = await stoppedMember(t, 'kept');
  renameSync(directory, `${dataDir}-disk`);
  symlinkSync(`${dataDir}-disk`, directory);
  await t.rejects(start(t, urls, 0, { isForced: true }), /link or a mount point/);
  rmSync(join(dataDir, 'member'));
  t.match((await start(t, urls, 0)).warnings.join(), 'did not wipe');
});

t.test('any start finishes a recovery that has begun to rename', async (t) => {
  const { urls, dataDir, directory } = await stoppedMember(t, 'kept');
  await restoreMember(dataDir, { dataDir: `${dataDir}-next`, bumpRevision: 0 });
  renameSync(`${dataDir}-next/keelson`, `${directory}.next`);
  renameSync(directory, `${directory}.replaced`);
  t.equal(await findMemberDirectory(dataDir), `${directory}.replaced`);
  await withStoppedMember(`${directory}.replaced`, 'read', () =>
    t.rejects(start(t, urls, 0), /locked/),
  );
  mkdirSync(directory);
  t.equal(await (await start(t, urls, 0)).get(), 'kept');
});

t.test("a restore of a member's directory has the writes that are only in its WAL", async (t) => {
  const { urls, dataDir, directory } = await stoppedMember(t, 'applied');
  const state = join(directory, 'state');
  const wal = join(directory, 'wal');
  cpSync(state, `${dataDir}-state`, { recursive: true });
  const running = await start(t, urls, 0);
  await running.serving;
  await running.put('logged');
  const restore = (name: string) =>
    restoreMember(dataDir, { dataDir: dataDir + name, bumpRevision: 0 });
  await t.rejects(restore('a'), /locked by a running replica/);
  await running.member.close();
  rmSync(state, { recursive: true });
  renameSync(`${dataDir}-state`, state);

  const files = readdirSync(directory, { recursive: true });
  const a = await restore('a');
  const b = await restore('b');
  t.equal(a.identity.clusterId, b.identity.clusterId);
  t.same(readdirSync(directory, { recursive: true }), files);
  t.equal(await (await start(t, urls, 0, { dataDir: a.identity.dataDir })).get(), 'logged');

  for (const name of readdirSync(wal)) writeFileSync(join(wal, name), 'rot', { flag: 'r+' });
  await t.rejects(restore('c'), /WAL .* is corrupt.*To accept the loss/);
  rmSync(wal, { recursive: true });
  t.match(await restore('c'), { revision: 2, warnings: [/has no WAL/] });
});

t.test("etcd's data from before the move is kept, but not used (S63)", async (t) => {
  const { urls, dataDir, directory } = await stoppedMember(t, 'current');
  writeEtcdData(dataDir, 'old');
  await t.rejects(findMemberDirectory(dataDir), /Both etcd and keelson have run/);
  t.equal(await findMemberDirectory(join(dataDir, 'member')), undefined);
  // As 0.4.0 left it.
  const etcdDigest = await etcdDigestOf(dataDir);
  writeMemberFile(directory, { ...requireMemberFile(directory), etcdDigest });
  const paths = ['', 'keelson', 'member', 'member/snap/db'].map((each) => join(dataDir, each));
  for (const path of paths) t.equal(await findMemberDirectory(path), directory);

  await (await start(t, urls, 0)).member.close();
  for (const path of paths) t.equal(await findMemberDirectory(path), directory);
  t.ok(statSync(join(dataDir, 'member')).isFile());
  t.equal(readFileSync(join(dataDir, 'member.before-keelson/snap/db'), 'utf8'), 'old');
  t.equal(await findMemberDirectory(join(dataDir, 'member.before-keelson')), undefined);
  rmSync(directory, { recursive: true });
  await t.rejects(start(t, urls, 0), /was moved from etcd/);
});

t.test('a member starts from a restore with --data-dir alone, unless that has run', async (t) => {
  const { urls, dataDir: source, directory } = await stoppedMember(t, 'kept');
  const dataDir = join(root, 'alone');
  const used = join(root, 'used');
  await restoreCluster(source, { dataDir, replicas: 1, bumpRevision: 10 });
  cpSync(directory, join(used, 'replica-1'), { recursive: true });
  cpSync(join(dataDir, 'cluster.json'), join(used, 'cluster.json'));
  await t.rejects(start(t, urls, 0, { dataDir: used }), /belongs to keelson up.*--name/);
  await t.rejects(start(t, urls, 0, { dataDir, isExisting: true }), /cannot join/);
  const other = await start(t, urls, 0);
  await t.rejects(start(t, urls, 0, { dataDir }), /in use/);
  t.ok(existsSync(join(dataDir, 'replica-1')));
  await other.member.close();
  const member = await start(t, urls, 0, { dataDir });
  t.same([await member.get(), await member.roles()], ['kept', ['voter']]);
  t.notOk(existsSync(join(dataDir, 'replica-1')));
});
