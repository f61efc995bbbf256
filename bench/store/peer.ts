/** A store under measurement: three running servers and a client. */

/** A key and its value. */
export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** What a list gave. */
export interface Listed {
  readonly pairs: number;
  /** Of the whole range, whatever the limit. */
  readonly total: number;
}

/** Watches that were opened together. */
export interface Watches {
  /** Resolves when they are said to have all events up to now: one request at a time. */
  progress(): Promise<void>;
}

/** One running cluster of three servers and a client to it. */
export interface StorePeer {
  readonly name: string;
  readonly version: string;
  /** The servers' processes now; the load generator is not among them. */
  pids(): readonly number[];
  /** Writes a key, acknowledged when it is durable on a majority. */
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  /** Writes all in one transaction. */
  putAll(pairs: readonly Pair[]): Promise<void>;
  /** A linearizable read of one key; fails if it is missing, so that no one measures misses. */
  get(key: Uint8Array): Promise<void>;
  /** A linearizable read of the first `limit` keys with `prefix` (0: all), with their total. */
  list(prefix: Uint8Array, limit: number): Promise<Listed>;
  /** Opens `count` watches of a prefix; resolves when all of them are served. */
  watch(prefix: Uint8Array, count: number, onEvents: (count: number) => void): Promise<Watches>;
  /** Forgets all history before the present; the work itself may follow. */
  compact(): Promise<void>;
  /** Kills all servers at once and starts them again. */
  restart(): Promise<void>;
  close(): Promise<void>;
}
