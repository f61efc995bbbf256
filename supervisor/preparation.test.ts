/** What `keelson up` says of the directory that it is given. */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { buildDirectory } from '../setup/data-dir/build-directory';
import { dataPaths, makeDataDirectory, writeClusterFile } from '../setup/data-dir/data-directory';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { rejectRejectedMajority } from './lost-replicas';
import { ensureClusterFile } from './preparation';

t.test("a cluster in a single member's directory warns at every start", async (t) => {
  const root = t.testdir({ member: { 'member.json': '{}' }, empty: {} });
  const lines: string[] = [];
  for (const name of ['empty', 'member', 'member']) {
    const paths = dataPaths(`${root}/${name}`);
    await ensureClusterFile({ replicas: 1 } as ClusterOptions, paths, (line) => lines.push(line));
  }
  t.equal(lines.length, 2);
  for (const line of lines) t.match(line, /^warning: .*member also holds a single member's data/);
});

t.test("a new cluster is created beside another's backups", async (t) => {
  const backups = { 'keelson-00000000000000c1-20260131T120000Z.snapshot': 'a backup' };
  const root = t.testdir({ data: {}, backups });
  const paths = dataPaths(`${root}/data`);
  await ensureClusterFile({ replicas: 1, backupDir: `${root}/backups` } as ClusterOptions, paths);
  t.ok(existsSync(paths.cluster));
});

t.test('a cluster that has lost most replicas names what remains of it', async (t) => {
  const root = t.testdir({ data: {}, backups: {} });
  const paths = dataPaths(`${root}/data`);
  const ensure = (selfHeal = false) =>
    ensureClusterFile({ backupDir: `${root}/backups`, selfHeal } as ClusterOptions, paths);
  const cluster = await ensure();
  await t.resolves(ensure(), 'no replica has started');
  const members = cluster.members.map((each) => ({ ...each, hasStarted: true }));
  writeClusterFile(paths, { ...cluster, members });
  for (const name of ['replica-2', 'replica-3'])
    mkdirSync(`${paths.member(name)}/wal/segment`, { recursive: true });
  await t.resolves(ensure(), 'a quorum remains');
  rmSync(paths.member('replica-2'), { recursive: true });
  await t.rejects(ensure(), /replica-1, replica-2 is missing.* restore \S+replica-3 --data-dir/);
  await t.rejects(ensure(), /replica-3 --data-dir NEW_DIR --keep-clients \S+data/);
  await t.resolves(ensure(true), 'self-healing asks the remaining replica');
  mkdirSync(`${paths.member('replica-1')}/moved`, { recursive: true });
  writeFileSync(`${paths.member('replica-1')}/moved/member.json`, '');
  await t.rejects(ensure(), /moved is in the way. It holds a member's data, so keep it/);
  for (const name of ['replica-1', 'replica-3']) rmSync(paths.member(name), { recursive: true });
  await t.rejects(ensure(), /only a backup can help.*--keep-clients/);
  writeFileSync(`${root}/backups/keelson-${cluster.clusterId}-20260131T120000Z.snapshot`, '');
  for (const selfHeal of [false, true])
    await t.rejects(ensure(selfHeal), /--keep-clients .* restore \S+T120000Z.snapshot$/);
  t.same(readdirSync(paths.root), ['cluster.json']);
});

t.test('a start gives up once most replicas are rejected for good', async (t) => {
  const paths = dataPaths(t.testdir({ 'replica-1': { rejected: 'Why\n' }, 'replica-2': {} }));
  const cluster = await ensureClusterFile({} as ClusterOptions, paths);
  t.doesNotThrow(() => rejectRejectedMajority(cluster, paths));
  writeFileSync(`${paths.member('replica-2')}/rejected`, 'Other\n');
  t.throws(() => rejectRejectedMajority(cluster, paths), /replica-1, replica-2 .*: Why$/);
});

t.test('a start leaves the target of an interrupted restore empty', (t) => {
  const root = t.testdir({ 'data.restoring': {} });
  t.throws(() => makeDataDirectory(dataPaths(`${root}/data`)), /run the restore again/);
  t.same(readdirSync(root), ['data.restoring']);
  t.end();
});

t.test('no new cluster is created over replicas whose cluster.json is lost', async (t) => {
  const paths = dataPaths(t.testdir({ 'replica-1': {}, 'replica-2': { wal: { segment: '' } } }));
  const ensuring = ensureClusterFile({} as ClusterOptions, paths);
  await t.rejects(ensuring, /cluster.json is missing.* snapshot restore \S+replica-2 /);
  t.notOk(existsSync(paths.cluster));
});

t.test('the log of a refused start does not keep a restore out', async (t) => {
  const root = t.testdir({ refused: { logs: { 'up.log': '' } }, used: { logs: { other: '' } } });
  const build = (name: string) =>
    buildDirectory(`${root}/${name}`, 'restore', () => Promise.resolve());
  await t.resolves(build('refused'));
  await t.rejects(build('used'), /is not empty/);
});

t.test("no new cluster is created beside a member's interrupted restore", async (t) => {
  const paths = dataPaths(t.testdir({ 'keelson.restoring': {} }));
  await t.rejects(ensureClusterFile({} as ClusterOptions, paths), /was interrupted/);
});
