/** Members that start from etcd's settings, in this process and on real ports. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { RAFT_PROFILES } from '../../../raft';
import { Auth, Cluster } from '../../../store/etcd/proto';
import { etcdCaller, newAuthority, planMembers } from '../../replica/test-support/real-members';
import type { Bootstrap } from './first-start';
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
  const logger: Logger = { ...nullLogger, info };
  const url = urls[index]!;
  const bootstrap = {
    name: `m${index}`,
    dataDir: join(root, url.replace(/\D/g, '')),
    initialCluster: urls.map((each, i) => `m${i}=${each}`).join(),
    initialAdvertisePeerUrls: url,
    ...{ isExisting: false, discovery: [], ...changes },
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
  return { member, etcd, serving, roles, dataDir: bootstrap.dataDir! };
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

  await third.member.close();
  const stale = { name: 'x', initialCluster: 'nonsense', discovery: ['--discovery-srv'] };
  const again = await start(t, urls, 2, stale);
  t.same(await again.roles(), ['voter', 'voter', 'learner'], 'data overrides the settings');
  await again.member.close();
  rmSync(again.dataDir, { recursive: true });
  await t.rejects(start(t, urls, 2, existing), /has already started once/);
});

t.test('one of the first members may start late, in the state existing', async (t) => {
  const urls = await planUrls(3);
  const early = await Promise.all([0, 1].map((index) => start(t, urls, index)));
  await Promise.all(early.map(({ serving }) => serving));
  const late = await start(t, urls, 2, { isExisting: true });
  t.same(await late.roles(), ['voter', 'voter', 'voter']);
});

t.test('in the state new, a member that the running ones contradict does not start', async (t) => {
  const urls = await planUrls(4);
  const first = urls.slice(0, 3);
  const [, wiped] = await Promise.all([start(t, first, 0), start(t, first, 1)]);
  await wiped.serving;
  await t.rejects(start(t, first, 2, { initialClusterToken: 'other' }), /state=existing/);
  await t.rejects(start(t, urls, 3), /Run etcdctl member add first/);
  const late = await start(t, first, 2);
  t.same(await late.roles(), ['voter', 'voter', 'voter'], 'a rejected start leaves no data');
  await wiped.member.close();
  rmSync(wiped.dataDir, { recursive: true });
  await t.rejects(start(t, first, 1), /has already started once/);
});

t.test('a first start that cannot listen leaves no data', async (t) => {
  const urls = await planUrls(1);
  await start(t, urls, 0);
  const dataDir = join(root, 'second');
  await t.rejects(start(t, urls, 0, { dataDir }), /in use/);
  t.notOk(existsSync(dataDir));
});

t.test('a member does not hide what etcd has written since its first start', async (t) => {
  const urls = await planUrls(1);
  const { member, dataDir } = await start(t, urls, 0);
  await member.close();
  mkdirSync(join(dataDir, 'member/snap'), { recursive: true });
  writeFileSync(join(dataDir, 'member/snap/db'), 'pages');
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
});
