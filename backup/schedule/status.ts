/**
 * The state of scheduled backups. The supervisor takes the backups and sends this to its replicas,
 * which show it in their metrics and serve it to `keelson status`. It never passes through a file,
 * because a full disk is the most likely failure to report.
 */

/** Where a replica serves its {@link BackupStatus} as JSON, on the store's port. */
export const BACKUP_STATUS_PATH = '/keelson/v1/backups';

/** A verified backup. */
export interface SavedBackup {
  readonly file: string;
  /** When it was started; ISO 8601. */
  readonly time: string;
  readonly bytes: number;
}

/** The latest of one or more failed attempts in a row. */
export interface BackupFailure {
  /** ISO 8601. */
  readonly time: string;
  readonly message: string;
}

/** The backups of one `keelson up` or `keelson serve`. */
export interface BackupStatus {
  readonly directory: string;
  readonly intervalSeconds: number;
  readonly keep: number;
  /** Null until there is a backup. */
  readonly latest: SavedBackup | null;
  /** Null if the last attempt succeeded. */
  readonly failure: BackupFailure | null;
  /** Since the supervisor started. */
  readonly failuresTotal: number;
}
