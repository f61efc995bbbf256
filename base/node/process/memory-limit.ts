/** The memory limit of this process's container or service. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Below this limit, a replica saves memory at the cost of CPU. */
const SCARCE_BYTES = 1024 * 1024 * 1024;

/** `Infinity` without a limit. Node.js reads only the process's own cgroup, and not its parents. */
export function memoryLimitBytes(): number {
  const own = process.constrainedMemory();
  return Math.min(asLimit(own), cgroupLimitBytes(readOrEmpty('/proc/self/cgroup')));
}

/** The lowest limit of the cgroups that `/proc/self/cgroup` lists, and of their visible parents. */
export function cgroupLimitBytes(cgroups: string, root = '/sys/fs/cgroup'): number {
  const version1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(cgroups)?.[1];
  const path = version1 ?? /^0::(.*)$/m.exec(cgroups)?.[1];
  const names = path?.split('/') ?? [];
  // A cgroup outside of the process's namespace has none of the visible ones as a parent.
  if (names.includes('..')) return Infinity;
  const base = version1 === undefined ? root : join(root, 'memory');
  const files = version1 === undefined ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'];
  const folders = names.map((_, at) => join(base, ...names.slice(0, at + 1)));
  const paths = folders.flatMap((folder) => files.map((file) => join(folder, file)));
  return Math.min(...paths.map((each) => asLimit(Number(readOrEmpty(each)))));
}

/** Whether the limit is too low for the fastest settings of malloc and V8. */
export function isMemoryScarce(): boolean {
  return memoryLimitBytes() < SCARCE_BYTES;
}

/** No limit is reported as nothing, 0, `max` or a number near 2^63. */
function asLimit(bytes: number): number {
  return bytes > 0 && bytes <= Number.MAX_SAFE_INTEGER ? bytes : Infinity;
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    // The system has no such cgroup, or the process may not read it.
    return '';
  }
}
