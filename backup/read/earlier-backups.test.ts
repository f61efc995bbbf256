/** Which backups keep a member from starting, which of them it names, and which are deleted (S68, S91). */
import { symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { CLUSTER } from '../../store/state/test-support';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { TermStart } from '../../raft/core/lineage';
import { RAFT_LIMITS } from '../../raft/limits';
import { logMark } from '../../raft/service';
import type { SoleLog } from '../../store/replica';
import { lineageAt } from '../file/lineage';
import { earlierBackupFinder } from './earlier-backups';
import { rejectOldCopy, SEARCH_MS } from './later-backups';
import { displacedBy, isAheadOf } from './own-backups';
import { LOG_ID, MEMBER, startsOf, writeSnapshot } from '../test-support/small-backups';

const named = (time: string, owner: string) => `keelson-${owner}-20260131T${time}Z.snapshot`;

t.test('an empty member finds the backups of its cluster (S68)', async (t) => {
  const directory = t.testdir();
  const settings = { clusterId: CLUSTER, name: 'm1', members: [MEMBER] };
  const found = async (changes = {}) =>
    basename((await earlierBackupFinder(directory, { ...settings, ...changes })()) ?? 'none');
  await writeSnapshot(join(directory, named('130000', `${CLUSTER}-m1`)), { puts: 0 });
  await writeSnapshot(join(directory, `${named('140000', `${CLUSTER}-m1`)}.partial`));
  t.equal(await found(), 'none', 'one has no data, and one is not finished');
  const own = named('110000', `${CLUSTER}-m1`);
  await writeSnapshot(join(directory, own));
  t.equal(await found({ name: 'm2' }), own, "another member's");
  const clusterId = 'f'.repeat(16);
  t.equal(await found({ clusterId }), own, 'the cluster has grown');
  const renamed = [
    { ...MEMBER, name: 'm2' },
    { ...MEMBER, address: 'other:2380' },
  ];
  t.equal(await found({ clusterId, name: 'm2', members: renamed }), own, 'all name one file');
  const members = [{ ...MEMBER, address: 'other:2380' }];
  t.equal(await found({ clusterId, members }), 'none', 'another cluster with the same names');
  writeFileSync(join(directory, named('120000', `${CLUSTER}-m3`)), 'damaged');
  const find = () => earlierBackupFinder(directory, settings)();
  t.match(await find(), /T120000Z.snapshot \(unreadable\), .*T110000Z.snapshot \(revision 2,/);
  const link = join(directory, 'link');
  t.equal(await earlierBackupFinder(link, settings)(), undefined);
  symlinkSync('unmounted', link);
  await t.rejects(earlierBackupFinder(link, settings)(), /link whose target is missing/);
});

t.test('the backup of an empty start by mistake does not hide the earlier ones', async (t) => {
  const directory = t.testdir();
  const save = (time: string, options: Parameters<typeof writeSnapshot>[1]) =>
    writeSnapshot(join(directory, named(time, `${CLUSTER}-m1`)), options);
  const offered = async () => {
    const settings = { clusterId: CLUSTER, name: 'm1', members: [MEMBER] };
    return (await earlierBackupFinder(directory, settings)())?.match(/\d{6}(?=Z)|revision \d+/g);
  };
  await save('100000', { puts: 2 });
  await save('110000', { puts: 3 });
  t.same(await offered(), ['110000']);
  await save('120000', { puts: 1 });
  t.same(await offered(), ['120000', 'revision 2', '110000', 'revision 4'], 'an old copy');
  await save('120000', { puts: 1, logId: 'f'.repeat(16) });
  await save('130000', { puts: 5, logId: 'f'.repeat(16) });
  t.same(await offered(), ['130000', 'revision 6', '110000', 'revision 4'], 'another founding');
});

/** What a log knows after `terms` elections, each with one more entry. */
function startsAfter(terms: number): TermStart[] {
  const elections = Array.from({ length: terms }, (_, at) => [`e${at}`, 2 * at + 1] as const);
  return startsOf(Object.fromEntries(elections)).slice(0, RAFT_LIMITS.termStartsMax);
}

function termAt(starts: readonly TermStart[], index: number): number | undefined {
  return starts.find((start) => start.index <= index)?.term;
}

function memberAt(lastIndex: number, starts: TermStart[], changes = {}): SoleLog {
  return {
    logMark: logMark({ ...MEMBER, logId: LOG_ID }),
    revision: lastIndex,
    lastIndex,
    starts,
    termAt: (index) => (index > lastIndex ? undefined : termAt(starts, index)),
    ...changes,
  };
}

function backupAt(index: number, starts: TermStart[], changes = {}) {
  const lineage = lineageAt(index, starts);
  return { index, revision: index, term: termAt(starts, index) ?? 1, lineage, ...changes };
}

t.test('a backup is displaced only by a later state of its own history', (t) => {
  const starts = startsOf({ a: 1, b: 10 });
  const newest = backupAt(20, starts);
  const displaced = (...older: (typeof newest)[]) => displacedBy(newest, older, 1).length;
  t.equal(displaced(backupAt(9, starts), backupAt(10, starts), newest), 3);
  t.equal(displaced(backupAt(21, starts)), 0, 'a later one');
  t.equal(displaced(backupAt(10, startsOf({ a: 1 }))), 0, 'its term went on');
  t.equal(displaced(backupAt(10, startsOf({ a: 1, c: 10 }))), 0, 'another election');
  t.equal(displaced(backupAt(5, [])), 0, 'no lineage');
  t.same(
    [2, 3].map((keep) => displacedBy(newest, [newest, newest], keep).length),
    [1, 0],
  );
  const [first, middle, last] = [10, 500, 1000].map((n) => backupAt(2 * n, startsAfter(n)));
  t.same(displacedBy(last!, [first!], 1), [], 'too many terms ago');
  t.same(displacedBy(last!, [first!, middle!], 1), [first, middle], 'but known to a later backup');
  t.end();
});

t.test('a backup is ahead of an old copy, and of no intact member', (t) => {
  const early = startsOf({ a: 1 });
  const later = startsOf({ a: 1, b: 10 });
  const repaired = startsOf({ f: 1 });
  const raised = { revision: 1e13 };
  const lagging = { revision: 2 };
  const ahead = {
    'the same term': [backupAt(6, early), memberAt(5, early)],
    'a later term': [backupAt(10, later), memberAt(9, early)],
    'many terms later': [backupAt(2000, startsAfter(1000)), memberAt(20, startsAfter(10))],
    'a backup of 0.10.0': [backupAt(6, []), memberAt(5, early)],
    'a copy from before a repair': [backupAt(3, repaired, raised), memberAt(5, early)],
  } as const;
  for (const [name, [backup, member]] of Object.entries(ahead)) {
    t.ok(isAheadOf(backup, member), name);
  }
  const forgetful = { ...memberAt(20, later, lagging), starts: [] };
  const intact = {
    'the same state': [backupAt(5, early), memberAt(5, early, lagging)],
    'an earlier one': [backupAt(9, early), memberAt(20, later, lagging)],
    'a copy that runs on its own': [backupAt(99, startsOf({ a: 1, c: 8 })), memberAt(20, later)],
    'many terms earlier': [backupAt(20, startsAfter(10)), memberAt(2000, startsAfter(1000))],
    'idle since': [
      backupAt(20, startsAfter(10)),
      memberAt(2000, startsAfter(1000), { revision: 20 }),
    ],
    'a backup of 0.10.0': [backupAt(5, []), memberAt(5, early, lagging)],
    'a lost lineage': [backupAt(15, later), forgetful],
    'a repaired member': [backupAt(20, later), memberAt(3, repaired, raised)],
  } as const;
  for (const [name, [backup, member]] of Object.entries(intact)) {
    t.notOk(isAheadOf(backup, member), name);
  }
  t.end();
});

t.test('a sole member stops only for its own backups, and waits for no hung volume', async (t) => {
  const backupDir = t.testdir();
  const clock = new ManualClock();
  const causes: unknown[] = [];
  const logger = { warn: (_line: string, fields?: object) => void causes.push(fields) };
  const check = { backupDir, ownerId: CLUSTER, location: 'DIR', clock, logger };
  const member = memberAt(2, startsOf({ [LOG_ID]: 1 }));
  const save = (name: string, logId = LOG_ID) =>
    writeSnapshot(join(backupDir, name), { puts: 5, logId });
  await save(named('100000', 'f'.repeat(16)));
  await save(named('100000', `${CLUSTER}-${'f'.repeat(16)}-m1`));
  await save(`${named('100000', CLUSTER)}.partial`);
  await save(named('110000', CLUSTER), 'f'.repeat(16));
  writeFileSync(join(backupDir, named('130000', CLUSTER)), 'damaged');
  await rejectOldCopy(check, member);
  await rejectOldCopy({ ...check, backupDir: join(backupDir, 'unmounted') }, member);
  t.same(causes, []);
  await save(named('120000', `${CLUSTER}-m1`));
  await t.rejects(rejectOldCopy(check, member), /old copy.*restore \S+T120000Z.*repair DIR/);

  await rejectOldCopy(check, member, () => Promise.reject(new Error('EIO')));
  const hung = rejectOldCopy(check, member, () => new Promise(() => undefined));
  clock.advance(SEARCH_MS);
  await hung;
  t.match(causes, [{ cause: /EIO/ }, { cause: /has not responded/ }]);
  t.equal(clock.pending, 0);
});
