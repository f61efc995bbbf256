/**
 * `keelson up` from a user's point of view: ready line, files, restart, clean stop, no orphans, and
 * the messages for bad input. Runs the built package.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import t from 'tap';
import { WebhookServer } from '../../../apiserver/test-support/webhook-server';
import { run } from '../../launch/kubectl';
import {
  eventually,
  isAlive,
  KEELSON,
  keelson,
  ProcessCluster,
} from '../../launch/process-cluster';

t.setTimeout(600_000);

const noStackTrace = /\n\s+at .*\(?.*:\d+:\d+\)?/;

t.test('one command starts a cluster that kubectl can use', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.destroy());
  const kubectl = cluster.kubectl();
  const first = cluster.upFile().processes;

  await t.test('it prints the processes, their addresses and the kubeconfig', async (t) => {
    const { kubeconfig, processes } = cluster.upFile();
    t.match(cluster.output, `export KUBECONFIG=${kubeconfig}`);
    for (const { name, addresses } of processes) {
      t.match(cluster.output, name);
      t.match(addresses[0], /^127\.0\.0\.1:\d+$/);
    }
    t.strictSame(processes.map(({ role }) => role).sort(), [
      'apiserver',
      'replica',
      'replica',
      'replica',
    ]);
    t.equal(statSync(kubeconfig).mode & 0o777, 0o600, 'the kubeconfig is its owner’s alone');
    t.match(await kubectl.ok(['get', 'namespaces', '-o', 'name']), 'namespace/kube-system');
    t.match(await kubectl.ok(['version']), /Server Version: v1\.\d+/);
  });

  await t.test('status has one row for each member and one leader', async (t) => {
    const rows = await cluster.wholeStatus();
    t.equal(rows.length, 3);
    t.equal(rows.filter((row) => row.role === 'leader').length, 1);
    for (const row of rows) {
      for (const field of ['term', 'commitIndex', 'appliedIndex', 'revision'] as const) {
        t.ok(row[field] > 0, `${row.name} ${field} ${String(row[field])}`);
      }
      t.match(row.address, /:\d+$/);
    }
    const table = await keelson(['status', '--data-dir', cluster.dataDir]);
    t.match(table.stdout.split('\n')[0], /name +role +term/i);
  });

  await t.test('each replica serves its health and metrics', async (t) => {
    const texts = await Promise.all(
      cluster.replicas().map(async ({ metrics = '' }) => {
        await eventually('it is ready', async () => {
          const answer = await fetch(`http://${metrics}/readyz`);
          return (await answer.text()) === 'ok' || undefined;
        });
        return (await fetch(`http://${metrics}/metrics`)).text();
      }),
    );
    const sum = (name: string): number =>
      texts.reduce((total, text) => {
        const found = [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (.*)$`, 'gm'))];
        return total + found.reduce((all, [, value]) => all + Number(value), 0);
      }, 0);
    t.equal(sum('etcd_server_has_leader'), 3);
    t.equal(sum('etcd_server_is_leader'), 1);
    t.ok(sum('etcd_server_leader_changes_seen_total') >= 3);
    for (const name of [
      'etcd_server_proposals_applied_total',
      'etcd_debugging_mvcc_watcher_total',
      'etcd_disk_wal_fsync_duration_seconds_count',
      'etcd_disk_backend_commit_duration_seconds_count',
      'etcd_network_peer_sent_bytes_total',
      'keelson_network_client_sent_bytes_total',
    ]) {
      t.ok(sum(name) > 0, name);
    }
  });

  await t.test('keelson kv reaches the store', async (t) => {
    t.equal((await cluster.kv('put', 'greeting', 'hello')).exitCode, 0);
    t.equal((await cluster.kv('get', 'greeting')).stdout.trim(), 'hello');
    const first = JSON.parse((await cluster.kv('get', 'greeting', '-o', 'json')).stdout) as object;
    t.hasProp(first, 'revision');
    await cluster.kv('put', 'greeting', 'again');
    const listed = await cluster.kv('list', '--prefix', 'greet', '--keys-only');
    t.equal(listed.stdout.trim(), 'greeting');
    t.equal((await cluster.kv('delete', 'greeting')).exitCode, 0);
    const list = `"${process.execPath}" "${KEELSON}" kv list --data-dir "${cluster.dataDir}"`;
    const cut = await run('bash', ['-c', `set -o pipefail; ${list} | true`]);
    t.same([cut.exitCode, cut.stderr], [0, ''], 'a reader may go');
    if (existsSync('/dev/full')) {
      const full = await run('bash', ['-c', `${list} > /dev/full`]);
      t.equal(full.exitCode, 1);
      t.match(full.stderr, /^keelson: Cannot write the output: ENOSPC.*\n$/);
    }
    const gone = await cluster.kv('get', 'greeting');
    t.not(gone.exitCode, 0);
    t.match(gone.stderr, /greeting/);
  });

  await t.test('a process that dies is restarted, with a one-line message', async (t) => {
    const [victim] = cluster.replicas();
    process.kill(victim!.pid, 'SIGKILL');
    const next = await eventually('it is back', () =>
      cluster.replicas().find(({ name, pid }) => name === victim!.name && pid !== victim!.pid),
    );
    t.ok(isAlive(next.pid));
    const end = new RegExp(`^.*${victim!.name}.*SIGKILL`, 'm');
    await eventually('it is said', () => end.test(cluster.output) || undefined);
    await cluster.wholeStatus();
  });

  await t.test('it keeps running when it cannot write up.json, and writes it later', async (t) => {
    // Simulates a full disk by blocking the temporary file through which up.json is written.
    const obstacle = join(cluster.dataDir, 'up.json.tmp');
    mkdirSync(obstacle);
    const pidOf = (): number =>
      cluster.upFile().processes.find(({ role }) => role === 'apiserver')!.pid;
    const before = pidOf();
    process.kill(before, 'SIGKILL');
    await eventually('it is said', () => /failed to update up.json.*: EISDIR/.test(cluster.output));
    await eventually('the API server is back', () => /apiserver-1 is running/.test(cluster.output));
    t.equal(pidOf(), before, 'nothing was written');
    rmSync(obstacle, { recursive: true });
    process.kill(cluster.replicas()[0]!.pid, 'SIGKILL');
    await eventually('the next change writes all', () => pidOf() !== before);
    await cluster.wholeStatus();
  });

  await t.test('without a terminal, as under nohup, it survives SIGHUP', async (t) => {
    process.kill(cluster.supervisorPid, 'SIGHUP');
    const [victim] = cluster.replicas();
    process.kill(victim!.pid, 'SIGKILL');
    await eventually('it still restarts what dies', () =>
      cluster.replicas().some(({ name, pid }) => name === victim!.name && pid !== victim!.pid),
    );
    t.notMatch(cluster.output, /^stopping/m);
    const metrics = await eventually('it is ready', () => cluster.replicas()[0]?.metrics);
    t.equal(metrics, first[0]?.metrics, 'its metrics stay at their address');
    await cluster.wholeStatus();
  });

  await t.test(
    'a second supervisor on the same directory fails with an error that names it',
    async (t) => {
      const second = await keelson(['up', '--data-dir', cluster.dataDir, '--port', '0']);
      t.not(second.exitCode, 0);
      t.match(second.stderr, cluster.dataDir);
      t.match(second.stderr, String(cluster.supervisorPid));
      t.notMatch(second.stderr, noStackTrace);
    },
  );

  await t.test('SIGTERM stops everything cleanly, and the data survives a restart', async (t) => {
    await kubectl.ok(
      ['create', '-f', '-'],
      'apiVersion: v1\nkind: Namespace\nmetadata: {name: kept}',
    );
    await kubectl.ok(['config', 'set-context', '--current', '--namespace=kept']);
    const pids = cluster.upFile().processes.map(({ pid }) => pid);
    t.equal(await cluster.stop('SIGTERM'), 0);
    t.strictSame(pids.filter(isAlive), []);
    await cluster.up();
    const places = first.map(({ name, addresses, metrics }) => ({ name, addresses, metrics }));
    t.has(cluster.upFile().processes, places, 'every address stays');
    t.match(await kubectl.ok(['config', 'get-contexts', 'keelson']), /keelson-admin +kept/);
    t.match(await cluster.kubectl().ok(['get', 'ns', 'kept', '-o', 'name']), 'namespace/kept');
  });

  await t.test(
    'a supervisor killed with SIGKILL leaves no orphan and frees its port',
    async (t) => {
      const pids = cluster.upFile().processes.map(({ pid }) => pid);
      const view = ['config', 'view', '--minify', '-o', 'jsonpath={.clusters[0].cluster.server}'];
      const { port } = new URL(await cluster.kubectl().ok(view));
      await cluster.stop('SIGKILL');
      // Restart at once: the first supervisor's remaining processes must exit first.
      await cluster.up(['--port', port]);
      await eventually('all of the first have ended', () => !pids.some(isAlive) || undefined);
      t.match(await cluster.kubectl().ok(['get', 'ns', 'kept', '-o', 'name']), 'namespace/kept');
    },
  );

  await t.test(
    'a cluster exits with the program that started it with an IPC channel',
    async (t) => {
      const pids = cluster.upFile().processes.map(({ pid }) => pid);
      await cluster.abandon();
      t.strictSame(pids.filter(isAlive), []);
    },
  );
});

t.test('a member rejects and names a damaged segment, while the others serve', async (t) => {
  const cluster = await ProcessCluster.start(['--no-restart']);
  t.teardown(() => cluster.destroy());
  const namespace = 'apiVersion: v1\nkind: Namespace\nmetadata: {name: kept}';
  await cluster.kubectl().ok(['create', '-f', '-'], namespace);
  // Kill it so that it cannot flush: log below a flush is not needed, so it is not rejected.
  const [victim] = cluster.replicas();
  process.kill(victim!.pid, 'SIGKILL');
  await eventually('it is dead', () => (isAlive(victim!.pid) ? undefined : true));
  await cluster.stop('SIGTERM');
  const log = join(cluster.dataDir, victim!.name, 'wal');
  const segment = damageNewestSegment(log);
  t.equal(statSync(join(log, segment)).size, 8 * 1024 * 1024, 'three logs share this disk');
  await cluster.up();
  const line = await eventually('the supervisor passes the message on', () =>
    cluster.output.split('\n').find((text) => text.includes(segment)),
  );
  t.match(line, victim!.name);
  t.notMatch(cluster.output, noStackTrace);
  t.match(await cluster.kubectl().ok(['get', 'ns', 'kept', '-o', 'name']), 'namespace/kept');
});

/** Changes the last byte of the newest segment's content; returns the file's name. */
function damageNewestSegment(walDirectory: string): string {
  const segment = readdirSync(walDirectory)
    .filter((name) => name.endsWith('.wal'))
    .sort()
    .at(-1)!;
  const path = join(walDirectory, segment);
  const bytes = readFileSync(path);
  // The last batch may hold a vote, so the member cannot recover from this by itself.
  const at = bytes.findLastIndex((byte) => byte !== 0);
  bytes[at] = bytes[at] === 1 ? 2 : 1;
  writeFileSync(path, bytes);
  return segment;
}

t.test('with several API servers, the front port routes connections to live ones', async (t) => {
  const cluster = await ProcessCluster.start([
    '--apiservers',
    '2',
    '--replicas',
    '1',
    '--no-restart',
  ]);
  t.teardown(() => cluster.destroy());
  const kubectl = cluster.kubectl();
  const contexts = (await kubectl.ok(['config', 'get-contexts', '-o', 'name'])).trim().split('\n');
  t.equal(contexts.length, 3, 'the front port, and each server');
  const servers = cluster.upFile().processes.filter(({ role }) => role === 'apiserver');
  t.equal(servers.length, 2);
  await kubectl.ok(
    ['create', '-f', '-'],
    'apiVersion: v1\nkind: Namespace\nmetadata: {name: shared}',
  );
  process.kill(servers[0]!.pid, 'SIGKILL');
  await eventually('it is dead', () => (isAlive(servers[0]!.pid) ? undefined : true));
  for (let i = 0; i < 4; i++) {
    t.match(await kubectl.ok(['get', 'ns', 'shared', '-o', 'name']), 'namespace/shared');
  }
});

t.test('up --detach returns when ready, and down stops it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-test-'));
  const up = () => keelson(['up', '-d', '--replicas=1', '--apiservers=0', '--data-dir', directory]);
  const down = () => keelson(['down', '--data-dir', directory]);
  const read = (name: string) => readFileSync(join(directory, name), 'utf8');
  t.teardown(() => down().then(() => rmSync(directory, { recursive: true, force: true })));
  t.match(await up(), { exitCode: 0, stdout: /Ready in .*keelson down/ });
  const { pid, processes } = JSON.parse(read('up.json')) as {
    pid: number;
    processes: [{ pid: number }];
  };
  t.match(await up(), { exitCode: 1, stderr: `locked by another keelson up (process ${pid}` });
  t.equal(read('.gitignore'), '*\n');
  t.match(await down(), { exitCode: 0, stdout: 'stopped' });
  t.notOk(isAlive(processes[0].pid));
  t.match(await down(), { exitCode: 0, stdout: 'not running' });
  await Promise.all(
    ['status', 'kv get /a', 'member list'].map(async (line) => {
      const result = await keelson([...line.split(' '), '--data-dir', directory]);
      t.match(result, { exitCode: 1, stderr: 'is not running. Start it with' }, line);
    }),
  );
  t.match(await keelson(['version']), { exitCode: 0, stdout: /^\d+\.\d+\.\d+/ });
});

t.test('bad input gets a one-sentence error that names it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-test-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const busy = createServer();
  await new Promise<void>((resolve) => busy.listen(0, '127.0.0.1', resolve));
  t.teardown(() => busy.close());
  const { port } = busy.address() as AddressInfo;
  const rows: [string[], RegExp][] = [
    [['up', '--replicas', '2'], /--replicas.*2/],
    [['up', '--apiservers', 'x'], /--apiservers.*x/],
    [['up', '--port', '70000'], /--port.*70000/],
    [['up', '--bogus'], /--bogus/],
    [['bogus'], /bogus/],
    [['kv', 'get', '--data-dir', directory], /key/],
    [['kv', 'list', '--limit', '-1', '--data-dir', directory], /--limit.*-1/],
    [['status', '--data-dir', directory], new RegExp(directory)],
    [
      ['up', '--data-dir', directory, '--port', String(port)],
      new RegExp(`${String(port)}.*--port`, 's'),
    ],
  ];
  for (const [args, expected] of rows) {
    const result = await keelson(args);
    const name = args.join(' ');
    t.not(result.exitCode, 0, name);
    t.match(result.stderr, expected, name);
    t.notMatch(result.stderr, noStackTrace, name);
  }
  t.notOk(existsSync(join(directory, 'cluster.json')), 'a busy port leaves no cluster');
  const help = await keelson(['up', '--help']);
  t.equal(help.exitCode, 0);
  for (const flag of ['--replicas', '--data-dir', '--tls-san']) t.match(help.stdout, flag);
});

t.test('a plain start has the settings of the last one that succeeded', async (t) => {
  const policy = '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}';
  const root = t.testdir({ policy });
  const audit = [`--audit-policy-file=${root}/policy`, `--audit-log-path=${root}/audit.log`];
  const once = ['--replicas=1', '--enable-faults'];
  const cluster = await ProcessCluster.start([...once, ...audit]);
  t.teardown(() => cluster.destroy());
  t.match(cluster.output, 'For this start only: --enable-faults.');
  await cluster.stop();
  await t.rejects(cluster.up(['--no-audit-log', '--kubernetes-version=1.32']), /1\.32/);
  await cluster.up();
  t.match(cluster.output, `Audit log: to ${root}/audit.log`);
  const flags = await cluster.kubectl().ok(['get', '--raw', '/flagz']);
  t.match(flags, `${root}/audit.log`);
  t.notMatch(flags, /enable-faults\W+true/);
});

t.test('it warns of an untrusted provider, also after a plain restart', async (t) => {
  const provider = await WebhookServer.start();
  t.teardown(() => provider.close());
  const { url } = provider.clientConfig('/id');
  const otherCa = join(t.testdir({ ca: rootCertificates[0] ?? '' }), 'ca');
  const login = [`--oidc-issuer-url=${url}`, '--oidc-client-id=k', `--oidc-ca-file=${otherCa}`];
  const cluster = await ProcessCluster.start(['--replicas=1', ...login]);
  t.teardown(() => cluster.destroy());
  t.match(cluster.output, `WARNING: the identity provider ${url} is not trusted`);
  t.match(cluster.output, 'x509: certificate signed by unknown authority');
  await cluster.stop();
  await cluster.up();
  t.match(await cluster.kubectl().ok(['get', '--raw', '/flagz']), url);
});
