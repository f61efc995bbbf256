/** Runs one compiled test file in a process of its own. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { countTests, type TestCounts } from './results';

/** What one file did. */
export interface FileResult extends TestCounts {
  readonly file: string;
  readonly seconds: number;
  readonly stderr: string;
}

/** How a file is run. */
export interface RunOptions {
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutSeconds: number;
}

/** tap reports a timeout itself. A process that is stuck in a loop is killed this much later. */
const KILL_DELAY_SECONDS = 15;

/** Runs the compiled form of `file`, and keeps its output in `.tap/results/`. */
export async function runFile(file: string, options: RunOptions): Promise<FileResult> {
  const log = join('.tap', 'results', file);
  mkdirSync(dirname(log), { recursive: true });
  // Files, not pipes: a process that the test leaks would hold a pipe open for ever.
  const outputs = [`${log}.tap`, `${log}.stderr`].map((path) => openSync(path, 'w'));
  const startMs = performance.now();
  const script = join('dist', file.replace(/\.ts$/, '.js'));
  const child = spawn(process.execPath, [script], {
    env: { ...options.env, TAP: '1', TAP_TIMEOUT: String(options.timeoutSeconds) },
    stdio: ['ignore', ...outputs],
    timeout: (options.timeoutSeconds + KILL_DELAY_SECONDS) * 1000,
    killSignal: 'SIGKILL',
  });
  for (const descriptor of outputs) closeSync(descriptor);
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  const exitError = code === 0 ? undefined : `the process ended with ${signal ?? String(code)}`;
  return {
    file,
    seconds: (performance.now() - startMs) / 1000,
    stderr: readFileSync(`${log}.stderr`, 'utf8'),
    ...countTests(readFileSync(`${log}.tap`, 'utf8'), exitError),
  };
}
