/** Runs a test file on the instrumented copy of the build. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { takeChildCpuSeconds } from '../test/cpu-time';
import type { Timing } from '../test/timings';
import type { Hit } from './probe';

/** What to run. */
export interface Trial {
  readonly file: string;
  /** The top-level tests to run; by default all. */
  readonly tests?: readonly string[] | undefined;
  /** The mutation to switch on; by default none. */
  readonly mutant?: number | undefined;
  readonly limit: Timing;
}

/** What a run did. */
export interface TrialResult extends Timing {
  readonly outcome: 'passed' | 'failed' | 'hung';
  readonly hits: readonly Hit[];
  /** The wall time of each top-level test that passed. */
  readonly testSeconds: Readonly<Record<string, number>>;
}

/** Runs one trial. Its processes are ended with it, or as soon as `stop` is aborted. */
export async function runTrial(
  place: string,
  trial: Trial,
  stop: AbortSignal,
): Promise<TrialResult> {
  stop.throwIfAborted();
  const log = join(place, 'hits.jsonl');
  const outputPath = join(place, 'output.tap');
  // A test that is killed cannot remove its files.
  const scratch = join(tmpdir(), `mutate-${process.pid}`);
  mkdirSync(scratch, { recursive: true });
  writeFileSync(log, '');
  const output = openSync(outputPath, 'w');
  const script = join('dist', trial.file.replace(/ts$/, 'js'));
  const limited = `ulimit -c 0; ulimit -t ${Math.ceil(trial.limit.cpuSeconds)}; exec "$@"`;
  const startMs = performance.now();
  const child = spawn(
    'sh',
    ['-c', limited, 'sh', process.execPath, 'dist/tools/test/start.js', script],
    {
      cwd: place,
      // A process group of its own, which also holds the servers that the test starts.
      detached: true,
      stdio: ['ignore', output, output],
      env: { ...environmentOf(trial), KEELSON_MUTANT_LOG: log, TMPDIR: scratch },
    },
  );
  closeSync(output);
  const end = (): void => endGroup(child.pid);
  const timer = setTimeout(end, trial.limit.seconds * 1000);
  stop.addEventListener('abort', end);
  const [code] = (await once(child, 'exit')) as [number | null];
  clearTimeout(timer);
  stop.removeEventListener('abort', end);
  end();
  rmSync(scratch, { recursive: true, force: true, maxRetries: 5 });
  stop.throwIfAborted();
  const exited = code === 0 ? 'passed' : 'failed';
  const lines = readFileSync(log, 'utf8').split('\n').slice(0, -1);
  return {
    outcome: code === null ? 'hung' : exited,
    seconds: (performance.now() - startMs) / 1000,
    cpuSeconds: takeChildCpuSeconds(),
    hits: lines.map((line) => JSON.parse(line) as Hit),
    testSeconds: code === 0 ? readTestSeconds(readFileSync(outputPath, 'utf8')) : {},
  };
}

function environmentOf({ tests, mutant }: Trial): NodeJS.ProcessEnv {
  const names = tests?.map((name) => name.replace(/[^\w ]/g, '.'));
  return {
    ...process.env,
    // Node.js would parse the bundle at the start of every process.
    NODE_EXTRA_CA_CERTS: undefined,
    TAP: '1',
    TAP_BAIL: '1',
    TAP_TIMEOUT: '0',
    KEELSON_SHRINK_SECONDS: '0',
    TAP_GREP: names && `/^(${names.join('|')})$/`,
    KEELSON_MUTANT: mutant?.toString(),
  };
}

function endGroup(leader: number | undefined): void {
  try {
    if (leader !== undefined) process.kill(-leader, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function readTestSeconds(tap: string): Record<string, number> {
  return Object.fromEntries(
    [...tap.matchAll(/^ok \d+ - (.*) # time=([\d.]+)ms$/gm)].map(([, name = '', ms]) => [
      name.replace(/\\([#\\])/g, '$1'),
      Number(ms) / 1000,
    ]),
  );
}
