/** The options of `openStore`, and the rules of those that every form takes. */
import { POSITIVE, type Rule } from '../../../base/arguments/check-fields';
import type { NetworkOptions } from '../raft/create-network';
import type { RaftLogger } from '../raft/options';

/** What a store takes whether or not it has a directory. */
export interface CommonOptions {
  /**
   * How long a request may take, elections included. Default 10 s. A call that needs a new lease,
   * such as `lease` or `lock`, tries up to three times, and so can take three times as long.
   */
  readonly requestTimeoutMs?: number | undefined;
  /** How long old revisions are kept. Default 5 minutes; `Infinity` leaves it to `compact`. */
  readonly historyKeptMs?: number | undefined;
}

/** Options of a durable store. With `members`, it is one member of a cluster. */
export interface DurableOptions extends CommonOptions, NetworkOptions {
  /** Holds the WAL and the state. It is created if missing, and locked. */
  readonly directory: string;
  /**
   * Lets any number of processes on this machine open the directory. One hosts the store, and
   * another takes over when it ends. It cannot be combined with `members`.
   */
  readonly shared?: boolean | undefined;
  /** This member's key in `members`. */
  readonly id?: string | undefined;
  /**
   * `host:port` by id. At the first start these are the voters, and must be the same on all of
   * them. Afterwards the stored membership counts.
   */
  readonly members?: Readonly<Record<string, string>> | undefined;
  /** The cluster's name, and with TLS a DNS name of every certificate. Default `store`. */
  readonly cluster?: string | undefined;
  /** Adds this member to the running cluster of the other `members`, and waits until it votes. */
  readonly join?: boolean | undefined;
  /**
   * A user with the root role. `join` needs one if the cluster has authentication enabled, unless
   * it has `tls`. Later starts do not.
   */
  readonly joinUser?: string | undefined;
  /** The password of `joinUser`. It is not stored. */
  readonly joinPassword?: string | undefined;
  /**
   * Whether an empty directory may found a cluster. `members` requires it, unless `join` or
   * `selfHeal` is true; otherwise the default is true. Pass false after the first start, so that a
   * lost directory is an error and not a second, empty cluster. With `members`, true at a later
   * start logs a warning.
   */
  readonly bootstrap?: boolean | undefined;
  /**
   * Lets a member with an empty directory replace its former self, if the others have a quorum. A
   * first start then resolves only once all `members` are being opened.
   */
  readonly selfHeal?: boolean | undefined;
  /** Cancels the opening. It has no effect afterwards. */
  readonly signal?: AbortSignal | undefined;
  /** The election timeout: from 500 ms (`default`), 200 ms (`up`) or 100 ms (`fast`). */
  readonly profile?: 'default' | 'up' | 'fast' | undefined;
  /** Above this size, writes that add data are rejected. Default 2 GiB. */
  readonly quotaBytes?: number | undefined;
  /**
   * How long `keelson undelete` can still read what a compaction drops, counted from the change.
   * That takes at most a quarter of the quota. Default 0.
   */
  readonly undeleteKeptMs?: number | undefined;
  /**
   * Disk space for the log that lagging members catch up from. Default: twice the state, at least
   * 64 MiB, and none without `members`.
   */
  readonly retainedLogBytes?: number | undefined;
  /** A slower request goes to `logger.info`. Default 300 ms, or 100 ms to read or apply. */
  readonly slowRequestMs?: number | undefined;
  /** By default, warnings and errors go to stderr. */
  readonly logger?: RaftLogger | undefined;
}

/** Options of `openStore`. Without `directory`, the store is in memory. */
export type OpenStoreOptions = CommonOptions | DurableOptions;

export const COMMON_RULES: Readonly<Record<keyof CommonOptions, Rule>> = {
  requestTimeoutMs: POSITIVE,
  historyKeptMs: POSITIVE,
};

const HISTORY_KEPT_MS = 5 * 60_000;

/** The retention as a store takes it, where 0 keeps all. */
export function historyKeptMsOf({ historyKeptMs = HISTORY_KEPT_MS }: CommonOptions): number {
  return historyKeptMs === Infinity ? 0 : historyKeptMs;
}
