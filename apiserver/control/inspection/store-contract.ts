/** The routes that `keelson ui` serves from the store. Keys are text as `key-text.ts` writes it. */

/** Each route's query parameters and response. */
export interface StoreRoutes {
  'store/load': { query: object; response: StoreReport };
  'store/usage': { query: { prefix: string; separator: string }; response: StoreReport };
  'store/history': { query: { key: string; before?: string }; response: StoreReport };
  /** The only one that returns a value. */
  'store/value': { query: { key: string; revision: number }; response: { lines: string[] } };
}

/** Text, a count, a size, or what leads to a key's history, a prefix's usage or a value. */
export type Cell =
  | string
  | number
  | { readonly bytes: number }
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly value: StoreRoutes['store/value']['query'] };

/** The content of a view. */
export interface StoreReport {
  readonly summary: string;
  readonly warnings: readonly string[];
  /** Tables by title, whose rows have cells by heading. */
  readonly tables: Readonly<Record<string, readonly Readonly<Record<string, Cell>>[]>>;
  /** Set if a history may have older revisions: pass it as `before`. */
  readonly next?: number | undefined;
}

/** What the page is connected to. */
export interface UiTarget {
  /** The API server's URL, or else where the store is. */
  readonly url: string;
  /** The values for the parameter `server`; empty unless there are several API servers. */
  readonly servers: readonly string[];
  readonly hasApi: boolean;
  readonly hasStore: boolean;
}
