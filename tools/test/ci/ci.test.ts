/** CI runs every test that is not listed, and fails on a skip or a process that is left. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { listSources } from '../../build/sources';
import { ALONE, SENSITIVE_TO_LOAD } from '../queue';
import { ALWAYS, BASIC, isAmong, isLongFile, NEVER_QUICK, selectTests } from '../select';
import { ALLOWED_SKIPS, NOT_IN_CI, SKIP_WITHOUT_HISTORY } from './exceptions';
import { failUnlistedSkips } from './strict';

const tests = listSources().filter((file) => file.endsWith('.test.ts'));
const onLinux = { skip: process.platform !== 'linux' && 'needs /proc' };

/** Runs CI's tests on a project with a file for each script, which prints `line` as its result. */
function runCi(t: Test, scripts: Readonly<Record<string, string>>, grace: number) {
  const files = (extension: string) =>
    Object.fromEntries(
      Object.entries(scripts).map(([name, script]) => [
        `${name}.test.${extension}`,
        `let line = 'ok 1'; ${script};
        console.log(['# Subtest: a', '    ' + line, '    1..1', 'ok 1 - a', '1..1'].join('\\n'))`,
      ]),
    );
  const cwd = t.testdir({
    'tsconfig.json': '{ "include": ["testing"] }',
    testing: { explore: files('ts') },
    dist: { testing: { explore: files('js') } },
  });
  const args = [join(__dirname, '../main.js'), '--ci', `--grace=${grace}`];
  return spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
}

const detach = (code: string) => `require('node:child_process')
  .spawn(process.execPath, ['-e', '${code}'], { detached: true, stdio: 'ignore' }).unref()`;

t.test('each test file runs once, or is long and listed with a reason', (t) => {
  const selected = selectTests(tests, { size: 'ci', paths: [] }, new Map());
  const listed = tests.filter((file) => isLongFile(file) && isAmong(file, Object.keys(NOT_IN_CI)));
  t.strictSame([...selected, ...listed].sort(), tests);
  t.end();
});

t.test('every listed path has a test', (t) => {
  const skipping = ALLOWED_SKIPS.map(({ path }) => path);
  const paths = [
    ALWAYS,
    BASIC,
    NEVER_QUICK,
    ALONE,
    SENSITIVE_TO_LOAD,
    Object.keys(NOT_IN_CI),
    skipping,
  ].flat();
  const stale = paths.filter((path) => !tests.some((file) => file.startsWith(path)));
  t.strictSame(stale, []);
  t.end();
});

t.test('a skip is allowed only in its file and for its reason', (t) => {
  const { path, says } = ALLOWED_SKIPS[0]!;
  const skipped = [`a: ${says}`, 'b: no etcd', 'c'];
  const result = {
    passed: 0,
    failed: 0,
    skipped,
    failures: [],
    seconds: 0,
    cpuSeconds: 0,
    stderr: '',
  };
  t.has(failUnlistedSkips({ ...result, file: path }), { failed: 2, skipped: [skipped[0]] });
  t.has(failUnlistedSkips({ ...result, file: 'other.test.ts' }), { failed: 3 });
  const release = { ...result, file: 'a', skipped: [`a: ${SKIP_WITHOUT_HISTORY.says} 1`, 'b'] };
  t.has(failUnlistedSkips(release), { failed: 2 });
  t.has(failUnlistedSkips(release, true), { failed: 1 });
  t.end();
});

t.test('a skip and a detached process fail their files and the run', onLinux, (t) => {
  const scripts = {
    leaks: detach('setTimeout(() => {}, 300000)'),
    passes: '',
    skips: `line = 'ok 1 # SKIP no etcd'`,
  };
  const { status, stdout } = runCi(t, scripts, 0);
  t.equal(status, 1);
  t.strictSame(stdout.match(/(?<=FAILED \S+\/)\w+(?=\.)/g)?.sort(), ['leaks', 'skips']);
  t.match(stdout, /left running\n.* -e setTimeout/);
  t.end();
});

t.test("a file's processes get time to exit", onLinux, (t) => {
  const scripts = { lingers: detach('setTimeout(() => {}, 500)') };
  t.match(runCi(t, scripts, 120), { status: 0, stdout: /\n1 passed, 0 failed/ });
  t.end();
});
