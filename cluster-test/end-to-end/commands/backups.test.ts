/** Scheduled backups of a real cluster: a failure, the recovery, and a restore. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { ManualHosts } from './manual-hosts';
import { eventually, keelson, ProcessCluster } from '../../launch/process-cluster';

t.test('a failing backup is visible and harmless, and a later one restores', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'keelson-backups-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const directory = join(root, 'backups');
  writeFileSync(directory, 'a file in the way');
  const small = ['--replicas=1', '--apiservers=0'];
  const flags = [`--backup-dir=${directory}`, '--backup-interval=1s', '--backup-keep=2'];
  const cluster = await ProcessCluster.start([...small, ...flags]);
  t.teardown(() => cluster.destroy());
  const run = (...args: string[]) => keelson([...args, '--data-dir', cluster.dataDir]);
  const metricsWith = (sample: string) =>
    eventually(sample, async () => {
      const address = cluster.replicas()[0]?.metrics;
      if (address === undefined) return undefined;
      const text = await fetch(`http://${address}/metrics`).then((each) => each.text(), String);
      return text.includes(`\n${sample}\n`) ? text : undefined;
    });

  const failing = await metricsWith('keelson_backup_is_failing 1');
  t.match(failing, /^keelson_backup_failures_total [1-9]/m);
  t.match(failing, /^keelson_backup_last_success_timestamp_seconds 0$/m);
  t.match(await run('status'), { exitCode: 0, stdout: /Backups of replica-1: FAILED .*ENOTDIR/ });
  t.match(cluster.output, /backup to .*backups failed: ENOTDIR/);
  t.equal((await cluster.kv('put', '/a', 'backed up')).exitCode, 0);

  t.equal(await cluster.stop(), 0);
  rmSync(directory);
  await cluster.up(small);
  t.match(cluster.output, /Scheduled backups: every 1s to .*backups, keeping 2/, 'without flags');
  await eventually('three backups', () => cluster.output.split('backup saved').length > 3);
  t.match(await metricsWith('keelson_backup_is_failing 0'), /timestamp_seconds \d{10}$/m);
  const [row] = JSON.parse((await run('status', '-o', 'json')).stdout) as { backups: unknown }[];
  t.match(row?.backups, { directory, keep: 2, latest: { file: directory } });

  await t.test('snapshot save replaces only a backup or an empty file', async (t) => {
    const file = join(root, 'notes.txt');
    writeFileSync(file, 'my notes');
    const save = (...args: string[]) => run('snapshot', 'save', ...args);
    t.match(await save(file), { exitCode: 1, stderr: /not a keelson snapshot.*--force/ });
    t.equal(readFileSync(file, 'utf8'), 'my notes');
    t.equal((await save(file, '--force')).exitCode, 0);
    t.equal((await save(file)).exitCode, 0, 'an earlier backup');
    writeFileSync(file, gzipSync(readFileSync(file)));
    t.equal((await save(file)).exitCode, 0, 'a compressed one');
    writeFileSync(file, 'Salted__');
    t.match(await save(file), { exitCode: 1, stderr: /not a keelson snapshot.*--force/ });
    writeFileSync(file, 'keelsnap, but damaged');
    t.match(await save(file), { exitCode: 0, stderr: /kept as .*notes.txt.replaced/ });
    t.equal(readFileSync(`${file}.replaced`, 'utf8'), 'keelsnap, but damaged');
    writeFileSync(file, '');
    t.equal((await save(file)).exitCode, 0, 'as from mktemp');
    t.match((await save(root, '--force')).stderr, /not a regular file/);
  });

  t.equal(await cluster.stop(), 0);
  const names = readdirSync(directory).sort();
  t.match(names, [/^keelson-[0-9a-f]{16}-\d{8}T\d{6}Z\.snapshot$/, /\.snapshot$/]);
  t.equal(names.length, 2);

  const dataDir = join(root, 'restored');
  const restore = ['snapshot', 'restore', join(directory, names[1]!), '--replicas=1'];
  t.equal((await keelson([...restore, '--data-dir', dataDir])).exitCode, 0);
  const restored = await ProcessCluster.start(small, { dataDir });
  t.match((await restored.kv('get', '/a').finally(() => restored.destroy())).stdout, 'backed up');
});

t.test('a single member stops on an old copy, also one from before a repair', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'keelson-backups-'));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const small = ['--replicas=1', '--apiservers=0'];
  const flags = [`--backup-dir=${join(root, 'backups')}`, '--backup-interval=1s'];
  const cluster = await ProcessCluster.start([...small, ...flags]);
  t.teardown(() => cluster.destroy());
  const member = join(cluster.dataDir, 'replica-1');
  const copy = join(root, 'copy');
  const stopAfterBackup = async (value: string): Promise<void> => {
    await cluster.kv('put', '/a', value);
    const saves = () => cluster.output.split('backup saved').length;
    const enough = saves() + 2;
    await eventually('a backup', () => Promise.resolve(saves() >= enough || undefined));
    await cluster.stop();
  };
  const startOnCopy = async (): Promise<string> => {
    rmSync(member, { recursive: true });
    cpSync(copy, member, { recursive: true });
    const { exitCode, stderr } = await keelson(['up', ...small, '--data-dir', cluster.dataDir]);
    t.equal(exitCode, 1);
    return /is an old copy.*`keelson repair (\S+)`/.exec(stderr)?.[1] ?? stderr;
  };
  await cluster.kv('put', '/a', 'old');
  await cluster.stop();
  cpSync(member, copy, { recursive: true });
  await cluster.up(small);
  await stopAfterBackup('lost');
  const lost = readdirSync(join(root, 'backups'));
  t.match(await keelson(['repair', await startOnCopy()]), { exitCode: 0, stdout: /Complete/ });
  await cluster.up(small);
  t.match((await cluster.kv('get', '/a')).stdout, 'old');
  await stopAfterBackup('repaired');
  for (const name of lost) rmSync(join(root, 'backups', name));
  t.equal(await startOnCopy(), member);
});

const skip = (!isLongRun && LONG_RUN_ONLY) || (process.platform !== 'linux' && 'needs 127.0.0.0/8');

t.test('each machine takes its own backups, and status shows them all', { skip }, async (t) => {
  const [replica, api] = (await freePorts(2)) as [number, number];
  const root = mkdtempSync(join(tmpdir(), 'keelson-backups-'));
  const hosts = new ManualHosts(root, { replica, api });
  t.teardown(() => hosts.close().then(() => rmSync(root, { recursive: true })));
  await hosts.run(
    'admin',
    'keelson init --data-dir prod --members a=10.0.0.1:2379,b=10.0.0.2:2379 --api-port 6443',
  );
  const serve = (name: string, directory: string) =>
    `keelson serve --data-dir ../admin/prod/bundles/${name} --backup-dir ${directory}`;
  writeFileSync(join(root, 'blocked'), '');
  hosts.start('10.0.0.1', serve('a', 'backups'));
  hosts.start('10.0.0.2', serve('b', '../blocked'));
  await hosts.logged(
    '10.0.0.2',
    /ERROR .*cannot write backups to .*blocked: ENOTDIR.*Move the file/,
  );
  await hosts.logged('10.0.0.1', /backup saved/);
  await hosts.powerOff('10.0.0.2');
  hosts.start('10.0.0.2', 'keelson serve --data-dir ../admin/prod/bundles/b');
  await hosts.logged('10.0.0.2', /Scheduled backups: every 1h to .*blocked/);
  await hosts.logged('10.0.0.2', /ERROR .*backup to .* failed/);
  const status = await hosts.run('admin', 'keelson status --data-dir prod');
  t.match(status, /^Backups of a: latest is .*keelson-[0-9a-f]{16}-a-\d{8}T.*, \w+ old$/m);
  t.match(status, /^Backups of b: FAILED .*ENOTDIR/m);
});
