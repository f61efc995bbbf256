/** V8 obeys the limits on the heaps of replicas and API servers, and a user's flags win. */
import { execFile, spawnSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { totalmem } from 'node:os';
import t from 'tap';
import { replicaFlags } from './process-tuning';
import { bufferSizes } from './member/buffer-sizes';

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
  // Hides the flag, so that the size does not depend on the machine's memory.
  const size = await largestSemiSpace([flag, '-e', `process.execArgv = []; ${limited}`]);
  t.ok(size >= 12 && size < 24, `${size} MiB`);
  t.ok((await largestSemiSpace([flag, '-e', limited])) > 24, 'an argument wins');
  t.ok((await largestSemiSpace(['-e', limited], flag)) > 24, 'NODE_OPTIONS wins');
});

t.test('the young generation stays small in a small heap', async (t) => {
  const program = `${MODULE}.fitYoungToHeap(); ${LOAD}`;
  const sizeIn = (mib: number) => largestSemiSpace([`--max-old-space-size=${mib}`, '-e', program]);
  t.ok((await sizeIn(160)) < 8);
  t.ok((await sizeIn(1024)) >= 12);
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

t.test('a server optimizes a function after few calls, unless a flag says when', async (t) => {
  const isOptimized = async (tune: string, ...flags: string[]): Promise<boolean> => {
    const program = `${tune}; function handle(a) { return a.b + 1; }
      Array.from({ length: 300 }, () => ({ b: 1 })).forEach(handle);`;
    const args = ['--trace-opt', ...flags];
    const all = [...args, '-e', `process.execArgv = ${JSON.stringify(args)}; ${program}`];
    const { stdout } = await promisify(execFile)(process.execPath, all, { env: {} });
    return /marking .*JSFunction handle /.test(stdout);
  };
  const tune = `${MODULE}.optimizeEarly()`;
  t.equal(await isOptimized(''), false);
  t.equal(await isOptimized(tune), process.versions.v8.startsWith('14.'));
  t.equal(await isOptimized(tune, '--invocation-count-for-maglev=400'), false, 'a flag wins');
});

t.test('scavenges free short-lived buffers', async (t) => {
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

t.test('buffers count as heap only where that is large', async (t) => {
  const program = `v8.setFlagsFromString = (flag) => /global-limit/.test(flag) && console.log(flag);
    v8.getHeapSpaceStatistics = () =>
      [{ space_name: 'new_space', space_used_size: ${16 * MIB}, space_available_size: 0 }];
    ${MODULE}.limitHeapGrowth();
    gc();
    setImmediate(() => setImmediate(() => undefined));`;
  const isSetAt = async (mib: number): Promise<boolean> => {
    const args = ['--expose-gc', `--max-old-space-size=${mib}`, '-e', program];
    return (await promisify(execFile)(process.execPath, args, { env: {} })).stdout !== '';
  };
  t.strictSame([await isSetAt(128), await isSetAt(1024)], [false, true]);
});

t.test('a thread gets no limits above those of its program', async (t) => {
  const print = `JSON.stringify(${MODULE}.replicaThreadLimits())`;
  const args = ['--max-old-space-size=256', '-p', print];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: {} });
  t.strictSame(JSON.parse(stdout), {});
});

t.test("a replica's buffers and young generation follow its memory limit", async (t) => {
  const sizesAt = (mib: number) => {
    const { restore } = t.capture(process, 'constrainedMemory', () => mib * MIB);
    const { memory, retention } = bufferSizes();
    restore();
    const { flushBytes, queuedWriteBytes, clientBytes } = memory;
    const sizes = [flushBytes, retention.releaseEveryBytes, queuedWriteBytes, clientBytes];
    return [...sizes, memory.indexBytes].map((bytes) => Math.round(bytes / MIB));
  };
  const quarter = Math.round(totalmem() / 4 / MIB);
  for (const mib of [0, 2 ** 44]) t.strictSame(sizesAt(mib), [16, 24, 256, 512, quarter]);
  t.strictSame(sizesAt(2048), [16, 24, 256, 512, Math.min(960, quarter)]);
  t.strictSame(sizesAt(512), [12, 18, 55, 256, 192]);
  t.strictSame(sizesAt(100), [4, 6, 16, 128, 32]);
  const limited = `process.constrainedMemory = () => ${256 * MIB}; ${MODULE}.limitHeapGrowth();`;
  const size = await largestSemiSpace(['-e', limited + LOAD]);
  t.ok(size < 12, `${size} MiB`);
});

t.test('a replica restarts with the settings of malloc, unless that loses something', (t) => {
  const path = JSON.stringify(join(__dirname, 'malloc-tuning.js'));
  const program = `process.constrainedMemory = () => Number(process.env.LIMIT ?? 0);
    require(${path}).restartWithMallocSettings(process.argv0, process.argv.slice(1));
    const { MALLOC_ARENA_MAX, MALLOC_MMAP_THRESHOLD_ } = process.env;
    console.log([process.argv[1], MALLOC_ARENA_MAX, MALLOC_MMAP_THRESHOLD_].join());`;
  const run = (env: Record<string, string>, ...more: 'pipe'[]) => {
    const { stdout, stderr } = spawnSync(process.execPath, ['-e', program, 'a b'], {
      env,
      stdio: ['ignore', 'pipe', 'pipe', ...more],
      encoding: 'utf8',
    });
    return (stdout + stderr).trim();
  };
  t.equal(run({}), process.platform === 'linux' ? 'a b,2,' : 'a b,,');
  t.equal(run({}, 'pipe'), 'a b,,', 'an inherited descriptor');
  t.equal(run({ NODE_OPTIONS: '--require node:os' }), 'a b,,', 'a preload');
  const profiled = `--cpu-prof --cpu-prof-dir=${t.testdir()}`;
  t.equal(run({ NODE_OPTIONS: profiled }), 'a b,,', 'a profiler');
  const NODE_OPTIONS = '--permission --allow-fs-read=* --no-warnings';
  t.equal(run({ NODE_OPTIONS }), 'a b,,', 'the permission model');
  const libraries = spawnSync('ldd', [process.execPath], { encoding: 'utf8' });
  const loader = libraries.error ? undefined : /\/\S*\/ld-\S+/.exec(libraries.stdout)?.[0];
  if (loader !== undefined) {
    const renamed = join(t.testdir(), 'renamed');
    copyFileSync(loader, renamed);
    const words = [process.execPath, '-e', program, 'a b'];
    const through = (file: string, argv0 = file) =>
      spawnSync(file, words, { env: {}, argv0, encoding: 'utf8' }).stdout;
    t.equal(through(loader, process.execPath), 'a b,,\n', 'the dynamic loader');
    t.equal(through(renamed), 'a b,,\n', 'also under another name');
  }
  if (process.platform === 'linux') {
    t.equal(run({ LIMIT: String(256 * MIB), MALLOC_ARENA_MAX: '4' }), 'a b,4,32768');
  }
  t.end();
});

t.test("V8's background threads leave a core to the replica, unless the user sets them", (t) => {
  t.strictSame(
    [1, 2, 4, 5].map((cores) => replicaFlags(cores, '')),
    [['--v8-pool-size=1'], ['--v8-pool-size=1'], ['--v8-pool-size=3'], []],
  );
  t.strictSame(replicaFlags(2, '--v8-pool-size=8'), []);
  t.end();
});

t.test('under a real heap limit of 32 MiB, 30,000 leases fit and raise no alarm', async (t) => {
  const load = (path: string): string => `require(${JSON.stringify(join(__dirname, path))})`;
  const program = `(async () => {
    const { Bench, times } = ${load('../store/state/test-support.js')};
    const { Fill, ROOM } = ${load('../store/state/fill.js')};
    const { memory } = ${load('member/buffer-sizes.js')}.bufferSizes();
    const bench = await Bench.open();
    let id = 0;
    const grant = () =>
      ({ kind: 'leaseGrant', leaseId: String(++id).padStart(16, '0'), ttlSeconds: 60 });
    while (id < 30000) await bench.apply(...times(1000, grant));
    const [index, tables] = [bench.store.index, bench.store.tableSizes()];
    const sizes = { index, tables, usedBytes: 0, fileBytes: 0, density: 1 };
    const isFull = new Fill(sizes, { ...memory, quotaBytes: 2 ** 31 }).exceeds(ROOM);
    console.log(JSON.stringify({ leases: tables.leases, isFull, heapBytes: memory.heapBytes }));
  })()`;
  const args = ['--max-old-space-size=32', '--max-semi-space-size=1', '-e', program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: {} });
  const { heapBytes, ...found } = JSON.parse(stdout) as { heapBytes: number };
  t.strictSame(found, { leases: 30_000, isFull: false });
  t.ok(heapBytes < 32 * MIB, 'the budget follows the limit');
});
