/** The process's limit on file descriptors, for which Node.js has no cheap API. */
import { spawnSync } from 'node:child_process';

/** The usual soft limit. */
const FALLBACK = 1024;

/** Asks a shell, which inherits the limit. */
export function openFilesLimit(): number {
  const { status, stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' });
  if (status !== 0) return FALLBACK;
  return stdout.trim() === 'unlimited' ? Infinity : Number(stdout) || FALLBACK;
}
