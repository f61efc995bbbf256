/** Real processes lose their directories, and start again with the same flags (S68). */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { listMembers } from '../../../admin/members';
import { connectStore } from '../../../runtime/store-entry';
import { eventually, KEELSON, ProcessCluster } from '../../../cluster-test/launch/process-cluster';
import { Workspace } from '../../../cluster-test/launch/workspace';
import { CA, OpenSslPki } from './test-support/openssl-pki';

t.setTimeout(580_000);

t.test('keelson etcd heals one lost disk under writes, and stops after two', async (t) => {
  const workspace = new Workspace('heal');
  t.teardown(() => workspace.close());
  const pki = new OpenSslPki(workspace.directory);
  const ca = pki.issue(undefined, { extensions: CA });
  const { cert, key } = pki.issue(ca);
  const hosts = (await freePorts(9)).map((port) => `127.0.0.1:${port}`);
  const exits: string[] = [];
  const start = (i: number, ...more: string[]) => {
    const flags = [
      `--self-heal --name=m${i} --data-dir=m${i} --initial-cluster-state=new`,
      `--initial-cluster=${[0, 1, 2].map((n) => `m${n}=https://${hosts[n]}`).join()}`,
      `--listen-peer-urls=https://${hosts[i]} --initial-advertise-peer-urls=https://${hosts[i]}`,
      `--listen-client-urls=https://${hosts[3 + i]} --advertise-client-urls=https://${hosts[3 + i]}`,
      `--listen-metrics-urls=http://${hosts[6 + i]} --cert-file=${cert} --key-file=${key}`,
      `--peer-cert-file=${cert} --peer-key-file=${key} --peer-trusted-ca-file=${ca.cert}`,
    ].flatMap((line) => line.split(' '));
    const options = {
      env: { ETCD_ROOT_PASSWORD: 'secret' },
      onExit: (log: string) => exits.push(log),
    };
    return workspace.run(process.execPath, [KEELSON, 'etcd', ...flags, ...more], options);
  };
  const members = [0, 1, 2].map((i) => start(i));
  // A learner is not ready.
  const allVote = async () => {
    for (const [i, member] of members.entries()) {
      await member.ready(async () => {
        const response = await fetch(`http://${hosts[6 + i]}/readyz`);
        if (!response.ok) throw new Error(await response.text());
      });
    }
  };
  const loseDisks = async (...lost: number[]) => {
    await Promise.all(lost.map((i) => members[i]!.kill()));
    for (const i of lost) {
      rmSync(join(workspace.directory, `m${i}`), { recursive: true });
      members[i]!.start();
    }
  };
  const login = { ca: ca.cert, user: 'root', password: 'secret', requestTimeoutMs: 60_000 };
  await allVote();

  await using store = connectStore({ ...login, endpoints: hosts.slice(3, 6) });
  const before = await store.memberList();
  const leader = before.members.find(({ memberId }) => memberId === before.leaderId)!;
  const victim = Number(leader.name.slice(1));
  const writer = { count: 0, isStopped: false };
  const writing = (async () => {
    for (; !writer.isStopped; writer.count++) await store.put(`/k/${writer.count}`, 'v');
  })();
  await eventually('some writes', () => writer.count > 20);
  await loseDisks(victim);
  await allVote();
  writer.isStopped = true;
  await writing;
  const after = (await store.memberList()).members;
  t.strictSame(after.map(({ name }) => name).sort(), ['m0', 'm1', 'm2']);
  t.notOk(
    after.some(({ memberId }) => memberId === leader.memberId),
    'the old ID is gone',
  );
  await using healed = connectStore({ ...login, endpoints: [hosts[3 + victim]!] });
  t.equal((await healed.count({ prefix: '/k/' })).count, writer.count);

  const others = [0, 1, 2].filter((i) => i !== victim);
  await loseDisks(...others);
  await eventually('both stop', () => exits.length === 2);
  for (const log of exits) t.match(log, /2 of 3 voters have lost their data.*--force-new-cluster/);
  await members[victim]!.kill('SIGTERM');
  members[victim] = start(victim, '--force-new-cluster');
  for (const i of others) members[i]!.start();
  await allVote();
  const endpoints = [hosts[3 + others[0]!]!];
  await using recovered = connectStore({ ...login, endpoints });
  t.equal((await recovered.count({ prefix: '/k/' })).count, writer.count, 'the recovery works');
  await using stranger = connectStore({ ca: ca.cert, endpoints });
  await t.rejects(stranger.get('/k/0'), { code: 'STORE_AUTH_REFUSED' });
});

t.test('keelson up heals a replica, and starts again without the flag', async (t) => {
  const cluster = await ProcessCluster.start(['--apiservers=0', '--self-heal']);
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const voters = async () =>
    (await listMembers({ dataDir })).members.flatMap((it) =>
      it.role === 'voter' ? it.memberId : [],
    );
  await cluster.kv('put', 'a', 'kept');
  const before = await voters();
  const { name, pid } = cluster.replicas()[0]!;
  process.kill(pid, 'SIGSTOP');
  rmSync(join(dataDir, name), { recursive: true });
  process.kill(pid, 'SIGKILL');
  await eventually(
    () => cluster.output,
    async () => (await voters()).some((id) => !before.includes(id)),
  );
  t.notMatch(cluster.output, /was removed/, 'the supervisor leaves it alone');
  await cluster.stop();
  await cluster.up(['--apiservers=0', '--forget=self-heal']);
  t.equal((await cluster.wholeStatus()).length, 3);
  t.match((await cluster.kv('get', 'a')).stdout, /kept/);
});
