/** The test runner counts and times tests, and never takes a failure for a pass. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { formatFile, formatSummary } from './report';
import { countTests } from './results';
import { runFile } from './run-file';

/** Counts what real tap prints for `code`. The exit code is withheld: the output must suffice. */
function count(code: string) {
  const script = `const t = require('tap'); ${code}`;
  const options = { cwd: __dirname, encoding: 'utf8', env: { TAP: '1' } } as const;
  return countTests(spawnSync(process.execPath, ['-e', script], options).stdout);
}

/** Creates a built project with a test file for each body, in which `t` is tap. */
function createProject(t: Test, bodies: Readonly<Record<string, string>>): string {
  const entries = Object.entries(bodies);
  const scripts = entries.map(([name, body]) => [
    `${name}.test.js`,
    `const t = require('tap'); ${body}`,
  ]);
  return t.testdir({
    'tsconfig.json': '{ "include": ["a"] }',
    a: Object.fromEntries(entries.map(([name]) => [`${name}.test.ts`, ''])),
    dist: { a: Object.fromEntries(scripts) as Record<string, string> },
  });
}

/** Runs the command, and returns its exit code and the lines that it printed. */
function runCommand(cwd: string, ...args: readonly string[]) {
  const command = [join(__dirname, 'main.js'), ...args];
  const run = spawnSync(process.execPath, command, { cwd, encoding: 'utf8', env: {} });
  return { status: run.status, lines: run.stdout.trimEnd().split('\n') };
}

const test = (body: string, name = 'a test') => `t.test('${name}', async (t) => { ${body} });`;
const later = (code: string) => test(`t.pass(); setTimeout(() => ${code}, 50)`);

t.test('each way of failing fails its file and the run', (t) => {
  const bodies = {
    asserts: test('t.equal(1, 2)'),
    throwsWhileLoading: `${test('t.pass()')} throw new Error('while loading')`,
    crashes: later(`process.kill(process.pid, 'SIGKILL')`),
    rejects: later(`Promise.reject(new Error('late'))`),
    exitsInTest: test('t.pass(); process.exit(0)'),
    exitsBeforeNextTest: `${test('t.pass()').slice(0, -1)}.then(() => process.exit(0));
      ${test('await new Promise((resolve) => setTimeout(resolve, 50))')}`,
    assertsAfterTest: later('t.pass()'),
    assertsAfterFile: `${test('t.pass(); globalThis.late = () => t.fail()')}
      t.teardown(() => void setTimeout(globalThis.late, 50))`,
    setsExitCode: test('t.pass(); process.exitCode = 3'),
    neverResolves: test('await new Promise(() => {})'),
    throwsInTimer: test(`await new Promise(() => setTimeout(() => { throw new Error('x') }))`),
    throwsAfterFile: `${test('t.pass()')} t.teardown(() => void setTimeout(() => { throw 'x' }, 50))`,
    hasNoTest: '',
  };
  const { status, lines } = runCommand(createProject(t, bodies));
  t.equal(status, 1);
  t.strictSame(
    lines.flatMap((line) => /^FAILED a\/(\w+)/.exec(line)?.[1] ?? []).sort(),
    Object.keys(bodies).sort(),
  );
  t.end();
});

t.test('an uncaught error fails the test that runs, and the file goes on', async (t) => {
  const hang = (code: string) => `await new Promise(() => setTimeout(() => { ${code} }))`;
  const body = [
    test(`t.teardown(() => console.error('cleaned up')); ${hang(`throw new Error('x')`)}`, 'a'),
    test(`await ${test(hang(`Promise.reject(new Error('y'))`), 'inner')}`, 'b'),
    test('t.pass()', 'c'),
  ].join('\n');
  t.chdir(createProject(t, { body }));
  const result = await runFile('a/body.test.ts', { env: {}, timeoutSeconds: 100 });
  t.has(result, { passed: 1, failed: 2, stderr: 'cleaned up\n' });
  t.strictSame(
    result.failures.map(({ name }) => name),
    ['a > x', 'b > inner > y'],
  );
});

t.test('a run records the times of its files, and the next starts with the slowest', (t) => {
  const spin = `const start = process.cpuUsage(); while (process.cpuUsage(start).user < 1e6);`;
  const child = `require('node:child_process').execFileSync(process.execPath, ['-e', '${spin}'])`;
  const project = createProject(t, { a: test('t.pass()'), b: test(`${child}; t.pass()`) });
  const order = () => runCommand(project, '--list').lines;
  t.strictSame(order(), ['a/a.test.ts', 'a/b.test.ts']);
  t.equal(runCommand(project, 'a/a.test.ts').status, 0);
  t.strictSame(order(), ['a/b.test.ts', 'a/a.test.ts'], 'a file without a time is first');
  t.equal(runCommand(project, 'a/b.test.ts').status, 0);
  const saved = readFileSync(join(project, '.tap/timings.txt'), 'utf8');
  const [, cpuSeconds] = /([\d.]+) +a\/b/.exec(saved) ?? [];
  t.match(saved, 'a/a.test.ts');
  if (process.platform === 'linux') t.ok(Number(cpuSeconds) >= 1, `a child counts: ${saved}`);
  writeFileSync(join(project, '.tap/timings.txt'), '1.0 1.0 a/b.test.ts\n2.0 1.0 a/a.test.ts\n');
  t.strictSame(order(), ['a/a.test.ts', 'a/b.test.ts']);
  t.end();
});

t.test('a pattern that matches no test fails the run', (t) => {
  const project = createProject(t, { a: test('t.pass()') });
  t.equal(runCommand(project, '--grep', 'typo').status, 1);
  t.end();
});

t.test(
  'watch mode runs again after each save, also after a failed build or amid a test that hangs',
  async (t) => {
    const cwd = createProject(t, { a: '' });
    const build = `const fs = require('node:fs'), code = fs.readFileSync('a/a.test.ts', 'utf8');
    if (code === 'broken') process.exit(1);
    fs.writeFileSync('dist/a/a.test.js', "const t = require('tap'); " + code);`;
    mkdirSync(join(cwd, 'tools/build'), { recursive: true });
    writeFileSync(join(cwd, 'tools/build/ensure.js'), build);
    const save = (code: string) => {
      writeFileSync(join(cwd, 'a/.new'), code);
      renameSync(join(cwd, 'a/.new'), join(cwd, 'a/a.test.ts'));
    };
    save(test('t.fail()'));
    const runner = spawn(process.execPath, [join(__dirname, 'main.js'), '--watch'], {
      cwd,
      env: {},
    });
    t.teardown(() => runner.kill());
    const hangs = test(`require('node:fs').writeFileSync('a/a.test.ts', "${test('t.pass()')}");
    await new Promise(() => setInterval(() => {}, 1000))`);
    const saves = ['broken', hangs];
    const totals: string[] = [];
    for await (const line of createInterface(runner.stdout)) {
      if (line.includes(' passed, ')) totals.push(line);
      if (!line.startsWith('Waiting')) continue;
      const next = saves.shift();
      if (next === undefined) break;
      save(next);
    }
    t.strictSame(totals, ['0 passed, 1 failed, 0 skipped', '1 passed, 0 failed, 0 skipped']);
  },
);

t.test('the files of the full store run last, and one at a time', (t) => {
  const script = `const t = require('tap'), { appendFileSync } = require('node:fs');
    appendFileSync('order', 'start ' + __filename.at(-9) + ', ');
    process.on('exit', () => appendFileSync('order', 'end, '));
    ${test('t.pass()')}`;
  const tree = (extension: string, content: string) => ({
    'end-to-end': { 'full-store': { [`a${extension}`]: content, [`b${extension}`]: content } },
    sim: { [`c${extension}`]: content },
  });
  const cwd = t.testdir({
    'tsconfig.json': '{ "include": ["cluster-test"] }',
    'cluster-test': tree('.test.ts', ''),
    dist: { 'cluster-test': tree('.test.js', script) },
  });
  t.equal(runCommand(cwd, '.', '--jobs', '3').status, 0);
  t.equal(readFileSync(join(cwd, 'order'), 'utf8'), 'start c, end, start a, end, start b, end, ');
  t.end();
});

t.test('a file that never exits fails', async (t) => {
  const bodies = {
    leaks: test('t.pass(); setInterval(() => {}, 1000)'),
    loops: later('{ for (;;); }'),
  };
  t.chdir(createProject(t, bodies));
  const run = (name: string) => runFile(`a/${name}.test.ts`, { env: {}, timeoutSeconds: 2 });
  for (const { file, failed } of await Promise.all(Object.keys(bodies).map(run))) {
    t.equal(failed, 1, file);
  }
});

t.test('each file has its own process, and gets the flags', (t) => {
  const body = `${test(`t.notOk(globalThis.ran); t.ok(process.env.KEELSON_TEST_LONG)`, 'chosen')}
    ${test('t.fail()')} t.teardown(() => (globalThis.ran = true))`;
  const project = createProject(t, { first: body, 'second.long': body });
  const { status, lines } = runCommand(project, 'a', '--long', '--jobs', '1', '--grep', 'chosen');
  t.strictSame([status, lines.at(-1)], [0, '2 passed, 0 failed, 0 skipped']);
  t.end();
});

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
  const stderr = String(new Error('thrown here').stack);
  const counts = count(`t.test('a', (t) => t.rejects(Promise.resolve()))`);
  const report = formatFile({ ...counts, file: 'a.test.ts', seconds: 1, cpuSeconds: 1, stderr });
  const [, source = '', line] = /\((\S+runner\.test\.ts):(\d+):\d+\)/.exec(report) ?? [];
  t.match(readFileSync(source, 'utf8').split('\n')[Number(line) - 1], "Error('thrown here')");
  t.match(report, /^ +at: "?\[eval\]:1:\d+"?$/m, 'a position without a source map stays');
  t.end();
});

t.test('the summary names the slowest file first, and ends with the totals', (t) => {
  const result = { passed: 2, failed: 0, skipped: [], failures: [], stderr: '', cpuSeconds: 2 };
  const summary = formatSummary([
    { ...result, file: 'quick.test.ts', seconds: 1, skipped: ['a'] },
    { ...result, file: 'slow.test.ts', seconds: 9, failed: 3 },
  ]);
  t.match(summary, /9\.0 s +2\.0 s +slow\.test\.ts\n +1\.0 s +2\.0 s +quick\.test\.ts/);
  t.match(summary, /\n4 passed, 3 failed, 1 skipped$/);
  t.end();
});
