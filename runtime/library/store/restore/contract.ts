/** The options and the result of `restoreStore`. */
import type { Revision } from '../../../../store';

/** How `restoreStore` treats the backup. */
export interface RestoreStoreOptions {
  /**
   * Added to the backup's revision, so that no revision or fencing number of the old store comes
   * again. Default: a billion. With 0, the history is kept. All members need the same value.
   */
  readonly bumpRevision?: number | undefined;
}

/** What `restoreStore` has written. */
export interface RestoredStore {
  /** The new cluster's ID. Members share it if they got the same backup and `members`. */
  readonly clusterId: string;
  readonly revision: Revision;
  readonly keys: number;
}
