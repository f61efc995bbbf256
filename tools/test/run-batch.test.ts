/** Files that share a process keep their own results, and no way of failing passes. */
import t, { type Test } from 'tap';
import { toBatches } from './batches';
import { runBatch, type FileResult } from './run-batch';

/** Runs one batch of files with these bodies, in which `t` is tap. */
async function run(t: Test, bodies: Record<string, string>) {
  const names = Object.keys(bodies);
  const scripts = names.map((name) => [`${name}.js`, `const t = require('tap'); ${bodies[name]}`]);
  t.chdir(t.testdir({ dist: Object.fromEntries(scripts) as Record<string, string> }));
  const results: FileResult[] = [];
  await runBatch(
    names.map((name) => `${name}.ts`),
    { env: {}, timeoutSeconds: 60, onResult: (result) => results.push(result) },
  );
  return results.map(({ file, passed, failed }) => `${file}: ${passed} passed, ${failed} failed`);
}

const test = (body: string) => `t.test('a test', async (t) => { ${body} });`;

t.test('a file starts in the same process, once the one before has nothing left', async (t) => {
  const results = await run(t, {
    first: test('t.pass(); setTimeout(() => (globalThis.isOver = true), 20)'),
    second: `${test('t.ok(globalThis.isOver)')} ${test('t.pass()')}`,
    teardown: `const timer = setInterval(() => {}, 10); t.teardown(() => clearInterval(timer));
      ${test('t.pass()')}`,
  });
  t.strictSame(results, [
    'first.ts: 1 passed, 0 failed',
    'second.ts: 2 passed, 0 failed',
    'teardown.ts: 1 passed, 0 failed',
  ]);
});

t.test('a failure counts for its own file, and the next gets a new process', async (t) => {
  const results = await run(t, {
    asserts: test('globalThis.isSpoilt = true; t.fail()'),
    clean: test('t.notOk(globalThis.isSpoilt)'),
    throws: `throw new Error('while loading')`,
    hangs: test('await new Promise(() => {})'),
    exits: test('t.pass(); process.exit(0)'),
    rejects: test(`t.pass(); setTimeout(() => Promise.reject(new Error('late')), 20)`),
    assertsLate: test('t.pass(); setTimeout(() => t.fail(), 20)'),
    setsCode: test('t.pass(); process.exitCode = 3'),
    leaves: test('t.pass(); globalThis.leftOver = () => t.fail()'),
    meets: test('t.pass(); globalThis.leftOver()'),
    // Its shorter timers spare this test the worker's wait of a minute.
    leaks: test(`t.pass(); setInterval(() => {}, 1000);
      const real = setTimeout; globalThis.setTimeout = (run) => real(run, 10)`),
    last: test('t.pass()'),
  });
  t.strictSame(results, [
    'asserts.ts: 0 passed, 1 failed',
    'clean.ts: 1 passed, 0 failed',
    'throws.ts: 0 passed, 1 failed',
    'hangs.ts: 0 passed, 1 failed',
    'exits.ts: 0 passed, 1 failed',
    'rejects.ts: 1 passed, 1 failed',
    'assertsLate.ts: 1 passed, 1 failed',
    'setsCode.ts: 1 passed, 1 failed',
    'leaves.ts: 1 passed, 0 failed',
    'meets.ts: 1 passed, 1 failed',
    'leaks.ts: 1 passed, 1 failed',
    'last.ts: 1 passed, 0 failed',
  ]);
});

t.test('only short tests of one library folder share a batch, up to 20', (t) => {
  const batches = [
    ['raft/a.test.ts', 'raft/wal/b.test.ts'],
    ['store/a.test.ts'],
    ['store/b.long.test.ts'],
    ['store/c.test.ts'],
    ['runtime/a.test.ts'],
    ['runtime/b.test.ts'],
  ];
  t.strictSame(toBatches(batches.flat()), batches);
  const many = Array.from({ length: 45 }, (_, index) => `base/${index}.test.ts`);
  t.strictSame(
    toBatches(many).map(({ length }) => length),
    [20, 20, 5],
  );
  t.end();
});
