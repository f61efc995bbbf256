/** The memory limit of this process's container or service. */

/** Below this limit, a replica saves memory at the cost of CPU. */
const SCARCE_BYTES = 1024 * 1024 * 1024;

/** `Infinity` without a limit, which runtimes report as nothing, 0 or about 2^64. */
export function memoryLimitBytes(): number {
  const bytes = (process as Partial<NodeJS.Process>).constrainedMemory?.() ?? 0;
  return bytes > 0 && bytes <= Number.MAX_SAFE_INTEGER ? bytes : Infinity;
}

/** Whether the limit is too low for the fastest settings of malloc and V8. */
export function isMemoryScarce(): boolean {
  return memoryLimitBytes() < SCARCE_BYTES;
}
