/**
 * The embedded stores behind one interface. Each syncs a write before it acknowledges it. The peers
 * are no dependencies, so the parts of their types that are used are declared here.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Keelson from '../../runtime/store-entry';

/** An open store. A method may return its result or a promise of it. */
export interface Store {
  get(key: string): unknown;
  set(key: string, value: unknown): unknown;
  setAll(keys: readonly string[], value: unknown): unknown;
  /** Reads a number and writes the next one, atomically. */
  increment(key: string): unknown;
  /** The decoded entries whose keys start with `k`. */
  list(): readonly unknown[] | Promise<readonly unknown[]>;
  close(): unknown;
}

const TIMEOUT_MS = 60_000;

const next = (count: unknown): number => Number(count ?? 0) + 1;

async function openKeelson(exported: unknown, directory: string): Promise<Store> {
  const { openStore } = exported as typeof Keelson;
  const store = await openStore({ directory, shared: true, requestTimeoutMs: TIMEOUT_MS });
  const view = store.values('/v/');
  return {
    get: (key) => view.get(key),
    set: (key, value) => view.set(key, value),
    setAll: (keys, value) =>
      store.transaction((tx) => keys.forEach((key) => tx.set(view, key, value))),
    increment: (key) => view.update(key, next),
    list: () => view.list({ prefix: 'k' }),
    close: () => store.close(),
  };
}

interface Sqlite {
  exec(sql: string): void;
  prepare(sql: string): {
    run(...parameters: string[]): void;
    get(key: string): { v: string } | undefined;
    all(): { k: string; v: string }[];
  };
  transaction(run: (step: () => void) => void): { immediate(step: () => void): void };
  close(): void;
}

function openSqlite(exported: unknown, path: string): Store {
  const Database = exported as new (path: string, options: object) => Sqlite;
  const db = new Database(path, { timeout: TIMEOUT_MS });
  db.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL');
  db.exec('CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v TEXT) WITHOUT ROWID');
  const read = db.prepare('SELECT v FROM kv WHERE k = ?');
  const write = db.prepare('REPLACE INTO kv VALUES (?, ?)');
  const scan = db.prepare("SELECT k, v FROM kv WHERE k >= 'k' AND k < 'l' ORDER BY k");
  const transaction = db.transaction((step) => step());
  const get = (key: string): unknown => JSON.parse(read.get(key)?.v ?? 'null');
  const set = (key: string, value: unknown): void => write.run(key, JSON.stringify(value));
  return {
    get,
    set,
    setAll: (keys, value) => transaction.immediate(() => keys.forEach((key) => set(key, value))),
    increment: (key) => transaction.immediate(() => set(key, next(get(key)))),
    list: () => scan.all().map(({ k, v }) => ({ key: k, value: JSON.parse(v) as unknown })),
    close: () => db.close(),
  };
}

interface Lmdb {
  get(key: string): unknown;
  put(key: string, value: unknown): Promise<boolean>;
  putSync(key: string, value: unknown): void;
  transaction(run: () => void): Promise<void>;
  getRange(range: object): Iterable<unknown>;
  close(): Promise<void>;
}

function openLmdb(exported: unknown, path: string): Store {
  const { open } = exported as { open: (options: object) => Lmdb };
  const db = open({ path, encoding: 'json', overlappingSync: false });
  return {
    get: (key) => db.get(key),
    set: (key, value) => db.put(key, value),
    setAll: (keys, value) => Promise.all(keys.map((key) => db.put(key, value))),
    increment: (key) => db.transaction(() => db.putSync(key, next(db.get(key)))),
    list: () => [...db.getRange({ start: 'k', end: 'l' })],
    close: () => db.close(),
  };
}

interface DenoAtomic {
  check(entry: object): DenoAtomic;
  set(key: [string], value: unknown): DenoAtomic;
  commit(): Promise<{ ok: boolean }>;
}

interface DenoKv {
  get(key: [string]): Promise<{ value: unknown }>;
  set(key: [string], value: unknown): Promise<unknown>;
  atomic(): DenoAtomic;
  list(range: object, options: object): AsyncIterable<unknown>;
  close(): void;
}

async function openDenoKv(exported: unknown, path: string): Promise<Store> {
  const kv = await (exported as { openKv(path: string): Promise<DenoKv> }).openKv(path);
  return {
    get: async (key) => (await kv.get([key])).value,
    set: (key, value) => kv.set([key], value),
    setAll: (keys, value) => keys.reduce((tx, key) => tx.set([key], value), kv.atomic()).commit(),
    async increment(key) {
      for (;;) {
        try {
          const old = await kv.get([key]);
          if ((await kv.atomic().check(old).set([key], next(old.value)).commit()).ok) return;
        } catch (error) {
          // Deno KV does not wait for a writer in another process.
          if (!String(error).includes('database is locked')) throw error;
          await sleep(1);
        }
      }
    },
    async list() {
      const entries = [];
      const range = { start: ['k'], end: ['l'] };
      for await (const entry of kv.list(range, { batchSize: 500 })) entries.push(entry);
      return entries;
    },
    close: () => kv.close(),
  };
}

/** Opens a store at a path, given the exports of the module of this name. */
export const OPENERS = {
  '@deno/kv': openDenoKv,
  'better-sqlite3': openSqlite,
  lmdb: openLmdb,
  'keelson/store': openKeelson,
} as const;

/** What a program imports to use a store. */
export type StoreModule = keyof typeof OPENERS;
