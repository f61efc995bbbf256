/** The mutations of a sample, their switches, and how a mutant is judged. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import t from 'tap';
import { Journal } from './journal';
import { judge, planAttempts } from './judge';
import { describe, findMutations, instrument } from './mutations';
import { isMutable, parseTarget, sampleOf, targetsOfDiff } from './selection';
import { runTrial, type Trial, type TrialResult } from './trial';

const SAMPLE = `
function f(a, b) {
  const calls = [];
  assert(a >= 0);
  if (a < b && (b !== 3)) calls.push('if');
  else void calls.push('else');
  return calls.join();
}`;
const MUTATIONS = findMutations('f.ts', SAMPLE);
const LIMIT = { seconds: 120, cpuSeconds: 60 };

/** `f` of the instrumented sample, with a probe of its own that has `mutant` switched on. */
function compile(mutant: number | undefined): (a: number, b: number) => string {
  const probe = {};
  runInNewContext(readFileSync(require.resolve('./probe'), 'utf8'), {
    exports: probe,
    require,
    process: { env: { KEELSON_MUTANT: mutant } },
  });
  const code = `${instrument(SAMPLE, new Map(MUTATIONS.entries()), 'probe')}; f`;
  return runInNewContext(code, { require: () => probe, assert: () => undefined }) as ReturnType<
    typeof compile
  >;
}

function resultOf(given: Partial<TrialResult>): TrialResult {
  return { outcome: 'passed', seconds: 1, cpuSeconds: 1, hits: [], testSeconds: {}, ...given };
}

t.test('each switch makes its own change, and none is on by default', (t) => {
  const outputsOf = (mutant?: number): string => {
    const f = compile(mutant);
    return [f(1, 2), f(2, 2), f(1, 3), f(2, 1)].join('/');
  };
  t.equal(outputsOf(), 'if/else/else/else');
  t.same(
    MUTATIONS.map((mutation, id) => `${describe(mutation)}: ${outputsOf(id)}`),
    [
      'f.ts:5:7  `a < b && (b !== 3)` with true: if/if/if/if',
      'f.ts:5:7  `a < b && (b !== 3)` with false: else/else/else/else',
      'f.ts:5:7  `a < b` with true: if/if/else/if',
      'f.ts:5:7  `a < b` with <=: if/if/else/else',
      'f.ts:5:17  `b !== 3` with true: if/else/if/else',
      "f.ts:5:27  without `calls.push('if')`: /else/else/else",
      "f.ts:6:8  without `void calls.push('else')`: if///",
    ],
  );
  t.end();
});

t.test('paths, lines, a diff and a seed select the mutations', (t) => {
  t.same(parseTarget('./raft/'), { path: 'raft', firstLine: 1, lastLine: Infinity });
  t.same(parseTarget('a.ts:7'), { path: 'a.ts', firstLine: 7, lastLine: 7 });
  t.same(parseTarget('a.ts:7-9'), { path: 'a.ts', firstLine: 7, lastLine: 9 });
  const diff = 'diff --git a.ts a.ts\n--- a.ts\n+++ a.ts\n@@ -1 +2 @@\n@@ -5,0 +7,3 @@ f\n';
  t.same(targetsOfDiff(diff), ['a.ts:2', 'a.ts:7-9'].map(parseTarget));
  const files = ['a.ts', 'a.test.ts', 'a/test-support/b.ts', 'a/generated/b.ts', 'a.proto'];
  t.same(files.filter(isMutable), ['a.ts']);
  t.same(sampleOf(MUTATIONS, 3, 'x'), sampleOf(MUTATIONS.toReversed(), 7, 'x').slice(0, 3));
  t.notSame(sampleOf(MUTATIONS, 7, 'x'), sampleOf(MUTATIONS, 7, 'y'));
  t.end();
});

t.test('a mutant gets the sound tests that reach it, the nearest first', async (t) => {
  const baselines = new Map([
    ['a/far.test.ts', resultOf({ hits: [[0, '']] })],
    ['a/b/c.test.ts', resultOf({ hits: [[0, 'one']], cpuSeconds: 5 })],
    ['a/b/other.test.ts', resultOf({ hits: [[1, 'two']] })],
    ['a/b/unfit.test.ts', resultOf({ hits: [[0, 'three']], outcome: 'failed' })],
  ]);
  const attempts = planAttempts(0, 'a/b/c.ts', baselines);
  t.strictSame(
    attempts.map(({ file, tests }) => [file, tests]),
    [
      ['a/b/c.test.ts', ['one']],
      ['a/far.test.ts', undefined],
    ],
  );
  const statusIf = async (fails: (trial: Trial) => boolean, budget = 9): Promise<string> => {
    const run = (trial: Trial): Promise<TrialResult> =>
      Promise.resolve(
        resultOf({ outcome: fails(trial) ? 'failed' : 'passed', hits: [[0, 'one']] }),
      );
    return (await judge(attempts, budget, run)).status;
  };
  const isFar = ({ file }: Trial): boolean => file === 'a/far.test.ts';
  t.equal(await statusIf(() => false), 'survived');
  t.equal(await statusIf((trial) => !isFar(trial) && trial.mutant === 0), 'killed');
  t.equal(await statusIf((trial) => !isFar(trial)), 'survived', 'it fails without the mutant too');
  t.equal(await statusIf(isFar), 'killed');
  t.equal(await statusIf(isFar, 1), 'survived', 'the budget ends before that test');
  t.equal((await judge([], 9, () => Promise.reject(new Error('run')))).status, 'unreached');
});

t.test('a journal computes each value once, also across runs', async (t) => {
  const path = join(t.testdir(), 'new', 'journal.jsonl');
  t.equal(await new Journal(path).once('key', () => Promise.resolve(1)), 1);
  t.equal(await new Journal(path).once('key', () => Promise.resolve(2)), 1);
});

t.test('a trial names the tests that reach a mutant, and runs only those asked for', async (t) => {
  const place = t.testdir();
  mkdirSync(join(place, 'dist/tools/test'), { recursive: true });
  writeFileSync(
    join(place, 'dist/tools/test/start.js'),
    `const { t } = require(${JSON.stringify(require.resolve('tap'))});
    const { drop } = require(${JSON.stringify(require.resolve('./probe'))});
    t.test('first', async (t) => t.notOk(await drop(0)));
    t.test('next (#2)', (t) => { t.notOk(drop(1)); t.end(); });`,
  );
  const run = (given: Partial<Trial>): Promise<TrialResult> =>
    runTrial(place, { file: 'a.test.ts', limit: LIMIT, ...given }, new AbortController().signal);
  const { hits, testSeconds } = await run({});
  t.same(hits, [
    [0, 'first'],
    [1, 'next (#2)'],
  ]);
  t.same(Object.keys(testSeconds), ['first', 'next (#2)']);
  t.equal((await run({ mutant: 1, tests: ['first'] })).outcome, 'passed');
  t.equal((await run({ mutant: 1, tests: ['next (#2)'] })).outcome, 'failed');
});

t.test('a test that spins is ended, with the process that it has started', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const place = t.testdir();
  const child = `net.connect(${port}, '127.0.0.1', () => console.log('connected'))`;
  mkdirSync(join(place, 'dist/tools/test'), { recursive: true });
  writeFileSync(
    join(place, 'dist/tools/test/start.js'),
    `require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(child)}])
      .stdout.on('data', () => { for (;;); });`,
  );
  const closed = once(server, 'connection').then(([socket]) => once(socket as Socket, 'close'));
  const trial = { file: 'spin.test.ts', limit: { ...LIMIT, cpuSeconds: 1 } };
  t.equal((await runTrial(place, trial, new AbortController().signal)).outcome, 'hung');
  await t.resolves(closed);
});
