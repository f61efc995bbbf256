/** The options and the result of `restoreStore`. */
import type { Revision } from '../../../../store';

/** How `restoreStore` treats the backup. */
export interface RestoreStoreOptions {
  /**
   * The time of this restore, which gives the store a new cluster ID and its first revision.
   * Several members require it, and all need the same value. For a single one, the default is now.
   */
  readonly restoredAt?: Date | undefined;
  /**
   * Continues this far above the backup's revision, and not at the one that `restoredAt` gives.
   * Revisions and fencing numbers may then repeat. With 0, the history is kept. All members need
   * the same value.
   */
  readonly bumpRevision?: number | undefined;
}

/** What `restoreStore` has written. */
export interface RestoredStore {
  /** The new cluster's ID. Members share it if they got the same backup and options. */
  readonly clusterId: string;
  readonly revision: Revision;
  readonly keys: number;
}
