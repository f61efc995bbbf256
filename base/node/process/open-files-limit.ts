/** The process's limit on file descriptors, for which Node.js has no cheap API. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** The usual soft limit. */
const FALLBACK = 1024;

/** The limit, or `fallback` if the system does not tell. */
export function openFilesLimit(fallback = FALLBACK): number {
  return currentOpenFilesLimit() ?? limitOfShell() ?? fallback;
}

/**
 * The current limit, on Linux only. `prlimit` can change it, and this is cheap enough to repeat.
 */
export function currentOpenFilesLimit(): number | undefined {
  try {
    return parse(/^Max open files +(\S+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1]);
  } catch {
    return undefined;
  }
}

/**
 * Asks a shell for the limit, which it inherits from this process. This runs only without /proc,
 * where `child-process.ts` could hide no descriptor from it.
 */
function limitOfShell(): number | undefined {
  try {
    return parse(spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' }).stdout.trim());
  } catch {
    // There is no shell, or the process may not start one.
    return undefined;
  }
}

function parse(text: string | undefined): number | undefined {
  return text === 'unlimited' ? Infinity : Number(text) || undefined;
}
