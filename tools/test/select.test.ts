/** Paths, areas, changes and shards select the right files, and each gets the build that it needs. */
import { execFileSync } from 'node:child_process';
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import t from 'tap';
import { listSources } from '../build/sources';
import { HIDDEN_USES, readEffects } from './affected';
import { AREA_STARTS, AREAS } from './areas';
import { changedFiles } from './changes';
import { needsBundles } from './needed-build';
import { runQueue } from './queue';
import { ALWAYS, isAmong, selectTests, shardOf, type Selection } from './select';
import { committedTimings } from './timings';

const tests = listSources().filter((file) => file.endsWith('.test.ts'));
const timingsOf = (seconds: Record<string, number>) =>
  new Map(Object.entries(seconds).map(([file, each]) => [file, { seconds: each, cpuSeconds: 0 }]));

t.test('paths select files and folders', (t) => {
  const files = ['a/slow.test.ts', 'a/x.test.ts', 'ab/y.test.ts', 'c/z.long.test.ts'];
  const timings = timingsOf({ 'a/slow.test.ts': 60, 'a/x.test.ts': 1 });
  const select = (...paths: string[]) => selectTests(files, { paths, size: 'quick' }, timings);
  t.strictSame(select(), ['a/x.test.ts', 'ab/y.test.ts']);
  t.strictSame(select('./a/', 'a/x.test.ts'), ['a/slow.test.ts', 'a/x.test.ts']);
  t.strictSame(select('c/z.long.test.ts'), ['c/z.long.test.ts']);
  t.strictSame(select('.'), files.slice(0, 3));
  t.strictSame(selectTests(files, { paths: [], size: 'long' }, timings), files);
  t.throws(() => select('c'), /only long tests/);
  t.throws(() => select('a', 'typo'), /typo is neither/);
  t.end();
});

t.test("the areas divide CI's files among them", (t) => {
  const select = (more: Partial<Selection>) =>
    selectTests(tests, { size: 'quick', paths: [], ...more }, new Map());
  const parts = AREAS.map((area) => select({ areas: [area] }));
  t.strictSame(parts.flat().sort(), select({ size: 'ci' }));
  t.ok(parts.every((part) => part.length > 0));
  const fullSize = 'cluster-test/end-to-end/full-store/restore.long.test.ts';
  t.ok(select({ areas: ['store'], size: 'long' }).includes(fullSize));
  t.end();
});

t.test('each listed path has a file', (t) => {
  const paths = [...AREA_STARTS.map(([start]) => start), ...Object.entries(HIDDEN_USES).flat(2)];
  const exists = (path: string) => existsSync(path) || tests.some((file) => file.startsWith(path));
  t.strictSame(
    paths.filter((path) => !exists(path)),
    [],
  );
  t.end();
});

t.test("a change selects the tests that use it, and the repository's rules", (t) => {
  const affectedBy = readEffects();
  const select = (...changed: string[]) =>
    selectTests(tests, { size: 'long', paths: [], affected: affectedBy(changed) }, new Map());
  const rules = tests.filter((file) => isAmong(file, ALWAYS));
  const paper = 'raft/core/paper.test.ts';
  t.strictSame(select(), []);
  t.strictSame(select(paper, 'raft/deleted.test.ts'), [...rules, paper].sort());
  t.strictSame(select('package.json'), tests);
  for (const [changed, test] of Object.entries({
    'raft/wal/wal.ts': 'store/replica/cluster',
    'cli/commands/kv/kv-list.ts': 'cluster-test/end-to-end/commands/up',
    'testing/worker/main.ts': 'testing/clock',
    'cluster-test/storage/worker.ts': 'cluster-test/storage/storage',
    'testing/index.ts': 'testing/test-runners.long',
    'store/replica/maintenance/state-hash.proto': 'store/replica/cluster',
    'tools/generate-api/kubernetes-types.txt': 'apiserver/reads',
    'cluster-test/end-to-end/limits/mounts/command-cases.ts':
      'cluster-test/end-to-end/limits/mounts/mounts',
    'chart/values.yaml': 'cli/commands/etcd/chart.long',
    'docs/fault-tests.md': 'testing/campaign/campaign',
    'docs/store/recovery.md': 'cli/documented-commands',
  })) {
    const selected = select(changed);
    t.ok(selected.includes(`${test}.test.ts`), `${changed} selects ${test}`);
    t.notOk(selected.includes(paper), `${changed} does not select ${paper}`);
  }
  t.end();
});

t.test('the changes are those of the branch and the working tree', (t) => {
  t.chdir(t.testdir({ '.gitignore': 'ignored', moved: 'a', edited: '', same: '' }));
  const git = (line: string) =>
    execFileSync('git', `-c user.name=a -c user.email=a@example.com ${line}`.split(' '));
  for (const line of ['init -q -b main', 'add .', 'commit -qm first', 'checkout -qb work'])
    git(line);
  t.strictSame(changedFiles(undefined), []);
  renameSync('moved', 'möved');
  for (const line of ['add .', 'commit -qm second']) git(line);
  for (const name of ['edited', 'new file', 'ignored']) writeFileSync(name, 'b');
  t.strictSame(changedFiles(undefined), ['edited', 'moved', 'möved', 'new file']);
  t.strictSame(changedFiles('HEAD'), ['edited', 'new file']);
  t.throws(() => changedFiles('typo'), /no commit in common with typo/);
  t.end();
});

t.test('shards have each file once, and about equal times', (t) => {
  const timings = timingsOf({ a: 90, b: 50, c: 30, d: 10, e: 5 });
  const shard = (index: number) => shardOf(['a', 'b', 'c', 'd', 'e'], { index, count: 2 }, timings);
  t.strictSame([shard(1).join(''), shard(2).join('')], ['ae', 'bcd']);
  const all = [1, 2, 3].flatMap((index) => shardOf(tests, { index, count: 3 }, committedTimings()));
  t.strictSame(all.sort(), tests);
  t.end();
});

t.test('a sensitive file has one neighbour, and --jobs 1 runs one file at a time', async (t) => {
  const sensitive = ['a', 'b'].map((name) => `testing/explore/${name}.long.test.ts`);
  const files = [...sensitive, ...Array.from({ length: 9 }, (_, index) => `${index}.test.ts`)];
  const mostAtOnce = async (jobs: number) => {
    const running = new Set<string>();
    const most = { all: 0, besideSensitive: 0, files: 0 };
    await runQueue(files, { jobs, isLong: false }, async (file) => {
      most.files += 1;
      most.all = Math.max(most.all, running.add(file).size);
      if (sensitive.some((each) => running.has(each))) {
        most.besideSensitive = Math.max(most.besideSensitive, running.size - 1);
      }
      await new Promise(setImmediate);
      running.delete(file);
    });
    return most;
  };
  t.strictSame(await mostAtOnce(4), { all: 4, besideSensitive: 1, files: 11 });
  t.strictSame(await mostAtOnce(1), { all: 1, besideSensitive: 0, files: 11 });
});

t.test('only tests that can reach a bundle need the bundles', (t) => {
  const modulesOnly = ['raft/core/paper', 'store/replica/cluster', 'apiserver/reads'];
  t.notOk(needsBundles(modulesOnly.map((name) => `${name}.test.ts`)));
  for (const name of [
    'cluster-test/end-to-end/commands/up',
    'runtime/library/store/forms',
    'testing/memory/memory',
    'testing/clock',
  ]) {
    t.ok(needsBundles([`${name}.test.ts`]), name);
  }
  t.end();
});
