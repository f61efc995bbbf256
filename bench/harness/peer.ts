/** A store under measurement: three running servers and a client. */

/** A key and its value. */
export type Pair = readonly [key: Uint8Array, value: Uint8Array];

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
  close(): Promise<void>;
}
