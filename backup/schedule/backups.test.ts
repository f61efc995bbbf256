/** Scheduled backups on real files and a manual clock. `cluster-test/end-to-end/commands` has a real cluster. */
import { EventEmitter, once } from 'node:events';
import fs, { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { statSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import t, { type Test } from 'tap';
import { revisionAtTime } from '../../store/first-revision';
import { CommandError } from '../../base/failure';
import type { Clock } from '../../base/ports/clock';
import { ManualClock } from '../../base/test-support/manual-clock';
import { recordedLogs } from '../../store/replica';
import type { MemberStatus } from '../../store';
import { Bench, CLUSTER } from '../../store/state/test-support';
import { BackupDirectory, type BackupDirectoryOptions } from './backup-directory';
import { earlierBackupFinder } from '../read/earlier-backups';
import { leavingRoom } from './leave-room';
import { BackupScheduler, type BackupSchedulerOptions } from './scheduler';
import { backupSources } from './start-backups';
import type { BackupStatus } from './status';
import { LOG_ID, MEMBER, startsOf, writeSnapshot } from '../test-support/small-backups';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const NOON = Date.parse('2026-01-31T12:00:00Z');
const named = (time: string, owner = 'me') => `keelson-${owner}-20260131T${time}Z.snapshot`;

const logsOf = (logId: string) => recordedLogs([{ ...MEMBER, logId }]);

function setUp(t: Test, keep = 2) {
  const directory = join(t.testdir(), 'new', 'backups');
  const manual = new ManualClock();
  const events = new EventEmitter();
  let offsetMs = NOON - manual.wallMs();
  let isBusy = false;
  const clock: Clock = {
    monotonicMs: () => manual.monotonicMs(),
    wallMs: () => manual.wallMs() + offsetMs,
    after: (ms, run) => {
      // Longer timers watch an attempt; the others are the scheduler's waits.
      if (ms > 10 * MINUTE) return manual.after(ms, run);
      isBusy = false;
      events.emit('idle');
      return manual.after(ms, () => {
        isBusy = true;
        run();
      });
    },
  };
  let stop = new AbortController();
  let ended = Promise.resolve();
  const idle = async () => {
    if (isBusy) await once(events, 'idle');
  };
  const bench = {
    directory,
    manual,
    lines: [] as string[],
    status: undefined as BackupStatus | undefined,
    logId: LOG_ID,
    revision: Infinity,
    download: ((path) => writeSnapshot(path)) as BackupDirectoryOptions['download'],
    files: (options: Partial<BackupDirectoryOptions> = {}) =>
      new BackupDirectory({
        directory,
        owner: 'me',
        clusterId: CLUSTER,
        logs: () => Promise.resolve(logsOf(bench.logId)),
        revision: () => Promise.resolve(bench.revision),
        warn: (line) => bench.lines.push(`warn ${line}`),
        download: (path, onProgress) => bench.download(path, onProgress),
        ...options,
      }),
    names: () => readdirSync(directory).sort(),
    setClock: (byMs: number) => void (offsetMs += byMs),
    start(files?: BackupSchedulerOptions['files'], more?: Partial<BackupSchedulerOptions>) {
      stop = new AbortController();
      isBusy = true;
      ended = new BackupScheduler({
        schedule: { directory, intervalMs: HOUR, keep },
        files: files ?? bench.files(),
        clock,
        log: (level, line) => bench.lines.push(`${level} ${line}`),
        onStatus: (status) => (bench.status = status),
        ...more,
      }).run(stop.signal);
      return idle();
    },
    stop() {
      stop.abort();
      return ended;
    },
    async pass(ms: number) {
      for (let passed = 0; passed < ms; passed += 5_000) {
        manual.advance(5_000);
        await idle();
      }
    },
  };
  return bench;
}

t.test('a start on an old copy keeps the backup with the lost writes', async (t) => {
  const bench = setUp(t);
  let starts = startsOf({ a: 1 });
  bench.download = (path) => writeSnapshot(path, { puts: bench.revision - 1, starts });
  const startAt = async (revision: number) => {
    await bench.stop();
    await bench.pass(MINUTE);
    bench.revision = revision;
    await bench.start();
  };
  await startAt(12);
  await startAt(12);
  t.same(bench.names(), [named('120100')], 'the same revision is no fall');
  starts = startsOf({ a: 1, b: 2 });
  await startAt(2);
  t.match(bench.lines.join(), /120100Z\.snapshot has writes that this cluster lacks/);
  bench.revision = 32;
  await bench.pass(3 * HOUR);
  t.same(
    bench.names(),
    ['120100', '140300', '150300'].map((time) => named(time)),
  );
  await bench.stop();
});

t.test('a backup is taken at once and at each interval, and the newest are kept', async (t) => {
  const bench = setUp(t);
  await bench.start();
  t.same(bench.names(), [named('120000')]);
  await bench.pass(2 * HOUR);
  t.same(bench.names(), [named('130000'), named('140000')]);
  const file = join(bench.directory, named('140000'));
  const { size: bytes, mode } = statSync(file);
  t.same(bench.status?.latest, { file, time: '2026-01-31T14:00:00Z', bytes });
  t.same([mode & 0o777, statSync(bench.directory).mode & 0o777], [0o600, 0o700]);
  await bench.stop();
  t.equal(bench.manual.pending, 0);
});

t.test('restarts neither postpone nor repeat a backup', async (t) => {
  const bench = setUp(t, 99);
  for (let restart = 0; restart < 5; restart++) {
    await bench.start();
    await bench.pass(25 * MINUTE);
    await bench.stop();
  }
  t.same(
    bench.names(),
    ['120000', '130000', '140000'].map((time) => named(time)),
  );
  bench.setClock(6 * HOUR);
  await bench.start();
  await bench.pass(30 * MINUTE);
  t.same(bench.names().slice(3), [named('200500')], 'one backup makes up for the downtime');
  bench.setClock(2 * HOUR);
  await bench.pass(MINUTE);
  t.same(bench.names().slice(4), [named('223600')], 'and for a suspended machine');
});

t.test('a clock that is set back stops no backups and deletes no later ones', async (t) => {
  const bench = setUp(t, 1);
  await bench.start();
  bench.setClock(-10 * HOUR);
  await bench.pass(HOUR + MINUTE);
  t.same(bench.names(), [named('030100'), named('120000')]);
  await bench.stop();
  await bench.start();
  t.equal(basename(bench.status!.latest!.file), named('030100'));
});

t.test('a backup that is corrupt on the disk is discarded, and replaces nothing', async (t) => {
  const bench = setUp(t, 1);
  await bench.start();
  bench.download = async (path) => {
    await writeSnapshot(path);
    const bytes = readFileSync(path);
    bytes[bytes.length - 40]! ^= 1;
    writeFileSync(path, bytes);
  };
  await bench.pass(HOUR + 35_000);
  t.same(bench.names(), [named('120000')]);
  t.match(bench.status, {
    latest: { time: '2026-01-31T12:00:00Z' },
    failure: { message: /corrupt at byte/ },
    failuresTotal: 4,
  });
  t.match(bench.lines.at(-1), /^error backup to .*backups failed: .*corrupt/);
  bench.download = (path) => writeSnapshot(path);
  await bench.pass(40_000);
  t.same(bench.names(), [named('130115')], 'the retries came after 5, 10, 20 and 40 s');
  t.equal(bench.status?.failure, null);
});

t.test('only its own backups and partial files are deleted', async (t) => {
  const bench = setUp(t, 1);
  const path = (name: string) => join(bench.directory, name);
  mkdirSync(path(named('010000')), { recursive: true });
  await writeSnapshot(path('manual'));
  writeFileSync(path(named('020000')), 'not a snapshot');
  symlinkSync('manual', path(named('030000')));
  const copies = [`${named('040000')}.bak`, named('050000', 'me-2'), named('990000')];
  for (const name of [...copies, `${named('050000', 'you')}.partial`]) {
    copyFileSync(path('manual'), path(name));
  }
  const foreign = bench.names();
  copyFileSync(path('manual'), path(named('060000')));
  writeFileSync(path(`${named('070000')}.partial`), '');
  writeFileSync(path(`${named('080000')}.partial.0123456789abcdef.partial`), '');
  t.same(await bench.files({ clusterId: 'f'.repeat(16) }).list(NOON), [], 'another cluster');
  await bench.start();
  t.same(bench.names(), [...foreign, named('120000')].sort());
});

t.test('the backups of another founding are neither counted nor deleted (S69)', async (t) => {
  const bench = setUp(t);
  mkdirSync(bench.directory, { recursive: true });
  const other = { logId: '00000000000000b1' };
  const foreign = [named('100000'), named('115900'), named('130000')];
  for (const name of foreign) await writeSnapshot(join(bench.directory, name), other);
  const before = readFileSync(join(bench.directory, named('130000')));
  await writeSnapshot(join(bench.directory, named('090000')));
  bench.download = (path) => writeSnapshot(path, { puts: 5 });
  await bench.start();
  t.match(bench.lines[0], /^warn .*115900Z.snapshot is a backup of another founding.* restore/);
  t.same(bench.names(), [named('090000'), named('120000'), ...foreign].sort());
  await bench.pass(HOUR + 5_000);
  t.same(bench.names(), [named('120000'), named('130005'), ...foreign].sort());
  t.same(readFileSync(join(bench.directory, named('130000'))), before, 'nor overwritten');
});

t.test("a new cluster of up warns of another's backups, unless it has data", async (t) => {
  const bench = setUp(t);
  mkdirSync(bench.directory, { recursive: true });
  const files = bench.files({ owner: CLUSTER });
  await files.list(NOON);
  await writeSnapshot(join(bench.directory, named('100000', 'lost')));
  await bench.files().list(NOON);
  bench.revision = revisionAtTime(NOON, 0);
  await files.list(NOON);
  t.same(bench.lines, [], 'neither another form nor a restored cluster warns');
  bench.revision = 200;
  await files.list(NOON);
  await writeSnapshot(join(bench.directory, named('110000', CLUSTER)));
  await files.list(NOON);
  t.match(bench.lines.join('\n'), /^warn this cluster has no backup yet, but \S+lost\S+ is[^\n]*$/);
  const find = earlierBackupFinder(bench.directory, {
    clusterId: CLUSTER,
    name: 'x',
    members: [],
  });
  t.equal(await find(), join(bench.directory, named('110000', CLUSTER)));
});

t.test('a machine does not back up another founding under its name (S69)', (t) => {
  const sources = (...conflicts: string[]) => {
    const status = { founding: { logs: [], conflicts } } as unknown as MemberStatus;
    return backupSources({ address: 'b', reachable: true, status }, ['a', 'b']);
  };
  t.strictSame([sources(), sources('a conflict')], [['b', 'a'], ['b']]);
  t.strictSame(backupSources({ address: 'b', reachable: false, reason: '' }, ['a']), ['b', 'a']);
  t.end();
});

t.test('backups without a lineage count for the schedule, and are never deleted', async (t) => {
  const bench = setUp(t, 1);
  mkdirSync(bench.directory, { recursive: true });
  await writeSnapshot(join(bench.directory, named('113000')), { starts: [] });
  await bench.start();
  await bench.pass(2 * HOUR);
  t.same(bench.names(), [named('113000'), named('133000')]);
  await bench.stop();
});

t.test('a copy and its original that save at once do not spoil each other', async (t) => {
  const bench = setUp(t);
  const save = (id: string, nowMs: number) =>
    bench
      .files({ download: (path) => writeSnapshot(path, { starts: startsOf({ a: 1, [id]: 2 }) }) })
      .save(nowMs, new AbortController().signal);
  const [, later] = await Promise.all([save('b', NOON), save('c', NOON + 1_000)]);
  await bench.files().prune(later, 1);
  t.same(bench.names(), [named('120000'), named('120001')]);
});

t.test('a backup does not overwrite a later state that has its name (S91)', async (t) => {
  const bench = setUp(t);
  mkdirSync(bench.directory, { recursive: true });
  await writeSnapshot(join(bench.directory, named('120000')), { puts: 5 });
  await t.rejects(bench.files().save(NOON, new AbortController().signal), /not an earlier backup/);
});

t.test('a backup directory that hangs cannot freeze the member: no call blocks', async (t) => {
  const bench = setUp(t, 1);
  const link = join(t.testdirName, 'link');
  symlinkSync('.', link);
  const blocking: string[] = [];
  const observe = (owner: object, name: string): void => {
    const calls = owner as Record<string, (...all: unknown[]) => unknown>;
    const original = calls[name]!;
    const observed = (...all: unknown[]): unknown => {
      if (String(all[0]).startsWith(t.testdirName)) blocking.push(name);
      return original(...all);
    };
    calls[name] = Object.assign(observed, original);
    t.teardown(() => void (calls[name] = original));
  };
  observe(fs.realpathSync, 'native');
  for (const [name, value] of Object.entries(fs)) {
    if (name.endsWith('Sync') && typeof value === 'function') observe(fs, name);
  }
  await bench.start();
  await bench.pass(HOUR);
  await bench.stop();
  for (const directory of [bench.directory, link]) {
    await earlierBackupFinder(directory, { clusterId: CLUSTER, name: 'm1', members: [] })();
  }
  t.same(blocking, []);
  t.same(bench.names(), [named('130000')]);
});

t.test('an unusable directory is reported until it is repaired', async (t) => {
  const bench = setUp(t);
  writeFileSync(join(bench.directory, '..'), '');
  await bench.start();
  t.match(bench.status, { failure: { message: /ENOTDIR.*Move the file/ }, failuresTotal: 1 });
  rmSync(join(bench.directory, '..'));
  await bench.pass(5_000);
  t.same([bench.names(), bench.status?.failure], [[named('120005')], null]);
});

t.test(
  'a directory that seems unwritable gets one backup at the start, though none is due',
  async (t) => {
    const bench = setUp(t);
    for (const seems of [false, false, true]) {
      await bench.start(undefined, { seemsUnwritable: () => Promise.resolve(seems) });
      await bench.pass(MINUTE);
      await bench.stop();
    }
    t.same(bench.names(), [named('120000'), named('120200')]);
  },
);

t.test('a failed deletion is reported, and does not repeat the backup', async (t) => {
  const bench = setUp(t);
  const prune = () => Promise.reject(new CommandError('EPERM'));
  await bench.start(Object.assign(bench.files(), { prune }));
  await bench.pass(30 * MINUTE);
  t.same(bench.names(), [named('120000')]);
  t.equal(bench.status?.failure?.message, 'cannot delete old backups: EPERM');
});

t.test('a hanging backup is reported; stopping it leaves no file', async (t) => {
  const bench = setUp(t);
  const disk = new EventEmitter();
  bench.download = async (path) => {
    await writeSnapshot(path);
    disk.emit('hangs');
    await once(disk, 'resumes');
  };
  bench.start();
  await once(disk, 'hangs');
  bench.manual.advance(15 * MINUTE);
  t.equal(bench.status?.failure?.message, 'still running after 15 minutes');
  const stopped = bench.stop();
  disk.emit('resumes');
  await stopped;
  t.same([bench.names(), bench.status?.failuresTotal], [[], 1]);
});

t.test("a backup leaves room on the store's disk, and may fill another (S78)", async (t) => {
  const directory = t.testdir();
  const MIB = 2 ** 20;
  const source = (await Bench.open()).store.export('backup');
  const head = { madeMs: 0, header: (await source.meta()).header };
  const save = (mib: number, storeMib: number, backupsMib = storeMib) => {
    const piece = new Uint8Array(Math.min(mib, 1) * MIB);
    const write = leavingRoom(['roomy', 'member'], {
      ofStore: (path) => (path === 'member' ? storeMib * MIB : Infinity),
      ofBackups: () => Promise.resolve(backupsMib * MIB),
    });
    const pieces = Readable.from(Array.from({ length: Math.ceil(mib) }, () => piece));
    return write(join(directory, 'backup'), head, pieces);
  };
  const full = { message: /would fill the disk of the store/ };
  await t.rejects(save(8, 48), full);
  await t.rejects(save(1 / 64, 8), full, 'a tiny one');
  t.same(readdirSync(directory), []);
  await t.resolves(save(8, 49));
  await t.resolves(save(2, 17), 'a small one');
  await t.resolves(save(8, 49, 0), "the backups' own disk is full");
  await t.resolves(save(8, 0, 49), "the store's own disk is full");
  const write = leavingRoom([join(directory, 'elsewhere')]);
  await t.resolves(write(join(directory, 'backup'), head, Readable.from([head.header])));
});
