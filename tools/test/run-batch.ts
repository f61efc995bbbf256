/** Runs a batch of compiled test files in a worker process, and reads their results. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { logPath, PROGRESS_DESCRIPTOR } from './channels';
import { countTests, type TestCounts } from './results';

/** What one file did. */
export interface FileResult extends TestCounts {
  readonly file: string;
  readonly seconds: number;
  /** What its process has printed, on either stream. */
  readonly printed: string;
}

/** How a batch is run. */
export interface RunOptions {
  readonly env: NodeJS.ProcessEnv;
  /** For each file. */
  readonly timeoutSeconds: number;
  readonly onResult: (result: FileResult) => void;
}

/** tap reports a timeout itself. A process that is stuck in a loop is killed this much later. */
const KILL_DELAY_SECONDS = 15;

/** Runs every file. After a failure the remaining files get a new process. */
export async function runBatch(files: readonly string[], options: RunOptions): Promise<void> {
  for (const file of files) {
    mkdirSync(dirname(logPath(file, 'tap')), { recursive: true });
    writeFileSync(logPath(file, 'tap'), '');
    rmSync(logPath(file, 'out'), { force: true });
  }
  const waiting = [...files];
  while (waiting.length > 0) await runWorker(waiting, options);
}

/** Runs one process, and removes from `waiting` the files that it got to: at least one. */
async function runWorker(waiting: string[], options: RunOptions): Promise<void> {
  const { env, timeoutSeconds, onResult } = options;
  // A file, not a pipe: a process that a test leaks would hold a pipe open for ever.
  const outputPath = logPath(waiting[0] as string, 'out');
  const output = openSync(outputPath, 'w');
  const child = spawn(process.execPath, [join(__dirname, 'worker.js'), ...waiting], {
    env: { ...env, TAP: '1', TAP_TIMEOUT: String(timeoutSeconds) },
    stdio: ['ignore', output, output, 'pipe'],
  });
  closeSync(output);

  const limitMs = (timeoutSeconds + KILL_DELAY_SECONDS) * 1000;
  const killTimer = setTimeout(() => child.kill('SIGKILL'), limitMs);
  let startMs = performance.now();
  const finishFile = (exitError?: string): void => {
    const file = waiting.shift() as string;
    onResult({
      file,
      seconds: (performance.now() - startMs) / 1000,
      printed: readFileSync(outputPath, 'utf8'),
      ...countTests(readFileSync(logPath(file, 'tap'), 'utf8'), exitError),
    });
    startMs = performance.now();
    killTimer.refresh();
  };
  createInterface(child.stdio[PROGRESS_DESCRIPTOR] as Readable).on('line', () => finishFile());
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  finishFile(code === 0 ? undefined : `the process ended with ${signal ?? String(code)}`);
  clearTimeout(killTimer);
}
