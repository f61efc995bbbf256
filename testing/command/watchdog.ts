/**
 * Ends a command's processes if this process is killed and so cannot. The watchdog is a shell that
 * blocks on a pipe from here, which costs far less than a Node.js process. If the system closes the
 * pipe before an empty line arrives, the shell runs `bin/reaper.ts` with the last line as its job.
 */
import type { Socket } from 'node:net';
import { spawn } from '../../base/node/process/child-process';
import { helperEnvironment } from '../../base/node/process/inheritance';
import { builtPath } from '../../base/node/package-info';
import type { TreeRoot } from './process-tree';

/** What the reaper cleans up. */
export interface ReaperJob {
  readonly root?: TreeRoot;
  readonly temporaryDirectory: string | undefined;
}

/** A running watchdog. It does not keep this process alive. */
export interface Watchdog {
  /** Replaces its job. */
  assign(job: ReaperJob): void;
  dismiss(): void;
}

const SCRIPT = 'while read -r line; do [ "$line" ] || exit; job=$line; done; exec "$@" "$job"';

/** Start it before the command, so that the command never runs unguarded. */
export function startWatchdog(): Watchdog {
  const reaper = [process.execPath, builtPath('bin/reaper.ts')];
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'keelson', ...reaper], {
    // A signal to this process's group must not reach it.
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
    env: helperEnvironment(),
  });
  // It is a second line of defence: the command works without it, as in an image without a shell.
  shell.on('error', () => undefined);
  shell.stdin.on('error', () => undefined);
  shell.unref();
  (shell.stdin as Partial<Socket>).unref?.();
  return {
    assign: (job) => void shell.stdin.write(`${JSON.stringify(job)}\n`),
    dismiss: () => void shell.stdin.end('\n'),
  };
}
