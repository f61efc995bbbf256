/** Terminals for containers. `script` of util-linux opens one, and relays it to its own streams. */
import { lstatSync } from 'node:fs';
import type { TerminalSize } from '../../../apiserver/workbench-surface';
import { quoteVerbatim } from '../../../base/encoding/shell';
import { findProgram } from '../../../base/node/process/find-program';
import { runWords, type Bubblewrap } from './pod-namespaces';

/**
 * The terminal's first process group is bubblewrap's. Ctrl-C would end that, and dash fails on a
 * group outside its PID namespace. So a shell with job control gives the command its own.
 */
const AS_JOB = 'set -m; trap : INT; exec 2>/dev/null; (exec "$@" >&0 2>&0); echo $?';

/** Bubblewrap's options for a terminal, which go before the container's own variables. */
export const TERMINAL_OPTIONS: readonly string[] = ['--setenv', 'TERM', 'xterm'];
/** For a machine without {@link hasScript}. */
export const NO_TERMINAL = 'A terminal needs the program script, of util-linux';

/** Whether this machine can open terminals. */
export function hasScript({ env }: Pick<Bubblewrap, 'env'>): boolean {
  return findProgram('script', env.PATH) !== undefined;
}

/** The words that run a program of this machine on a new terminal. */
export function onTerminal(words: readonly string[], size?: TerminalSize): readonly string[] {
  const resize = size === undefined ? '' : `stty ${sizeWords(size).join(' ')}; `;
  return ['script', '-qec', `${resize}exec ${words.map(quoteVerbatim).join(' ')}`, '/dev/null'];
}

/** The words that run a command in the terminal's foreground, in a container with a shell. */
export function asJob(command: readonly string[], shell = '/bin/sh'): readonly string[] {
  return [shell, '-c', 'exit $("$0" -c "$@")', shell, AS_JOB, 'sh', ...command];
}

/** Whether the container of a process has what {@link asJob} needs. */
export function hasShell(pid: number): boolean {
  try {
    return !lstatSync(`/proc/${pid}/root/bin/sh`).isDirectory();
  } catch {
    return false;
  }
}

/** Returns what resizes the terminal of a process. Of the sizes that wait, only the last is set. */
export function resizer(
  pidOf: () => number | undefined,
  programs: Pick<Bubblewrap, 'env' | 'users'>,
): (size: TerminalSize) => void {
  let latest: TerminalSize | undefined;
  let queue = Promise.resolve();
  return (size) => {
    latest = size;
    queue = queue.then(async () => {
      const pid = size === latest ? pidOf() : undefined;
      if (pid === undefined) return;
      const words = ['stty', '-F', `/proc/${pid}/fd/0`, ...sizeWords(size)];
      // The process may have ended.
      await runWords([...(programs.users?.enter ?? []), ...words], programs).catch(() => undefined);
    });
  };
}

function sizeWords({ width, height }: TerminalSize): readonly string[] {
  return ['rows', String(height), 'cols', String(width)];
}
