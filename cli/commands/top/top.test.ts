/** Real members, through all three protocols and the command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import {
  eventually,
  keelson,
  KEELSON,
  ProcessCluster,
} from '../../../cluster-test/launch/process-cluster';
import { clusterLoad } from '../../../admin/top';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { planMembers } from '../../../runtime/replica/test-support/real-members';
import { connectStore, openStore } from '../../../runtime/store-entry';
import { Auth, KV, Watch } from '../../../store/etcd/proto';
import type { ClusterLoad } from '../../../store/load/cluster-load';
import { EtcdCaller } from '../../../store/test-support/etcd-member';
import { formatLoad } from './format';

const SECRET = 'hunter2';
const JOBS = { key: utf8('/jobs/'), rangeEnd: utf8('/jobs0') };

async function top(...args: readonly string[]): Promise<ClusterLoad> {
  const { stdout, stderr } = await keelson(['top', '--json', ...args]);
  return JSON.parse(stdout || stderr) as ClusterLoad;
}

/** Nothing reads the member's stderr until `logged` is called. */
async function startMember(t: Test, ...flags: readonly string[]) {
  const [peer, address = ''] = (await planMembers(2)).map((each) => each.address);
  const url = `http://${address}`;
  const args = [
    `--data-dir=${t.testdir()}`,
    '--log-format=json',
    '--log-level=debug',
    '--bcrypt-cost=4',
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://${peer}`,
    `--initial-advertise-peer-urls=http://${peer}`,
    `--initial-cluster=default=http://${peer}`,
  ];
  const child = spawn(process.execPath, [KEELSON, 'etcd', ...args, ...flags]);
  const exited = once(child, 'exit');
  const caller = new EtcdCaller(address);
  t.teardown(async () => {
    caller.close();
    child.kill('SIGKILL');
    await exited;
  });
  await eventually('it serves', () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  let log = '';
  const logged = (pattern: RegExp): Promise<string> =>
    eventually(
      () => `${pattern} in ${log.slice(-5_000)}`,
      () => (pattern.test((log += String(child.stderr.read() ?? ''))) ? log : undefined),
    );
  return { url, caller, logged, native: { endpoints: [address], insecurePlaintext: true } };
}

t.test('each protocol is logged and counted with its user, and only root sees it', async (t) => {
  const { url, caller, logged, native } = await startMember(
    t,
    '--experimental-warning-unary-request-duration=1ns',
  );
  for (const name of ['root', 'eve']) await caller.ask(Auth.userAdd, { name, password: SECRET });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const logIn = async (name: string) => ({
    authorization: (await caller.ask(Auth.authenticate, { name, password: SECRET })).token,
  });
  const root = await logIn('root');
  const eve = await logIn('eve');
  // Rates age, so each is read at once.
  const access = openStoreAccess({ ...native, dataDir: '', user: `root:${SECRET}` });
  const row = async (prefix: string) =>
    (await clusterLoad(access)).prefixes.find((each) => each.prefix === prefix);
  for (const headers of [root, eve]) {
    const stream = caller.open(Watch.watch, headers).on('error', () => undefined);
    stream.write({ createRequest: { key: utf8('/watched/x') } });
    await once(stream, 'data');
  }
  t.match(await row('/watched/'), { watches: 1, lastRejection: 'permission' });
  for (let i = 0; i < 12; i++)
    await caller.ask(KV.put, { key: utf8(`/jobs/${i}`), value: utf8(SECRET) }, root);
  await caller.ask(KV.range, JOBS, root);
  await caller.ask(KV.deleteRange, JOBS, root);
  for (const body of [`{"key":"${btoa('/json/x')}"}`, `{"value":${SECRET}}`])
    await (await fetch(`${url}/v3/kv/put`, { method: 'POST', headers: eve, body })).text();
  t.match(await row('/json/'), { lastRejection: 'permission' });
  const store = connectStore({ ...native, user: 'eve', password: SECRET });
  await t.rejects(store.get('/native/x'));
  t.match(await row('/native/'), { lastRejection: 'permission' });
  store.close();

  const load = await top('--endpoints', url, '--user', `root:${SECRET}`, '--sort', 'watches');
  t.match(load.clients[0], { client: /^127\.0\.0\.1:\d+$/, user: 'root', watches: 1 });
  t.match(load.deletes, [{ user: 'root', method: 'DeleteRange', range: '/jobs/*', keys: 12 }]);
  t.ok(formatLoad(load, 14).split('\n').length < 14, 'the tables fit a small terminal');
  for (const login of [[], ['--user', `eve:${SECRET}`], ['--user', 'root:wrong']]) {
    const denied = await keelson(['top', '--endpoints', url, ...login]);
    t.match(denied, { exitCode: 1, stdout: /^$/, stderr: 'the root role' });
  }

  await t.rejects(caller.ask(KV.range, JOBS, { authorization: SECRET }), /invalid auth token/);
  await logged(/"warn","message":"invalid token".*"client":"127.0.0.1:\d+","method":"Range"/);

  const log = await logged(/"user":"eve","method":"get","range":"\/native\/x"/);
  t.match(log, /"client":"127.0.0.1:\d+","user":"eve","method":"Put","range":"\/json\/x"/);
  t.match(log, /"method":"Range","range":"\/jobs\/\*".*"bytesOut":\d{3},"keysScanned":12/);
  t.match(log, /"warn","message":"slow request".*"method":"Put".*"consensusMs"/);
  t.match(log, /"large delete".*"keys":12/);
  t.notMatch(log, new RegExp([SECRET, btoa(SECRET), root.authorization].join('|')));
});

t.test('a member whose stderr is not read keeps serving', async (t) => {
  const { logged, native } = await startMember(t);
  const store = connectStore(native);
  for (let round = 0; round < 100; round++)
    await Promise.all(Array.from({ length: 100 }, () => store.get('k'.repeat(200))));
  store.close();
  t.ok(await logged(/log lines dropped/));
});

t.test('keelson up logs to its files, and top names the resources', async (t) => {
  const cluster = await ProcessCluster.start([
    '--replicas=1',
    '--warning-unary-request-duration=1ms',
  ]);
  t.teardown(() => cluster.destroy());
  const { stdout } = await keelson(['top', '--data-dir', cluster.dataDir, '--sort', 'watches']);
  t.match(stdout, /^\/registry\/(\w+)\/ .* \1$/m);
  const logs = join(cluster.dataDir, 'logs');
  t.match(
    readdirSync(logs)
      .map((name) => readFileSync(join(logs, name), 'utf8'))
      .join(),
    /WARN +slow request/,
  );
  t.notMatch(cluster.output, 'slow request');
});

t.test('a shared store reports its load, and logs slow requests as information', async (t) => {
  const directory = join(t.testdir(), 'store');
  const lines: string[] = [];
  const at = (level: string) => (message: string) => void lines.push(`${level} ${message}`);
  const logger = { info: at('info'), warn: at('warn'), error: at('error') };
  const store = await openStore({ directory, shared: true, slowRequestMs: 1, logger });
  t.teardown(() => store.close());
  await eventually('a put is slow', async () => {
    await store.put('/app/x', Buffer.alloc(1e6));
    return lines.includes('info slow request');
  });
  t.notMatch(lines.join(), 'warn slow');
  await store.watch({ prefix: '/app/' }).requestProgress();
  const load = await top('--data-dir', directory);
  t.same(
    load.members.map(({ state }) => state),
    ['ok'],
  );
  t.equal(load.prefixes.find(({ prefix }) => prefix === '/app/')?.watches, 1);
  await store.close();
  t.match(await keelson(['top', '--data-dir', directory]), { exitCode: 1, stderr: 'not running' });
});
