/** The settings of glibc's malloc for keelson's own processes. It reads them only at the start. */
import { execWouldCloseDescriptors } from '../base/node/inherited-descriptors';
import { isMemoryScarce } from '../base/node/memory-limit';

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
 * if Node.js is older than 22.15, or if that would lose a descriptor or repeat a preload.
 */
export function restartWithMallocSettings(argv0: string, args: readonly string[]): void {
  const { execve } = process as { execve?: (file: string, args: string[], env: object) => never };
  const { env, execArgv } = process;
  if (execve === undefined || process.platform !== 'linux' || RESTARTED in env) return;
  if ('Bun' in globalThis || 'Deno' in globalThis) return;
  const wanted = isMemoryScarce() ? REPLICA_MALLOC_ENV : FAST_ENV;
  if (Object.entries(wanted).every(([name, value]) => env[name] === value)) return;
  const flags = ['', ...execArgv, env['NODE_OPTIONS']].join(' ');
  if (/ -r |--(require|import|permission)/.test(flags) || execWouldCloseDescriptors()) return;
  execve(process.execPath, [argv0, ...execArgv, ...args], { ...env, ...wanted, [RESTARTED]: '1' });
}
