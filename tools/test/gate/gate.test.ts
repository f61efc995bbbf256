/** The gate's selection fits its time, gives each file its turn, and says what it leaves out. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import t from 'tap';
import { listSources } from '../../build/sources';
import { readEffects } from '../affected';
import { isAmong, selectTests } from '../select';
import { committedTimings } from '../timings';
import { costOf, LIMIT_SECONDS, OTHER_SECONDS, TARGET_SECONDS, TURNS_MAX } from './budget';
import { dueGroups, GROUPS, IN_EVERY_RUN, placeOf } from './groups';
import { changedSince, readCommit } from './history';
import { filesOf, partsOf, planGate } from './plan';
import { formatPlan, selectForGate } from './selection';

const tests = listSources().filter((file) => file.endsWith('.test.ts'));
const EVERYTHING = tests;
const EXPLORE = ['testing/explore/e.test.ts'];

/** Each file costs 10 s, and the first is quick. */
const SMALL = new Map([
  ['tools/tidy/q', { seconds: 0, cpuSeconds: 20 }],
  ...[
    'raft/a',
    ...['o1', 'o2'].map((name) => `cluster-test/upgrade/${name}`),
    'testing/explore/e',
    ...['r1', 'r2', 'r3', 'r4'].map((name) => `cli/${name}`),
  ].map((file) => [file, { seconds: 10, cpuSeconds: 20 }] as const),
]);

function planSmall(budgetSeconds: number, number: number, affected: string[], more: string[] = []) {
  return planGate([...SMALL.keys(), ...more], SMALL, { number, affected }, budgetSeconds);
}

const chosen = (...args: Parameters<typeof planSmall>) =>
  filesOf(planSmall(...args))
    .join(' ')
    .replace(/\S*\//g, '');

t.test('by the recorded times, every commit fits the limit and every file has its turn', (t) => {
  const timings = committedTimings();
  const inCi = selectTests(tests, { size: 'ci', paths: [] }, timings);
  const budgetSeconds = TARGET_SECONDS - OTHER_SECONDS;
  const plans = Array.from({ length: TURNS_MAX }, (_, number) =>
    planGate(inCi, timings, { number, affected: EVERYTHING }, budgetSeconds),
  );
  const advice = 'record the times of new files, or make the files that always run cheaper';
  const seconds = Math.max(...plans.map((plan) => plan.seconds)) + OTHER_SECONDS;
  t.ok(seconds <= LIMIT_SECONDS, `${seconds} s: ${advice}`);
  const turns = Math.max(...plans[0]!.shares.map((share) => share.turns!));
  t.ok(turns <= TURNS_MAX, `${turns} turns: ${advice}`);
  const run = new Set(plans.flatMap((plan) => [...plan.quick, ...filesOf(plan)]));
  t.strictSame(
    inCi.filter((file) => !run.has(file)),
    [],
  );
  t.end();
});

t.test('files have their places, and every listed path has a test', (t) => {
  const paths = [...IN_EVERY_RUN, ...GROUPS.flatMap((group) => group.paths)];
  t.strictSame(
    paths.filter((path) => !tests.some((file) => isAmong(file, [path]))),
    [],
  );
  for (const [name, place] of Object.entries({
    'simulator/sim': 'always',
    'fault-injection/run/pressure.long': 'always',
    'differential/etcd/etcd': 'always',
    'upgrade/frozen/etcd.long': 'always',
    'upgrade/rolling.long': GROUPS[0],
    'end-to-end/raft-library/upgrade.long': GROUPS[0],
    'end-to-end/control-plane/explore.long': GROUPS[1],
    'storage/storage.long': 'always',
    'storage/rare-paths.long': GROUPS[2],
    'end-to-end/commands/up': 'rotation',
  })) {
    t.equal(placeOf(`cluster-test/${name}.test.ts`), place, name);
  }
  t.end();
});

t.test('a group is due after a change of its files, or of what they depend on', (t) => {
  const affectedBy = readEffects();
  const due = (...changed: string[]) =>
    dueGroups(affectedBy(changed))
      .map(({ name }) => name)
      .join();
  t.equal(due(), '');
  t.equal(due('bench/main.ts', 'raft/wal/wal.test.ts'), '');
  t.equal(due('raft/wal/wal.ts'), 'upgrades,explore,rare paths and chores');
  t.equal(due('cluster-test/storage/runner.ts'), 'rare paths and chores');
  t.equal(due('testing/explore/search.long.test.ts'), 'explore');
  t.equal(due('package.json'), 'upgrades,explore,rare paths and chores');
  t.end();
});

t.test('a file costs its share of the cores or of the queue', (t) => {
  const cost = (file: string, seconds: number, cpuSeconds: number) =>
    costOf(file, new Map([[file, { seconds, cpuSeconds }]]));
  t.equal(cost('a', 30, 22), 11);
  t.equal(cost('a', 30, 18), 10);
  t.equal(cost('testing/explore/a.long.test.ts', 30, 18), 20);
  t.equal(cost('cluster-test/long-turns/a', 30, 18), 30);
  t.end();
});

t.test('parts are filled up to their time, and a longer file is not dropped', (t) => {
  const parts = (seconds: number) =>
    partsOf(['1', '2', '3', '9'], seconds, Number).map((part) => part.join(''));
  t.strictSame(parts(5), ['9', '32', '1']);
  t.strictSame(parts(4.9), ['9', '31', '2']);
  t.strictSame(parts(-1), ['9', '3', '2', '1']);
  t.end();
});

t.test('due groups and the rotation take turns, and what is left is filled', (t) => {
  t.equal(chosen(40, 0, EVERYTHING), 'a o1 r1');
  t.equal(chosen(40, 1, EVERYTHING), 'a o2 r2');
  t.equal(chosen(40, 7, EVERYTHING), 'a o2 r4');
  t.equal(chosen(49.9, 0, EVERYTHING), 'a o1 r1');
  t.equal(chosen(50, 0, EVERYTHING), 'a o1 e r1', 'a due group comes before the rotation');
  t.equal(chosen(40, 0, []), 'a r1 r3', 'the rotation gets the time of the groups');
  t.equal(chosen(40, 0, EXPLORE), 'a e r1', 'a due group gets the time of the other');
  t.equal(chosen(90, 0, EVERYTHING), 'a o1 o2 e r1 r2 r3 r4');
  t.equal(chosen(900, 0, []), 'a r1 r2 r3 r4');
  t.equal(planSmall(49.9, 0, EVERYTHING).seconds, 40);
  t.equal(planSmall(0, 0, EVERYTHING).seconds, 40, 'no turn is missed for lack of time');
  t.end();
});

t.test('a file without a recorded time runs, and counts', (t) => {
  const added = ['testing/explore/n.long.test.ts'];
  t.equal(chosen(70, 0, [], added), 'a n.long.test.ts r1 r3');
  t.equal(planSmall(70, 0, [], added).seconds, 70);
  t.end();
});

t.test('the report names each file that is left out, and why', (t) => {
  t.strictSame(
    formatPlan(planSmall(40, 0, EXPLORE))
      .split('\n')
      .slice(0, -1),
    [
      'always: the 1 files of npm test, and 1 more.',
      'upgrades: 0 of 2 files run, since no recent commit affects them. Left out:',
      '  cluster-test/upgrade/o1',
      '  cluster-test/upgrade/o2',
      'explore: 1 of 1 files run.',
      'rare paths and chores: 0 of 0 files run.',
      'rotation: 1 of 4 files run, since no more fit. Each runs within 4 consecutive commits. Left out:',
      '  cli/r2',
      '  cli/r3',
      '  cli/r4',
    ],
  );
  t.end();
});

t.test('git gives the number and the recent changes, and without it everything runs', (t) => {
  const folder = t.testdir({ 'tsconfig.json': '{ "include": [] }' });
  t.chdir(folder);
  const git = (line: string) =>
    execFileSync('git', `-c user.name=a -c user.email=a@example.com ${line}`.split(' '));
  git('init -q');
  const [first = '', , last = ''] = ['a', 'b', 'c'].map((file) => {
    writeFileSync(file, '');
    for (const line of ['add .', 'commit -qm change']) git(line);
    return git('rev-parse HEAD').toString().trim();
  });
  t.strictSame(readCommit(first, 1), { number: 3, affected: ['c'] });
  t.strictSame(readCommit(first, 2)?.affected, ['b', 'c']);
  t.strictSame(readCommit(first)?.affected, ['b', 'c']);
  t.strictSame(changedSince(first), ['b', 'c']);
  t.strictSame(changedSince(last), []);
  t.equal(changedSince('0123abcd'), undefined);

  execFileSync('git', ['clone', '-q', '--depth=2', '--no-local', '.', 'shallow']);
  process.chdir('shallow');
  t.equal(readCommit(last), undefined);
  t.equal(changedSince(last), undefined);
  const { files, lacksHistory } = selectForGate([...SMALL.keys()], SMALL);
  t.strictSame(files, [...SMALL.keys()].slice(1));
  t.ok(lacksHistory);
  t.end();
});
