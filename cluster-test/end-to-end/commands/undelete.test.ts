/** `keelson undelete` as a process: kills, a failover, permissions, backups and the library. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { connectStore, openStore } from '../../../runtime/store-entry';
import { planEtcdCluster, startEtcd, startMember } from '../../launch/etcd-process';
import { KEELSON, keelson } from '../../launch/process-cluster';
import { missingPrograms } from '../../launch/programs';

const KEYS = isLongRun ? 100_000 : 5_000;
const APP = { prefix: '/app/' };
const skip = missingPrograms('etcd', 'etcdctl');
const etcdctl = (url: string, line: string): Buffer =>
  execFileSync('etcdctl', [`--endpoints=${url}`, '--command-timeout=60s', ...line.split(' ')], {
    stdio: 'pipe',
  });

t.setTimeout(280_000);

t.test('three members of keelson etcd', { skip, timeout: 280_000 }, async (t) => {
  const cluster = await planEtcdCluster(3);
  const options = {
    command: process.execPath,
    leadingArgs: [KEELSON, 'etcd'],
    flags: ['--max-txn-ops=100'],
  };
  const members = await Promise.all(cluster.map((_, i) => startMember(cluster, i, options)));
  t.teardown(() => Promise.all(members.map((each) => each.close())));
  const urls = members.map(({ url }) => url);
  const store = connectStore({
    endpoints: urls.map((url) => new URL(url).host),
    insecurePlaintext: true,
  });
  t.teardown(() => store.close());
  const undelete = ['undelete', `--endpoints=${urls.join()}`, '--yes'];
  for (let at = 0; at < KEYS; at += 1000) {
    const keys = Array.from({ length: 1000 }, (_, i) => `/app/${at + i}`);
    await Promise.all(keys.map((key) => store.put(key, key.padEnd(1000))));
  }
  const { revision } = await store.delete(APP);
  await store.compact((await store.put('/later', '')).revision);
  t.match(await keelson([...undelete, '--prefix=/app/']), {
    exitCode: 1,
    stdout: new RegExp(`--since ${revision} +${KEYS} keys`),
    stderr: '--yes needs a selection',
  });
  t.equal((await store.count(APP)).count, 0);

  const selection = ['--prefix=/app/', `--since=${revision}`];
  /** Resolves at the command's first write. Its heap is smaller than the full size's values. */
  const start = async () => {
    const watch = store.watch(APP, { noDeletes: true });
    await watch.requestProgress();
    const args = ['--max-old-space-size=64', KEELSON, ...undelete, ...selection];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
    const exit = once(child, 'exit');
    for await (const batch of watch) if (batch.kind === 'events') break;
    return { child, exit };
  };
  const killed = await start();
  killed.child.kill('SIGKILL');
  await killed.exit;
  const { leaderId, members: listed } = await store.memberList();
  const leader = listed.find(({ memberId }) => memberId === leaderId)?.name;
  const repeated = await start();
  await members.find(({ name }) => name === leader)!.process.kill();
  t.same(await repeated.exit, [0, null], "a repeat outlasts the leader's death");
  let intact = 0;
  for await (const { key, value, version } of store.iterate(APP)) {
    if (version === 1 && String(value) === String(key).padEnd(1000)) intact++;
  }
  t.equal(intact, KEYS, 'each key was written once');

  const { revision: afterRestore } = await store.put('/later', '');
  for (const key of ['/own/a', '/read/a', '/hidden/a']) {
    await store.put(key, 'v').then(() => store.delete(key));
  }
  const { url } = members.find(({ name }) => name !== leader)!;
  for (const line of [
    'user add root:r',
    'user add ann:a',
    'role add team',
    'user grant-role ann team',
    'role grant-permission team --prefix readwrite /own/',
    'role grant-permission team --prefix read /read/',
    'auth enable',
  ]) {
    etcdctl(url, line);
  }
  const asAnn = (prefix: string) =>
    keelson([...undelete, '--user=ann:a', '--prefix', prefix, `--since=${afterRestore}`]);
  t.match(await asAnn('/own/'), { exitCode: 0, stdout: 'Restored: 1 key' });
  t.match(await asAnn('/read/'), { exitCode: 1, stderr: /permission denied/i });
  t.match(await asAnn('/'), { exitCode: 1, stdout: /^$/, stderr: /permission denied/i });

  for (const line of ['del /own/a', 'put /later 1', 'user add bob:b', 'user grant-role bob team']) {
    etcdctl(url, `--user=root:r ${line}`);
  }
  await keelson(['kv', 'compact', `--endpoints=${url}`, '--user=root:r']);
  const since = (user: string) => keelson([...undelete, user, '--prefix=/own/', '--since=2']);
  t.match(await since('--user=bob:b'), {
    exitCode: 1,
    stdout: /^$/,
    stderr: /only root or a user/,
  });
  t.match(await since('--user=root:r'), { exitCode: 0, stdout: 'Restored: 1 key' });
});

t.test("backups of etcd and keelson, into a library's open store", { skip }, async (t) => {
  const root = t.testdir();
  const directory = join(root, 'data');
  const ofEtcd = join(root, 'etcd');
  const own = join(root, 'own');
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  for (const line of [
    'put /app/a 1',
    'put /app/b 2',
    'put /other 3',
    'del /app/b',
    'put /app/a 4',
    `snapshot save ${ofEtcd}`,
  ]) {
    etcdctl(etcd.url, line);
  }
  const store = await openStore({ directory, shared: true });
  const undelete = (...flags: string[]) =>
    keelson(['undelete', '--prefix=/app/', `--data-dir=${directory}`, ...flags]);
  const state = async () =>
    (await store.list({ prefix: '/' })).keyValues.map(({ value }) => String(value)).join();
  try {
    const { stdout } = await undelete('--backup', ofEtcd, '--json');
    const report = JSON.parse(stdout) as { plan: object };
    t.same(report.plan, { create: { count: 1, keys: ['/app/a'] } });
    t.match(report, { revision: 6, missing: { count: 1, deletions: [{ flags: /--deleted 5$/ }] } });
    t.equal(await state(), '');
    await undelete('--backup', ofEtcd, '--revision=4', '--yes');
    t.equal(await state(), '1,2');

    await store.values<number>('/app/').set('typed', 5, { ttlSeconds: 3600 });
    const { leaseId } = (await store.get('/app/typed')).keyValue!;
    await keelson(['snapshot', 'save', own, `--data-dir=${directory}`]);
    await store.delete(APP);
    t.match((await undelete('--backup', own, '--revision=99')).stderr, 'has only the revisions');
    await undelete('--backup', own, '--yes');
    t.equal(await state(), '1,2,5');
    t.equal((await store.get('/app/typed')).keyValue?.leaseId, leaseId, 'it still expires');

    const backups = join(root, 'backups');
    mkdirSync(backups);
    copyFileSync(own, join(backups, 'older'));
    await store.put('/app/a', '9');
    const since = `--since=${(await store.delete(APP)).revision}`;
    await keelson(['snapshot', 'save', own, `--data-dir=${directory}`]);
    writeFileSync(join(backups, 'newer'), gzipSync(readFileSync(own)));
    await store.compact((await store.put('other', '')).revision);
    t.match(await undelete('--backup', backups, '--yes'), { exitCode: 1, stderr: 'Pass --since' });
    t.match(await undelete('--backup', backups, since, '--yes'), {
      exitCode: 0,
      stdout: /from .*newer/,
    });
    t.equal(await state(), '9,2,5', 'the history of the gzipped backup has the last values');
    writeFileSync(own, gzipSync(readFileSync(own)).subarray(0, -9));
    t.match(await undelete('--backup', own), { exitCode: 1, stderr: /Cannot unpack .*own/ });
    writeFileSync(own, Buffer.from('28b52ffd00', 'hex'));
    t.match(await undelete('--backup', own), { exitCode: 1, stderr: /own is compressed/ });
  } finally {
    await store.close();
  }
});
