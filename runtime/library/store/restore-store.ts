/** Turns a backup into the directory of `openStore`. Its code loads at the first call. */
import type { DurableOptions } from './open-options';
import { loadDurable } from './open-store';
import type { RestoredStore, RestoreStoreOptions } from './restore/contract';

/**
 * Fills the directory of `options` from the backup at `path`, for a later `openStore(options)`. In
 * a cluster, call it for each member with the same `restoredAt`. It rejects if the directory holds
 * a store, and opens no port.
 */
export async function restoreStore(
  path: string,
  options: DurableOptions,
  restoreOptions: RestoreStoreOptions = {},
): Promise<RestoredStore> {
  return loadDurable().restoreDurable(path, options, restoreOptions);
}
