/** Follows docs/store/leaving-etcd.md, command by command, on a real etcd with TLS and users. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { packageRoot } from '../../../base/node/package-info';
import { newAuthority } from '../../../runtime/replica/test-support/real-members';
import { waitFor } from '../../fault-injection/harness/processes';
import { Workspace } from '../../launch/workspace';
import { missingPrograms, startKubeApiserver } from '../../launch/programs';
import { KubernetesWriter } from './kubernetes-writer';
import { missingPatroni, startPatroni, type PatroniNode } from './patroni';
import { SystemdHost } from './systemd-host';

t.setTimeout(900_000);

const SECTIONS = ['docs/store/leaving-etcd.md', 'docs/store/recovery.md'].flatMap((page) =>
  readFileSync(join(packageRoot(), page), 'utf8').split(/^## /m),
);
const MOVE = 'Moving a cluster';
const RECOVERY = 'Forcing a new cluster';
const BACK = 'Going back to etcd';
const USERS = [
  'user add root:secret',
  'user grant-role root root',
  'user add patroni:apple',
  'role add patroni',
  'role grant-permission patroni readwrite /service/ --prefix',
  'user grant-role patroni patroni',
  'auth enable',
];

/** The hosts 10.0.0.1 to 10.0.0.4 of the page, which differ by their ports. The last is spare. */
async function setUp(t: Test, settings: Record<string, string> = {}) {
  const workspace = new Workspace('replace');
  t.teardown(() => workspace.close());
  const peerOf = await newAuthority(workspace.directory, 'peers');
  const clientOf = await newAuthority(workspace.directory, 'clients');
  const ports = await freePorts(8);
  const [peerUrls, clientUrls] = [0, 4].map((from) =>
    ports.slice(from, from + 4).map((port) => `https://127.0.0.1:${port}`),
  ) as [string[], string[]];
  const addHost = async (index: number, initial: Record<string, string>) => {
    const peer = await peerOf(`host${index}`);
    const server = await clientOf(`host${index}`);
    return new SystemdHost(workspace, `10.0.0.${index + 1}`, {
      ETCD_DATA_DIR: '/var/lib/etcd/default',
      ETCD_LISTEN_PEER_URLS: peerUrls[index]!,
      ETCD_LISTEN_CLIENT_URLS: clientUrls[index]!,
      ETCD_ADVERTISE_CLIENT_URLS: clientUrls[index]!,
      ETCD_CERT_FILE: server.cert,
      ETCD_KEY_FILE: server.key,
      ETCD_TRUSTED_CA_FILE: server.ca,
      ETCD_PEER_CERT_FILE: peer.cert,
      ETCD_PEER_KEY_FILE: peer.key,
      ETCD_PEER_TRUSTED_CA_FILE: peer.ca,
      ETCD_PEER_CLIENT_CERT_AUTH: 'true',
      DAEMON_ARGS: '--snapshot-count 10000 --election-timeout 2000 --max-txn-ops 200',
      ...settings,
      ...initial,
    });
  };
  const members = await Promise.all(
    [0, 1, 2].map((index) =>
      addHost(index, {
        ETCD_NAME: `Host${index}.example`,
        ETCD_INITIAL_ADVERTISE_PEER_URLS: peerUrls[index]!,
        ETCD_INITIAL_CLUSTER: [0, 1, 2].map((i) => `Host${i}.example=${peerUrls[i]}`).join(),
      }),
    ),
  );
  const tls = await clientOf('client');
  const endpoints = clientUrls.slice(0, 3).map((url) => url.replace('https://', ''));
  const etcd3 = {
    hosts: endpoints,
    protocol: 'https',
    cacert: tls.ca,
    cert: tls.cert,
    key: tls.key,
  };
  const login = { username: 'patroni', password: 'apple', use_proxies: true };
  const patronictl = join(workspace.directory, 'patronictl.yml');
  writeFileSync(patronictl, JSON.stringify({ scope: 'test', etcd3: { ...etcd3, ...login } }));
  const admin = new SystemdHost(
    workspace,
    'admin',
    {},
    {
      PATRONICTL_CONFIG_FILE: patronictl,
      ETCDCTL_ENDPOINTS: clientUrls.slice(0, 3).join(),
      ETCDCTL_CACERT: tls.ca,
      ETCDCTL_CERT: tls.cert,
      ETCDCTL_KEY: tls.key,
      ETCDCTL_USER: 'root:secret',
      ETCDCTL_DIAL_TIMEOUT: '30s',
      ETCDCTL_COMMAND_TIMEOUT: '30s',
    },
  );
  const etcdctl = async (line: string) => (await admin.run(`etcdctl ${line}`)).trim();
  /** The rows of `endpoint status`: endpoint, ID, version, size, is leader, is learner. */
  const status = async () =>
    (await etcdctl('endpoint status')).split('\n').map((row) => row.split(', '));
  const store = { endpoints, tls, user: { name: 'patroni', password: 'apple' } };
  /** As the page assumes. */
  const makeFirstLeader = () =>
    waitFor('10.0.0.1 leads', async () => {
      const rows = await status();
      const leaderUrl = rows.find((row) => row[4] === 'true')![0];
      if (leaderUrl === clientUrls[0]) return;
      await admin.run(`ETCDCTL_ENDPOINTS=${leaderUrl} etcdctl move-leader ${rows[0]![1]}`);
    });
  for (const host of members) await host.start();
  await Promise.all(members.map(({ ready }) => ready));
  for (const line of USERS) await admin.run(`unset ETCDCTL_USER; etcdctl ${line}`);
  const hosts = { members, admin, addHost, peerUrls, clientUrls };
  return { ...hosts, etcdctl, status, makeFirstLeader, store, clientOf };
}

type World = Awaited<ReturnType<typeof setUp>>;

/** `prelude` precedes each command, and `added` is the host of that prompt. */
interface Session {
  readonly prelude?: string;
  readonly added?: SystemdHost;
}

/** Runs a numbered step of the page, and returns the output of each host. */
async function follow(
  { members, admin }: World,
  heading: string,
  step: number,
  { prelude = '', added }: Session = {},
): Promise<string[]> {
  const section = SECTIONS.find((each) => each.startsWith(heading))!;
  const text = section.split(/^(?=\d\. )/m)[step]!;
  const execStart = /^ *ExecStart=(.+)$/m.exec(text)?.[1];
  if (execStart !== undefined) for (const host of members) host.execStart = execStart;
  const hostOf = (name: string) => ({ admin, added })[name] ?? members[Number(name.at(-1)) - 1]!;
  const outputs: string[] = [];
  // Each command gets a new shell, which has to read the variables again.
  let sourced = '';
  for (const [, prompt = '', line = ''] of text.matchAll(/^ *(\S+)\$ ((?:.*\\\n)*.+)$/gm)) {
    const [, source, target = '', path] = /^scp (.+) (\S+):(\S+)$/.exec(line) ?? [];
    const action = /^systemctl (.+) etcd$/.exec(line)?.[1];
    if (line === 'etcdctl endpoint health') await Promise.all(members.map(({ ready }) => ready));
    for (const host of prompt === 'each' ? members : [hostOf(prompt)]) {
      if (action !== undefined) await host.systemctl(action);
      else if (line.startsWith('. ')) sourced = `${line}\n`;
      else if (source !== undefined) await host.run(`cp ${source} ${hostOf(target).home}/${path}`);
      else outputs.push(await host.run(`${prelude}\n${sourced}${line}`));
    }
  }
  return outputs;
}

/** Patroni applies a setting only after it has written to the store, and read from it. */
async function changeSetting(primary: PatroniNode, replica: PatroniNode, size: string) {
  const body = JSON.stringify({ postgresql: { parameters: { work_mem: size } } });
  await waitFor('the configuration is stored', async () => {
    const response = await fetch(`${primary.url}/config`, { method: 'PATCH', body });
    if (!response.ok) throw new Error(await response.text());
  });
  await waitFor('the replica has the setting', async () => {
    if ((await replica.sql('show work_mem')) !== size) throw new Error('It has the old one');
  });
}

const PROGRAMS = ['etcd', 'etcdctl', 'jq', 'python3', 'systemd-notify'];
const skip = missingPatroni() || missingPrograms(...PROGRAMS);

t.test('a cluster of etcd is moved, and Patroni keeps its primary', { skip }, async (t) => {
  const world = await setUp(t);
  const { members, admin, etcdctl, status } = world;
  const primary = await startPatroni('first', world.store);
  t.teardown(() => primary.close());
  await primary.waitForRole('primary');
  const replica = await startPatroni('second', world.store);
  t.teardown(() => replica.close());
  await replica.waitForRole('replica');
  const identity = 'select pg_postmaster_start_time(), pg_is_in_recovery()';
  const before = await primary.sql(identity);
  const { header } = JSON.parse(await etcdctl('put key old -w json')) as {
    header: { revision: number };
  };

  const checks = await follow(world, MOVE, 1, { prelude: `MEMBER=${world.clientUrls[0]}` });
  for (const output of checks.slice(-3)) {
    t.match(
      output,
      /Without effect: --snapshot-count\n.*(shows a valid certificate.*){2}can move/s,
    );
  }
  await t.rejects(members[0]!.run('set -a; . /etc/default/etcd; keelson etcd $DAEMON_ARGS'), {
    message: /holds etcd's data.*keelson snapshot restore/s,
  });
  await follow(world, MOVE, 2);
  await world.makeFirstLeader();
  await etcdctl('put key last');
  await follow(world, MOVE, 3);
  const ids = (await follow(world, MOVE, 4)).flatMap(
    (output) => /of cluster (\w+)/.exec(output)?.[1] ?? [],
  );
  t.same(ids, [ids[0], ids[0], ids[0]]);
  await follow(world, MOVE, 5);
  await follow(world, MOVE, 6);

  t.same(
    (await status()).map((row) => row[2]),
    ['3.6.0', '3.6.0', '3.6.0'],
  );
  t.match(
    await etcdctl('member list'),
    `Host1.example, ${world.peerUrls[1]}, ${world.clientUrls[1]}`,
  );
  t.equal(await etcdctl('get key --print-value-only'), 'last');
  t.equal(await etcdctl(`get key --print-value-only --rev ${header.revision}`), 'old');
  await t.rejects(admin.run('ETCDCTL_USER=patroni:apple etcdctl get key'), /permission denied/);
  await t.rejects(
    admin.run('unset ETCDCTL_USER; etcdctl get key'),
    /user name is empty|permission/,
  );
  const txn = (count: number) =>
    admin.run(`(echo; seq -f 'put k%g v' ${count}; echo; echo) | etcdctl txn`);
  t.match(await txn(200), /SUCCESS/);
  await t.rejects(txn(201), /too many operations/);
  await changeSetting(primary, replica, '5MB');

  const leader = members[(await status()).findIndex((row) => row[4] === 'true')]!;
  await leader.stop('SIGKILL');
  await changeSetting(primary, replica, '6MB');
  await leader.start();
  await leader.ready;
  t.equal(await etcdctl('get /service/test/leader --print-value-only'), 'first');
  t.equal(await primary.sql(identity), before, 'the primary was never restarted or demoted');

  const printed = await etcdctl(`member add fourth --peer-urls ${world.peerUrls[3]}`);
  const variables = [...printed.matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, key, value]) => [
    key,
    value,
  ]);
  const added = await world.addHost(3, Object.fromEntries(variables) as Record<string, string>);
  added.execStart = leader.execStart;
  await added.start();
  await added.ready;
  t.match(await etcdctl('member list'), `${world.peerUrls[3]}, ${world.clientUrls[3]}, false`);
});

/** All that one member has at `revision`, or now: keys with their metadata, users and roles. */
async function contentOf({ admin }: World, url: string, revision = 0) {
  const etcdctl = (line: string) => admin.run(`ETCDCTL_ENDPOINTS=${url} etcdctl ${line}`);
  const { header, kvs } = JSON.parse(
    await etcdctl(`get '' --prefix --rev ${revision} -w json`),
  ) as {
    header: { revision: number };
    kvs: { key: string; mod_revision: number }[];
  };
  const access = await etcdctl('user get patroni --detail');
  return { revision: revision === 0 ? header.revision : revision, kvs, access };
}

/** Runs the command that a start on a copy of etcd's directory prints. Returns the cluster id. */
async function convertCopy(host: SystemdHost): Promise<string> {
  const refusal = await host.run(
    'set -a; . /etc/default/etcd; cp -r $ETCD_DATA_DIR copy; ! ETCD_DATA_DIR=copy keelson etcd 2>&1',
  );
  const command = /`(keelson snapshot restore .+)`/.exec(refusal)![1]!;
  const output = await host.run(`${command} --debug --password x --dial-timeout 1s`);
  return /of cluster (\w+)/.exec(output)![1]!;
}

const ROUND_TRIP = { skip: missingPrograms(...PROGRAMS, 'kube-apiserver'), timeout: 900_000 };

t.test(
  'kube-apiserver writes through the move, a recovery and the way back',
  ROUND_TRIP,
  async (t) => {
    // The page stops the leader last, so a stall must not cause an election.
    const DAEMON_ARGS = '--election-timeout 5000';
    const world = await setUp(t, { ETCD_CLIENT_CERT_AUTH: 'true', DAEMON_ARGS });
    const { members, admin, etcdctl, peerUrls, makeFirstLeader } = world;
    const urls = world.clientUrls.slice(0, 3);
    const first = urls[0]!;
    const lease = (await etcdctl('lease grant 3600')).split(' ')[1]!;
    await etcdctl(`put /service/leased value --lease ${lease}`);
    const { ca, cert, key } = await world.clientOf('root');
    const server = await startKubeApiserver(t, [
      `--etcd-servers=${urls.join()}`,
      '--etcd-compaction-interval=0',
      `--etcd-cafile=${ca}`,
      `--etcd-certfile=${cert}`,
      `--etcd-keyfile=${key}`,
    ]);
    const writer = new KubernetesWriter(server);
    t.teardown(() => writer.stop());
    await writer.check();

    let before = await contentOf(world, first);
    const checkData = async (step: string, running = urls, keepsHistory = true) => {
      await writer.check();
      const acknowledged = [...writer.acknowledged];
      const now = await contentOf(world, first);
      const stored = new Set(
        now.kvs.map((kv) => `${atob(kv.key).split('/').at(-1)}@${kv.mod_revision}`),
      );
      t.same(
        acknowledged.filter((id) => !stored.has(id)),
        [],
        `${step}: all ${acknowledged.length} writes are stored`,
      );
      const past = contentOf(world, first, before.revision);
      if (keepsHistory) t.strictSame(await past, before, `${step}: same history`);
      else await t.rejects(past, /compacted/, `${step}: no revision comes again`);
      for (const url of running.slice(1)) {
        t.strictSame(await contentOf(world, url, now.revision), now, `${step}: the members agree`);
      }
      const asUser = (line: string) =>
        admin.run(`ETCDCTL_ENDPOINTS=${first} ETCDCTL_USER=patroni:apple etcdctl ${line}`);
      t.match(await asUser(`lease timetolive ${lease} --keys`), /TTL\(3600s\).*service.leased/);
      await t.rejects(asUser('get /registry --prefix'), /permission denied/);
      before = now;
    };

    await follow(world, MOVE, 1, { prelude: `MEMBER=${first}` });
    await makeFirstLeader();
    const move = (step: number) => follow(world, MOVE, step, { prelude: 'patronictl() { :; }' });
    const checksum = (await move(2)).at(-1)!;
    t.match(checksum, /^\w{64} /);
    for (const step of [3, 4, 5]) await move(step);
    t.equal((await move(6)).at(-2), checksum);
    await checkData('moved');

    // Once two members have committed a write, both have all that is acknowledged.
    await members[1]!.stop('SIGKILL');
    await writer.check();
    await members[2]!.stop('SIGKILL');
    await members[0]!.stop('SIGKILL');
    const runOnLost = (command: string) =>
      members[2]!.run(`set -a; . /etc/default/etcd; exec ${command}`);
    await t.rejects(
      runOnLost('etcd'),
      /member.*not a directory/,
      'etcd does not serve its old data',
    );
    await follow(world, RECOVERY, 1);
    await t.rejects(runOnLost('keelson etcd'), { code: 10 }, 'an old member is dismissed');
    await checkData('recovered', [first], false);
    for (const index of [1, 2]) {
      const prelude = `NAME=Host${index}.example PEER_URL=${peerUrls[index]}`;
      await follow(world, RECOVERY, 2, { prelude, added: members[index]! });
    }
    await waitFor('all are listed as voters, by name', async () => {
      const list = await etcdctl('member list');
      const rows = urls.map((url, i) => `Host${i}.example, ${peerUrls[i]}, ${url}, false`);
      if (!rows.every((row) => list.includes(row))) throw new Error(list);
    });
    await checkData('three members again');

    await makeFirstLeader();
    const prelude = ['PASSWORD=secret', 'command -v etcdutl || etcdutl() { etcdctl "$@"; }'].join(
      '\n',
    );
    for (const step of [1, 2]) await follow(world, BACK, step, { prelude });
    const ids = await Promise.all(members.map(convertCopy));
    t.same(ids, [ids[0], ids[0], ids[0]], "etcdutl's restores convert to one cluster");
    await follow(world, BACK, 3, { prelude });
    await checkData('back on etcd');
    const version = /Version: (\S+)/.exec(await admin.run('etcd --version'))![1];
    t.same(
      (await world.status()).map((row) => row[2]),
      [version, version, version],
    );
  },
);
