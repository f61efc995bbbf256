/** What a data directory remembers of its backup flags. */
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import { SETTINGS_FILE } from '../../setup/data-dir/settings-file';
import { planBackups, type BackupPlan } from './backup-plan';
import { describeBackupFailure, whyUnwritable } from './unwritable';

const HOUR = 3_600_000;

function start(dataDir: string, flags: Parameters<typeof planBackups>[1] = {}): BackupPlan {
  const plan = planBackups(dataDir, flags);
  plan.remember((line) => t.fail(line));
  return plan;
}

t.test('flags have defaults, and conflicts are errors', (t) => {
  const dataDir = t.testdir();
  const plan = (flags: Parameters<typeof planBackups>[1]) => () => planBackups(dataDir, flags);
  t.has(start(dataDir), { schedule: undefined, summary: 'Scheduled backups are off.' });
  t.same(plan({ backupDir: '/b' })().schedule, { directory: '/b', intervalMs: HOUR, keep: 24 });
  t.throws(plan({ backupKeep: 3 }), /require --backup-dir/);
  t.throws(plan({ backupDir: '' }), /must not be empty/);
  t.throws(plan({ backupDir: 'b', storage: 'etcd' }), /etcdctl snapshot save/);
  t.throws(plan({ backupDir: 'b', backups: false }), /cannot be combined/);
  t.same(readdirSync(dataDir), []);
  t.end();
});

t.test('a flag changes its own setting, and an omitted one changes none (S92)', (t) => {
  const dataDir = t.testdir();
  const schedule = { directory: resolve('b'), intervalMs: 1.5 * HOUR, keep: 99 };
  start(dataDir, { backupDir: 'b', backupInterval: 1.5 * HOUR, backupKeep: 99 });
  t.same(start(dataDir).schedule, schedule);
  t.match(start(dataDir).summary, `every 90m to ${resolve('b')}, keeping 99.`);
  t.equal(start(dataDir, { storage: 'etcd' }).schedule, undefined);
  t.same(start(dataDir, { backupDir: 'b' }).schedule, schedule);
  start(dataDir, { backupKeep: 98 });
  t.same(start(dataDir).schedule, { ...schedule, keep: 98 });
  t.equal(start(dataDir, { backups: false }).schedule, undefined);
  t.equal(start(dataDir).schedule, undefined);
  t.same(start(dataDir, { backupDir: 'b' }).schedule, { ...schedule, keep: 98 });
  t.end();
});

t.test('a copy has a name of its own while its original exists (S92)', (t) => {
  const settings = JSON.stringify({ flags: { 'backup-dir': '/b' } });
  const root = t.testdir({ data: { [SETTINGS_FILE]: settings } });
  const at = (name: string): string => join(root, name);
  start(at('data'));
  symlinkSync('data', at('link'));
  for (const name of ['one', 'two']) cpSync(at('data'), at(name), { recursive: true });
  t.same([start(at('data')).copyId, start(at('link')).copyId], [undefined, undefined]);
  const { copyId, schedule, summary } = start(at('one'), { backupKeep: 1 });
  t.match([copyId, schedule, summary], [/^\w{16}$/, { directory: '/b' }, 'is a copy']);
  t.equal(start(at('one')).copyId, copyId);
  t.not(start(at('two')).copyId, copyId);
  renameSync(at('data'), at('aside'));
  t.notOk(start(at('aside')).copyId, 'a directory that was moved');
  renameSync(at('two'), at('data'));
  t.notOk(start(at('data')).copyId, "a copy in the original's place");
  t.end();
});

t.test('an edited file is obeyed, and an invalid one stops the start', (t) => {
  const dataDir = t.testdir();
  const file = join(dataDir, SETTINGS_FILE);
  const write = (flags: unknown): void => writeFileSync(file, JSON.stringify({ flags, later: 1 }));
  write({ 'backup-dir': 'b', 'backup-interval': '1d12h', unknown: true });
  const schedule = { directory: join(dataDir, 'b'), intervalMs: 36 * HOUR, keep: 2 };
  t.same(start(dataDir, { backupKeep: 2 }).schedule, schedule);
  t.has(JSON.parse(readFileSync(file, 'utf8')), { flags: { unknown: true }, later: 1 });
  for (const flags of [
    { 'backup-dir': 1 },
    { 'backup-interval': '0s' },
    { 'backup-keep': 0 },
    [],
  ]) {
    write(flags);
    t.throws(() => start(dataDir), /keelson-settings.json is invalid.*Correct it/);
  }
  writeFileSync(file, '{');
  t.throws(() => start(dataDir), /is invalid/);
  t.end();
});

t.test('a file from Windows is read, and a misspelled flag or a wrong encoding is not', (t) => {
  const dataDir = t.testdir();
  const write = (flags: object, encoding: BufferEncoding, mark = ''): void =>
    writeFileSync(join(dataDir, SETTINGS_FILE), mark + JSON.stringify({ flags }), encoding);
  const flags = { 'backup-dir': '/bäckups', 'backup-keep': '99' };
  for (const encoding of ['utf8', 'utf16le'] as const) {
    write(flags, encoding, '\ufeff');
    t.has(start(dataDir).schedule, { directory: '/bäckups', keep: 99 });
  }
  write(flags, 'latin1');
  t.throws(() => start(dataDir), /is invalid \(line 1: invalid UTF-8/);
  for (const name of ['backupKeep', '--backup-keep', 'backups-keep']) {
    write({ 'backup-dir': '/b', [name]: 99 }, 'utf8');
    t.throws(() => start(dataDir), /is invalid.*should be "backup-keep"/);
  }
  t.end();
});

t.test('flags that cannot be stored are in force, and are stored later', (t) => {
  const dataDir = t.testdir();
  const plan = planBackups(dataDir, { backupDir: '/b' });
  const warnings: string[] = [];
  const remember = (): void => plan.remember((line) => warnings.push(line));
  mkdirSync(join(dataDir, SETTINGS_FILE));
  remember();
  remember();
  rmSync(join(dataDir, SETTINGS_FILE), { recursive: true });
  remember();
  t.match(warnings, { length: 1, 0: /cannot store the backup flags/ });
  t.same(start(dataDir).schedule, plan.schedule);
  t.end();
});

t.test(
  'a directory is judged by its nearest existing parent, and a failure has its remedy',
  async (t) => {
    const root = t.testdir({ file: '' });
    t.equal(await whyUnwritable(join(root, 'new', 'backups')), undefined);
    t.strictSame(readdirSync(root), ['file'], 'nothing is created');
    for (const path of ['file', 'file/backups']) {
      t.match(await whyUnwritable(join(root, path)), { code: 'ENOTDIR' });
    }
    const describe = (code: string) =>
      describeBackupFailure(Object.assign(new Error(code), { code }), '/my b');
    t.match(describe('EACCES'), /^EACCES.* install -d -m 700 -o \w+ '\/my b'/);
    t.match(describe('EROFS'), /^EROFS.*ReadWritePaths=/);
    t.equal(describe('ENOSPC'), 'ENOSPC');
  },
);
