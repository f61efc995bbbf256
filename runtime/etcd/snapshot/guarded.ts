/**
 * Processes and directories that do not outlive this process, even if it is killed. A shell waits
 * on a pipe from this process and cleans up when the pipe closes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

/** The result of a program; the shell reports a missing one as exit code 127. */
export interface ProgramResult {
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A running program. */
export interface GuardedProgram {
  readonly exited: Promise<ProgramResult>;
  kill(): Promise<void>;
}

const RUN = `
exec 3<&0
"$@" & program=$!
{ read -r _ <&3; kill -9 $program; } >&- 2>&- &
wait $program; code=$?
kill -9 $! 2>&-
exit $code`;
/** The second attempt is for files that a dying program was still creating. */
const REMOVE = 'read -r _; rm -rf "$1" || { sleep 1; rm -rf "$1"; }';
const OUTPUT_LENGTH_MAX = 64 * 1024;

/** Starts a program from PATH, in a process group that Ctrl-C does not reach. */
export function startGuarded(
  command: readonly string[],
  options: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
): GuardedProgram {
  const shell = spawn('/bin/sh', ['-c', RUN, 'sh', ...command], { ...options, detached: true });
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    shell[name].setEncoding('utf8').on('data', (text: string) => {
      output[name] = (output[name] + text).slice(-OUTPUT_LENGTH_MAX);
    });
  }
  const exited = once(shell, 'close').then(() => ({ exitCode: shell.exitCode, ...output }));
  return {
    exited,
    async kill() {
      shell.stdin.destroy();
      await exited;
    },
  };
}

/** Runs `use` with a temporary directory that only this user can read. */
export async function withGuardedDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(resolve(tmpdir()), 'keelson-restore-'));
  const shell = spawn('/bin/sh', ['-c', REMOVE, 'sh', directory], {
    stdio: ['pipe', 'ignore', 'ignore'],
    env: { PATH: `/usr/bin:/bin:${process.env['PATH'] ?? ''}` },
    detached: true,
  });
  await once(shell, 'spawn');
  const exited = once(shell, 'exit');
  try {
    return await use(directory);
  } finally {
    shell.stdin.destroy();
    await exited;
  }
}
