/** The settings of glibc's malloc for keelson's own processes. It reads them only at the start. */
import { readFileSync } from 'node:fs';
import { execWouldCloseDescriptors } from '../base/node/process/inherited-descriptors';
import { isExecutable } from '../base/node/process/is-executable';
import { isRunByLoader } from '../base/node/process/is-packaged';
import { isMemoryScarce } from '../base/node/process/memory-limit';

type Environment = Readonly<Record<string, string>>;

/** Each request frees many small blocks, which glibc would merge before every large allocation. */
const TUNABLES = 'glibc.malloc.mxfast=0:glibc.malloc.tcache_count=256';
const given = process.env['GLIBC_TUNABLES'] ?? TUNABLES;
/** The later of two settings counts, so the user's own come last. */
const GLIBC_TUNABLES = given.startsWith(TUNABLES) ? given : `${TUNABLES}:${given}`;

/** Prevents a second restart. glibc removes its own variables for a program with capabilities. */
const RESTARTED = 'KEELSON_NO_RESTART';

export const API_SERVER_MALLOC_ENV: Environment = { GLIBC_TUNABLES };

const FAST_ENV: Environment = {
  MALLOC_ARENA_MAX: process.env['MALLOC_ARENA_MAX'] ?? '2',
  GLIBC_TUNABLES,
};

/**
 * The settings of a replica that shares its machine or has little memory. Large buffers go back to
 * the kernel as they are freed, which saves 80 MB, but makes writes of 100 KB a fifth slower.
 */
export const REPLICA_MALLOC_ENV: Environment = {
  ...FAST_ENV,
  MALLOC_MMAP_THRESHOLD_: process.env['MALLOC_MMAP_THRESHOLD_'] ?? '32768',
  MALLOC_TRIM_THRESHOLD_: process.env['MALLOC_TRIM_THRESHOLD_'] ?? '131072',
};

/**
 * Replaces this process by one with the same ID and a replica's settings. Returns if it has them,
 * if it cannot be restarted, or if that would lose a descriptor or repeat a preload.
 */
export function restartWithMallocSettings(argv0: string, args: readonly string[]): void {
  const { env, execArgv } = process;
  if (process.platform !== 'linux' || RESTARTED in env) return;
  if ('Bun' in globalThis || 'Deno' in globalThis) return;
  // Node.js has this only under its permission model.
  if ((process as Partial<NodeJS.Process>).permission !== undefined) return;
  const wanted = isMemoryScarce() ? REPLICA_MALLOC_ENV : FAST_ENV;
  if (Object.entries(wanted).every(([name, value]) => env[name] === value)) return;
  const flags = ['', ...execArgv, env['NODE_OPTIONS']].join(' ');
  if (/ -r |--(require|import|(experimental-)?loader)/.test(flags)) return;
  // A profiler's signal that is pending during the restart would end the new process.
  if (/--(cpu[-_])?prof\b/.test(flags)) return;
  if (execWouldCloseDescriptors() || !isExecPathNode(argv0)) return;
  const restartedEnv = { ...env, ...wanted, [RESTARTED]: '1' };
  process.execve?.(process.execPath, [argv0, ...execArgv, ...args], restartedEnv);
}

/**
 * Whether `execPath` starts Node.js. If that was started through the dynamic loader, it names the
 * loader, whose own arguments then precede `argv0`. A failed `execve` would end the process.
 */
function isExecPathNode(argv0: string): boolean {
  if (isRunByLoader() || !isExecutable(process.execPath)) return false;
  return readFileSync('/proc/self/cmdline', 'utf8').startsWith(`${argv0}\0`);
}
