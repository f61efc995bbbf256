/** V8 obeys the limits on the heaps of replicas and API servers, and a user's flags win. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';

const MIB = 1024 * 1024;
const MODULE = `require(${JSON.stringify(join(__dirname, 'process-tuning.js'))})`;

/** Allocates 100 MiB that survive a collection each, and prints the largest semi-space. */
const LOAD = `(async () => {
  const kept = [];
  let largest = 0;
  for (let turn = 0; turn < 200; turn++) {
    for (let i = 0; i < 8; i++) kept.push(new Array(8192).fill(turn));
    await new Promise(setImmediate);
    largest = Math.max(largest, ${MODULE}.semiSpaceBytes());
  }
  console.log(String(largest));
})()`;

async function largestSemiSpace(args: readonly string[], NODE_OPTIONS = ''): Promise<number> {
  const env = { NODE_OPTIONS };
  // During incremental marking V8 lets a semi-space overflow, for a time that depends on the load.
  const all = ['--no-incremental-marking', ...args];
  return Number((await promisify(execFile)(process.execPath, all, { env })).stdout) / MIB;
}

t.test('the young generation of a process stops growing, unless a flag sizes it', async (t) => {
  const limited = `${MODULE}.limitHeapGrowth(); ${LOAD}`;
  const flag = '--max-semi-space-size=32';
  // Hides the flag, so that Node.js 20 has the larger default of Node.js 24.
  const size = await largestSemiSpace([flag, '-e', `process.execArgv = []; ${limited}`]);
  t.ok(size >= 12 && size < 24, `${size} MiB`);
  t.ok((await largestSemiSpace([flag, '-e', limited])) > 24, 'an argument wins');
  t.ok((await largestSemiSpace(['-e', limited], flag)) > 24, 'NODE_OPTIONS wins');
});

t.test('the young generation of a thread stops at the same size', async (t) => {
  const options = `{ eval: true, resourceLimits: ${MODULE}.replicaThreadLimits() }`;
  const size = await largestSemiSpace([
    '--max-old-space-size=4096',
    '-e',
    `new worker_threads.Worker(${JSON.stringify(LOAD)}, ${options})`,
  ]);
  t.ok(size >= 12 && size < 24, `${size} MiB`);
});

t.test("the larger an API server's heap, the less it may grow", async (t) => {
  const program = `v8.setFlagsFromString = (flag) => /growing/.test(flag) && console.log(flag);
    ${MODULE}.limitApiServerHeap();
    (async () => {
      const kept = [];
      for (const mib of [50, 250, 450, 0]) {
        kept.length = Math.min(kept.length, mib);
        while (kept.length < mib) kept.push(new Array(${MIB / 8}).fill(0));
        const seen = new Promise((resolve) => new perf_hooks.PerformanceObserver(resolve).observe({ type: 'gc' }));
        gc();
        await Promise.all([seen, new Promise(setImmediate)]);
      }
    })()`;
  const percents = async (...flags: string[]) => {
    const args = ['--expose-gc', '--max-old-space-size=2048', ...flags];
    const all = [...args, '-e', `process.execArgv = ${JSON.stringify(args)}; ${program}`];
    return (await promisify(execFile)(process.execPath, all, { env: {} })).stdout.match(/\d+/g);
  };
  t.strictSame(await percents(), ['100', '50', '0']);
  t.equal(await percents('--heap-growing-percent=30'), null, 'a flag wins');
});

t.test('scavenges free short-lived buffers', async (t) => {
  // Without the setting, Node.js 24 frees them only in full collections.
  const program = `${MODULE}.limitHeapGrowth();
    (async () => {
      for (let turn = 0; turn < 1000; turn++) {
        Buffer.allocUnsafeSlow(${MIB});
        await new Promise(setImmediate);
      }
    })()`;
  const args = ['--trace-gc', '--single-threaded-gc', '-e', program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: {} });
  const count = (kind: RegExp): number => stdout.match(kind)?.length ?? 0;
  t.ok(count(/Scavenge.*external memory pressure/g) > count(/Mark-Compact/g), stdout);
});

t.test('a thread gets no limits above those of its program', async (t) => {
  const print = `JSON.stringify(${MODULE}.replicaThreadLimits())`;
  const args = ['--max-old-space-size=256', '-p', print];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: {} });
  t.strictSame(JSON.parse(stdout), {});
});
