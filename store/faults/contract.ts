/** Faults of the store's requests, and findings about its clients, as users see them. */

type OneOrMore<T> = T | readonly T[];

/** What a request does. A transaction is a `txn` only if none of the first four describes it. */
export type StoreOperation =
  'get' | 'list' | 'put' | 'delete' | 'txn' | 'watch' | 'grant' | 'keep-alive' | 'revoke';

/** All given fields must match. A list matches if any of its values does. */
export interface StoreMatch {
  /** `write` is any request that may change a key, and `read` any other request for keys. */
  readonly operation?: OneOrMore<StoreOperation | 'read' | 'write'>;
  /** The request names a key that starts with this, or a range that can hold such a key. */
  readonly prefix?: OneOrMore<string>;
  /** A link's name, a user, or a certificate's common name. Exact, or a prefix followed by `*`. */
  readonly client?: OneOrMore<string>;
}

/** The kinds of mistakes that are found in the requests of the store's clients. */
export const STORE_FINDING_KINDS = [
  'write-without-lock',
  'watch-gap',
  'compacted-watch-repeated',
  'repeated-write',
  'retry-without-pause',
] as const;

/** One client's mistake. */
export interface StoreFinding {
  readonly kind: (typeof STORE_FINDING_KINDS)[number];
  readonly client: string;
  /** The key, or the start of the range. */
  readonly key: string;
  /** One sentence that names the client and the key. */
  readonly message: string;
  readonly remedy: string;
  /** How often it happened. */
  readonly count: number;
  /** When it was last seen, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The requests and changes that show it, oldest first. They quote no value. */
  readonly evidence: readonly string[];
}

/** A lock or a leadership that a client holds. */
export interface HeldLock {
  readonly client: string;
  /** What the contenders queue under or compete for. */
  readonly name: string;
  /** The holder's key. */
  readonly key: string;
  readonly leaseId: string;
  readonly ttlSeconds: number;
}
