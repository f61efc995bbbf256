/**
 * Sends a large file to the disk in small parts. The kernel would collect gigabytes and write them
 * at once, and every sync of a WAL on the same disk would wait behind that.
 */

/** A disk writes this much in some tens of milliseconds. */
export const WRITEBACK_BYTES: number = 16 * 1024 * 1024;

/** Returns the function to await after each write, with its size. It calls `sync` now and then. */
export function pacedWriteback(sync: () => Promise<void>): (bytes: number) => Promise<void> {
  let unsyncedBytes = 0;
  return async (bytes) => {
    unsyncedBytes += bytes;
    if (unsyncedBytes < WRITEBACK_BYTES) return;
    unsyncedBytes = 0;
    await sync();
  };
}
