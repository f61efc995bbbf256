/** The store's limits. Each is tested at the limit and one beyond. */
export const STORE_LIMITS = {
  /** By default, operations of a transaction and its longest nested path, as etcd counts them. */
  operationsPerTxnMax: 128,
  /** Levels of transactions inside a transaction. The log's codec reads no more. */
  txnDepthMax: 128,
  /**
   * Operations in all branches together, or twice a raised `operationsPerTxnMax`. Bounds each
   * member's work; etcd has no such limit.
   */
  operationsInAllMax: 1_024,
  /** Keys that a transaction that writes may compare, read, or delete with their values. */
  rangeKeysPerTxnMax: 500_000,
  /** What it may read of those ranges. Later entries, and so reads, wait for that. */
  readBytesPerTxnMax: 256 * 1024 * 1024,
  /** What it may return, and what it may overwrite. Every member holds that in memory. */
  heldBytesPerTxnMax: 64 * 1024 * 1024,
  /** By default, the total size of one request, including keys and values. */
  requestBytesMax: 1_572_864,
  keyBytesMax: 64 * 1024,
  /** A list response is truncated at this size, and sets `more`. */
  listBytesMax: 4 * 1024 * 1024,
  leaseTtlSecondsMax: 9_000_000_000,
  /** Bytes queued for a slow watcher before it has to catch up from the engine. */
  watchQueueBytesMax: 8 * 1024 * 1024,
  watchQueueBatchesMax: 128,
  /** With more than this waiting for admission, busy clients' writes are rejected. */
  queuedWriteBytesMax: 256 * 1024 * 1024,
} as const;

/** The limits that a member may set: etcd's `--max-request-bytes` and `--max-txn-ops`. */
export interface RequestLimits {
  readonly requestBytesMax: number;
  readonly operationsPerTxnMax: number;
}

/** The most that a member may set. Every member can apply and store this much. */
export const HIGHEST_LIMITS: RequestLimits = {
  requestBytesMax: 10 * 1024 * 1024,
  operationsPerTxnMax: 10_000,
};

/** The compares of all nested transactions together. No entry of the log has room for more. */
export const COMPARES_IN_ALL_MAX = 256 * 1024;

/**
 * The messages, or the keys and values, that a member decodes of one request. The largest
 * transaction has fewer, at three for each compare. Two bytes of input can become an object of 100.
 */
export const REQUEST_ITEMS_MAX = 3.25 * COMPARES_IN_ALL_MAX;

/** A lock's default TTL. A renewal after a third leaves time for a failover in any profile. */
export const LOCK_TTL_SECONDS = 15;

/**
 * The TTL of a lock that lasts while its process lives: 31 years. It also marks such a lease in the
 * store, so it must never change.
 */
export const LIFELONG_TTL_SECONDS = 999_999_937;

/** What a restore adds to the revision by default: more than a cluster writes after a backup. */
export const BUMP_REVISION = 1_000_000_000;
