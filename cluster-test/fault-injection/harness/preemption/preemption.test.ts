/** Preemption pauses threads, and changes no result. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../../../base/node/package-info';
import { CONDITIONS_VARIABLE, SOUND, writeConditions } from '../../../../testing/faults/conditions';
import { NativePauses } from './native-pauses';

const directory = t.testdir();
const hasCompiler = process.platform === 'linux' && spawnSync('cc').error === undefined;

function run(args: readonly string[], variables: Readonly<Record<string, string>>): string {
  const env = { ...process.env, ...variables };
  const { stdout, stderr, signal } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  return signal ?? `${stdout}${stderr}`.trim();
}

t.test('a worker thread is paused between two atomic operations', (t) => {
  const file = join(directory, 'conditions.json');
  writeConditions(file, { ...SOUND, pauseSeed: 1 });
  const hook = builtPath('cluster-test/fault-injection/harness/member-hook.ts');
  const worker = `const { workerData: cell } = require('node:worker_threads');
    const gaps = [];
    for (let i = 0; i < 12; i++) {
      const start = performance.now();
      Atomics.store(cell, 0, Atomics.load(cell, 0) + 1);
      gaps.push(performance.now() - start);
    }
    console.log(String(cell[0]), String(Math.max(...gaps) >= 0.5));`;
  const main = `new (require('node:worker_threads').Worker)(${JSON.stringify(worker)},
    { eval: true, workerData: new Int32Array(new SharedArrayBuffer(4)) })`;
  t.equal(run(['--require', hook, '-e', main], { [CONDITIONS_VARIABLE]: file }), '12 true');
  t.end();
});

t.test('native pauses put threads to sleep, and keep results', { skip: !hasCompiler }, (t) => {
  const pauses = new NativePauses(directory);
  // A pause is a voluntary context switch, which a busy machine does not add.
  const code = `const fs = require('node:fs');
    const sleeps = () => Number(/\\nvoluntary\\S+\\s+(\\d+)/.exec(fs.readFileSync('/proc/thread-self/status'))[1]);
    const before = sleeps();
    for (let calls = 0; calls < 100_000 && sleeps() < before + 50; calls++) {
      try { fs.openSync('/nowhere') } catch ({ code }) { if (code !== 'ENOENT') throw code }
    }
    console.log(String(sleeps() >= before + 50));`;
  pauses.setSeed(1);
  t.equal(run(['-e', code], pauses.environment), 'true');
  t.end();
});
