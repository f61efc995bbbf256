/** `keelson etcd --backup-dir`, from the flags to a restored member. */
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { restoreMember } from '../../../backup/restore/restore';
import { planBackups } from '../../../backup/schedule/backup-plan';
import { connectStore } from '../../../runtime/library/store/connect-store';
import { memberOptionsOf } from './member-options';
import { readSettings } from './sources';
import { planCluster, startFromFlags, type Flags, type Member } from './test-support/members';

const directory = t.testdir();
const ROOT = { ETCD_ROOT_PASSWORD: 'secret', ETCD_BCRYPT_COST: '4' };
const SERVING = /serving clients/;
const SAVED = /backup saved/;

function connect(t: Test, flags: Flags) {
  const store = connectStore({
    endpoints: [new URL(String(flags['listen-client-urls'])).host],
    ca: join(String(flags['data-dir']), 'fixtures/client/cert.pem'),
    user: 'root',
    password: 'secret',
  });
  t.teardown(() => store.close());
  return store;
}

/** Writes a key to a new cluster, and restarts that with backups until each member has one. */
async function backUp(t: Test, planned: readonly Flags[]): Promise<string> {
  const startAll = (more: Flags): Promise<Member[]> =>
    Promise.all(planned.map((flags) => startFromFlags(t, { ...flags, ...more }, ROOT)));
  const first = await startAll({});
  for (const member of first) await member.logged(SERVING);
  await connect(t, planned[0]!).put('greeting', 'hello');
  await Promise.all(first.map((member) => member.close()));
  const backups = mkdtempSync(join(directory, 'backups'));
  const second = await startAll({ 'backup-dir': backups, 'backup-keep': '1' });
  for (const member of second) await member.logged(SAVED);
  await Promise.all(second.map((member) => member.close()));
  return backups;
}

function scheduleOf(args: string[], environment = {}) {
  const { backups = {} } = memberOptionsOf(readSettings(args, environment)).options;
  return planBackups(directory, backups).schedule;
}

t.test('the backup flags have the defaults and checks of keelson up', (t) => {
  const read = (...args: string[]) => scheduleOf(args);
  t.equal(read(), undefined);
  t.same(read('--backup-dir=/b'), { directory: '/b', intervalMs: 3_600_000, keep: 24 });
  t.match(read('--backup-dir=/b', '--backup-interval=1d'), { intervalMs: 86_400_000 });
  t.match(read('--no-backups=false', '--backup-dir=/b'), { directory: '/b' });
  t.equal(read('--no-backups'), undefined);
  t.throws(() => read('--no-backups', '--backup-dir=/b'), /cannot be combined/);
  t.throws(() => read('--backup-keep=2'), /require --backup-dir/);
  t.throws(() => read('--backup-dir=/b', '--backup-keep=0'), /--backup-keep "0"/);
  t.throws(() => read('--backup-dir=/b', '--backup-interval=daily'), /"daily".*such as 30m/);
  t.end();
});

t.test("the variables of a user's backup script have no effect", (t) => {
  const env = {
    ETCD_BACKUP_DIR: '/a',
    ETCD_BACKUP_INTERVAL: 'daily',
    ETCD_BACKUP_KEEP: '7d',
    ETCD_NO_BACKUPS: 'true',
  };
  t.equal(scheduleOf([], env), undefined);
  t.strictSame(memberOptionsOf(readSettings([], env)).unused, Object.keys(env));
  t.has(scheduleOf(['--backup-dir=/b'], env), { directory: '/b', keep: 24 });
  t.end();
});

t.test('with TLS and authentication, the backups of leader and follower restore', async (t) => {
  const backups = await backUp(t, await planCluster(directory, 2));
  const files = readdirSync(backups).sort();
  t.match(files, [/-m0-\d{8}T\d{6}Z\.snapshot$/, /-m1-\d{8}T\d{6}Z\.snapshot$/]);
  for (const file of files) {
    const [flags = {}] = await planCluster(directory, 1);
    const restored = await restoreMember(join(backups, file), {
      name: 'm0',
      dataDir: String(flags['data-dir']),
      initialAdvertisePeerUrls: String(flags['listen-peer-urls']),
      bumpRevision: 0,
    });
    t.ok(restored.auth.isEnabled);
    await (await startFromFlags(t, flags)).logged(SERVING);
    t.equal(
      Buffer.from((await connect(t, flags).get('greeting')).keyValue!.value).toString(),
      'hello',
    );
  }
});

t.test("a wiped cluster's new backups do not displace those of its lost data", async (t) => {
  const [flags = {}] = await planCluster(directory, 1);
  const backups = await backUp(t, [flags]);
  const [precious = ''] = readdirSync(backups);
  rmSync(String(flags['data-dir']), { recursive: true });
  // Without the flag, the empty member cannot know of its backups.
  const empty = await startFromFlags(t, flags);
  await empty.logged(SERVING);
  await empty.close();
  const schedule = { 'backup-dir': backups, 'backup-keep': '1', 'backup-interval': '1s' };
  const member = await startFromFlags(t, { ...flags, ...schedule });
  await member.logged(SAVED);
  const first = readdirSync(backups).sort().at(-1) ?? '';
  await member.logged(new RegExp(`backup saved(?!.*${first})`));
  await member.close();
  t.ok(readdirSync(backups).includes(precious));
  t.notOk(readdirSync(backups).includes(first), 'its own backups are deleted');
});

t.test('a restart without the flags goes on, and a copy deletes nothing (S92)', async (t) => {
  const [flags = {}] = await planCluster(directory, 1);
  const backups = await backUp(t, [flags]);
  const [first = ''] = readdirSync(backups);
  const runUntil = async (line: RegExp, more: Flags): Promise<void> => {
    const member = await startFromFlags(t, { ...flags, ...more }, ROOT);
    await member.logged(line);
    await member.close();
  };
  await runUntil(/Scheduled backups: every 1h to .*backups.*, keeping 1\./, {});
  const copy = `${String(flags['data-dir'])}-copy`;
  cpSync(String(flags['data-dir']), copy, { recursive: true });
  await runUntil(SAVED, { 'data-dir': copy });
  t.match(readdirSync(backups), { length: 2 });
  t.ok(readdirSync(backups).includes(first));
  await runUntil(/Scheduled backups are off/, { 'no-backups': 'true' });
  await runUntil(/Scheduled backups are off/, {});
});

t.test('a member whose backups fail serves, and shows the failure', async (t) => {
  const [flags = {}] = await planCluster(directory, 1);
  const file = join(directory, 'file');
  writeFileSync(file, '');
  const more = { 'backup-dir': file, 'listen-metrics-urls': 'http://127.0.0.1:0' };
  const url = String(flags['listen-client-urls']).replace('https', 'http');
  const member = await startFromFlags(t, { ...flags, ...more, 'listen-client-urls': url }, ROOT);
  await member.logged(/backup to .*file failed/);
  const page = (path: string) => fetch(`http://${member.metrics}/${path}`);
  t.match(await (await page('metrics')).text(), 'keelson_backup_is_failing 1');
  t.equal((await page('readyz')).status, 200);
  const anonymous = await fetch(`${url}/keelson/v1/backups`);
  t.equal(await anonymous.text(), 'null', 'the client port shows no path or error');
});
