/** The test runner selects the right files, counts tests, and never takes a failure for a pass. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import t from 'tap';
import { formatFile, formatSummary } from './report';
import { countTests } from './results';
import { selectTests } from './select';

/** Counts what real tap prints for `code`. The exit code is withheld: the output must suffice. */
function count(code: string) {
  const script = `const t = require('tap'); ${code}`;
  const options = { cwd: __dirname, encoding: 'utf8', env: { TAP: '1' } } as const;
  return countTests(spawnSync(process.execPath, ['-e', script], options).stdout);
}

t.test('innermost tests are counted, not assertions', (t) => {
  const counts = count(`
    t.test('three assertions', async (t) => { t.ok(1); t.ok(2); t.ok(3); });
    t.test('group', async (t) => {
      await t.test('passes', async (t) => t.ok(1));
      await t.test('fails', async (t) => { t.equal(1, 2, 'first'); t.equal(1, 3, 'second'); });
    });
    t.test('throws', async () => { throw new Error('boom'); });
    t.test('needs etcd', { skip: 'no etcd' }, async () => {});`);
  t.has(counts, { passed: 2, failed: 2, skipped: ['needs etcd: no etcd'] });
  t.strictSame(
    counts.failures.map(({ name }) => name),
    ['group > fails > first', 'group > fails > second', 'throws > boom'],
  );
  t.end();
});

t.test('a file that does not finish properly fails', (t) => {
  const passing = 'TAP version 14\n# Subtest: a\n    ok 1\n    1..1\nok 1 - a\n';
  t.has(countTests(`${passing}1..1\n`), { passed: 1, failed: 0 });
  t.equal(countTests(passing).failed, 1, 'without a plan');
  t.equal(countTests(`${passing}1..1\n`, 'killed').failed, 1, 'with a bad exit');
  t.equal(countTests('').failed, 1, 'without tests');
  t.equal(count(`t.test('hangs', () => new Promise(() => {}))`).failed, 1, 'unfinished');
  t.end();
});

t.test('a failure is reported at its line in the TypeScript source', (t) => {
  const printed = String(new Error('thrown here').stack);
  const counts = count(`t.test('a', (t) => t.rejects(Promise.resolve()))`);
  const report = formatFile({ ...counts, file: 'a.test.ts', seconds: 1, printed });
  const [, source = '', line] = /\((\S+runner\.test\.ts):(\d+):\d+\)/.exec(report) ?? [];
  t.match(readFileSync(source, 'utf8').split('\n')[Number(line) - 1], "Error('thrown here')");
  t.match(report, /^ +at: "?\[eval\]:1:\d+"?$/m, 'a position without a source map stays');
  t.end();
});

t.test('the summary names the slowest file first, and ends with the totals', (t) => {
  const result = { passed: 2, failed: 0, skipped: [], failures: [], printed: '' };
  const summary = formatSummary([
    { ...result, file: 'quick.test.ts', seconds: 1, skipped: ['a'] },
    { ...result, file: 'slow.test.ts', seconds: 9, failed: 3 },
  ]);
  t.match(summary, /9\.0 s +slow\.test\.ts\n +1\.0 s +quick\.test\.ts/);
  t.match(summary, /\n4 passed, 3 failed, 1 skipped$/);
  t.end();
});

t.test('paths select files and folders', (t) => {
  const sources = ['a/x.ts', 'a/x.test.ts', 'ab/y.test.ts', 'c/z.long.test.ts'];
  const select = (...paths: string[]) => selectTests(sources, { paths, isLong: false });
  t.strictSame(select(), ['a/x.test.ts', 'ab/y.test.ts']);
  t.strictSame(select('./a/', 'a/x.test.ts'), ['a/x.test.ts']);
  t.strictSame(select('c/z.long.test.ts'), ['c/z.long.test.ts']);
  t.equal(selectTests(sources, { paths: [], isLong: true }).length, 3);
  t.throws(() => select('c'), /only long tests/);
  t.throws(() => select('a', 'typo'), /typo is neither/);
  t.end();
});
