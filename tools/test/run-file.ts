/**
 * Runs a compiled test file as the program that it is, and reads the TAP that it prints. tap's
 * command and `t.spawn` would add a coverage loader to it and to every server that it starts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { takeChildCpuSeconds } from './cpu-time';
import { countTests, type TestCounts } from './results';
import type { Timing } from './timings';

/** The time that a stopped file gets for its teardown. */
const STOP_MS = 5000;

/** What one file did. */
export interface FileResult extends TestCounts, Timing {
  readonly file: string;
  readonly stderr: string;
}

/** How a file is run. */
export interface RunSettings {
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutSeconds: number;
  /** Ends the file as its timeout would. */
  readonly stop?: AbortSignal | undefined;
}

/** Runs the compiled form of the source `file`, and keeps its output in `.tap/results/`. */
export async function runFile(
  file: string,
  { env, timeoutSeconds, stop }: RunSettings,
): Promise<FileResult> {
  const log = join('.tap', 'results', file);
  mkdirSync(dirname(log), { recursive: true });
  // Files, not pipes: a process that a test leaks would hold a pipe open for ever.
  const outputs = [openSync(`${log}.tap`, 'w'), openSync(`${log}.stderr`, 'w')];
  const startMs = performance.now();
  const timeoutMs = timeoutSeconds * 1000;
  const script = join('dist', file.replace(/\.ts$/, '.js'));
  const child = spawn(process.execPath, [join(__dirname, 'start.js'), script], {
    env: { ...env, TAP: '1', TAP_TIMEOUT: String(timeoutSeconds) },
    stdio: ['ignore', ...outputs],
    timeout: timeoutMs,
    // On this signal tap names the running test and the open handles, and exits.
    killSignal: 'SIGALRM',
  });
  for (const output of outputs) closeSync(output);
  // A process that is stuck in a loop cannot handle a signal.
  const killTimer = setTimeout(() => child.kill('SIGKILL'), timeoutMs * 1.1).unref();
  const end = (): void => {
    child.kill('SIGALRM');
    setTimeout(() => child.kill('SIGKILL'), STOP_MS).unref();
  };
  stop?.addEventListener('abort', end);
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  clearTimeout(killTimer);
  stop?.removeEventListener('abort', end);
  const seconds = (performance.now() - startMs) / 1000;
  const cpuSeconds = takeChildCpuSeconds();

  const stderr = readFileSync(`${log}.stderr`, 'utf8');
  const exitError = child.killed
    ? `the process did not exit within ${timeoutSeconds} s`
    : findExitError(signal ?? code, stderr);
  const counts = countTests(readFileSync(`${log}.tap`, 'utf8'), exitError);
  return { ...counts, file, seconds, cpuSeconds, stderr };
}

function findExitError(status: string | number | null, stderr: string): string | undefined {
  if (status !== 0) return `the process ended with ${String(status)}`;
  // Once a file has ended, tap prints an error's diagnostics there, and leaves the exit code at 0.
  return /^ {2}---$/m.test(stderr) ? 'an assertion or test came after the end' : undefined;
}
