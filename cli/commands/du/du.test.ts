/** `keelson du` as a process: with TLS and users, on the library's store, and on backups. */
import { execFileSync } from 'node:child_process';
import { cpSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { CA, OpenSslPki } from '../etcd/test-support/openssl-pki';
import type { UsageReport } from '../../../admin/usage/usage';
import { openStore } from '../../../runtime/store-entry';
import { startEtcd, startEtcdCluster } from '../../../cluster-test/launch/etcd-process';
import { KEELSON, keelson } from '../../../cluster-test/launch/process-cluster';
import { missingPrograms } from '../../../cluster-test/launch/programs';

const options = { skip: missingPrograms('etcd', 'etcdctl', 'openssl'), timeout: 200_000 };
const WRITES = ['put app/a 1', 'put app/a 22', 'put app/b 3', 'del app/b', 'put other/c 4'];
const TOTAL = { keys: 2, liveBytes: 15, historyVersions: 2, historyBytes: 12 };

t.setTimeout(280_000);

function etcdctl(flags: readonly string[], lines: readonly string[]): void {
  for (const line of lines)
    execFileSync('etcdctl', [...flags, '--command-timeout=60s', ...line.split(' ')], {
      stdio: 'pipe',
    });
}

async function du(...args: string[]): Promise<UsageReport> {
  const { stdout, stderr } = await keelson(['du', '--json', ...args]);
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout) as UsageReport;
}

t.test('keelson etcd with TLS and users, and its backups', options, async (t) => {
  const root = t.testdir();
  const pki = new OpenSslPki(root);
  const ca = pki.issue(undefined, { extensions: CA });
  const { cert, key } = pki.issue(ca);
  const [member] = await startEtcdCluster(process.execPath, 1, {
    leadingArgs: [KEELSON, 'etcd'],
    flags: ['--cert-file', cert, '--key-file', key, '--trusted-ca-file', ca.cert],
  });
  t.teardown(() => member!.close());
  const byDirectory = `--data-dir=${member!.dataDir}`;
  const byUrl = [`--endpoints=${member!.url}`, `--cert=${cert}`, `--key=${key}`];
  const users = ['user add root:r', 'user grant-role root root', 'user add eve:e', 'role add app'];
  const grants = ['role grant-permission app read app/ --prefix', 'user grant-role eve app'];
  etcdctl([...byUrl, `--cacert=${ca.cert}`], [...WRITES, ...users, ...grants, 'auth enable']);

  const live = await du(byDirectory, '--user=root:r');
  t.strictSame(live.total, TOTAL);
  t.equal((await du(...byUrl, `--ca=${ca.cert}`, '--user=eve:e', 'app/')).total.keys, 1);
  await t.rejects(du(byDirectory, '--user=eve:e', 'app'), /Name a prefix that --user may read/);
  await t.rejects(du(byDirectory), /Check --user/);
  const copy = join(root, 'copy');
  cpSync(member!.dataDir, copy, {
    recursive: true,
    filter: (path) => !/\/(wal|state)$/.test(path),
  });
  await t.rejects(du(`--data-dir=${copy}`, '--user=root:r'), /is not running/);

  for (const format of ['keelson', 'etcd']) {
    const file = join(root, format);
    await keelson(['snapshot', 'save', file, byDirectory, '--user=root:r', `--format=${format}`]);
    t.strictSame({ ...(await du('--backup', file)), member: live.member }, live);
    truncateSync(file, statSync(file).size - 512);
    await t.rejects(du('--backup', file), /corrupt|truncated/);
  }
});

t.test('a backup of the real etcd, after a compaction', options, async (t) => {
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const file = join(t.testdir(), 'backup');
  etcdctl([`--endpoints=${etcd.url}`], [...WRITES, 'compact 4', `snapshot save ${file}`]);
  t.strictSame((await du('--backup', file, 'app/')).total, {
    keys: 1,
    liveBytes: 7,
    historyVersions: 1,
    historyBytes: 6,
  });
});

t.test(
  "the library's store, without values or control characters",
  { timeout: 200_000 },
  async (t) => {
    const directory = t.testdir();
    const store = await openStore({ directory, shared: true });
    t.teardown(() => store.close());
    for (const count of [1, 1_024]) await store.put('a\u001b/b', 'secret'.repeat(count));
    const { stdout } = await keelson(['du', '--data-dir', directory]);
    t.match(stdout, /^1 +6\.0 KiB +10 B +a\\x1b\/$/m);
    t.match(stdout, 'would free 0 B of history, and a later one 10 B more');
    t.notOk(stdout.includes('\u001b') || stdout.includes('secret'));
    await store.close();
    t.equal((await du('--data-dir', directory)).total.keys, 1);
  },
);
