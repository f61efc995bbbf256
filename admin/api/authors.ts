/**
 * Completes changes with their authors. An API server knows only the writes that it has served, so
 * a client asks the others too.
 */
import type { AuthorPage, Change } from '../../apiserver/control';
import { LRUCache } from '../../base/bundled/lru-cache';
import type { ControlCalls } from './client';

type Written = Pick<Change, 'author' | 'timeMs'>;

/** As many as an API server keeps. */
const REVISIONS_MAX = 10_000;
/** The time includes the connection, which a lost machine neither accepts nor refuses. */
const TIMEOUT_MS = 3_000;

/** Remembers what it has learned, so that an author stays when its server is slow or gone. */
export class Authors {
  readonly #servers: readonly ControlCalls[];
  readonly #known = new LRUCache<number, Written>({ max: REVISIONS_MAX });
  /** The servers that have not responded since a timeout. */
  readonly #silent = new Set<ControlCalls>();
  readonly #probed = new Set<ControlCalls>();

  constructor(servers: readonly ControlCalls[]) {
    this.#servers = servers;
  }

  /** `source` has sent the changes. A server that fails, or has another store, adds nothing. */
  async complete(source: ControlCalls, changes: readonly Change[]): Promise<readonly Change[]> {
    if (this.#servers.length === 0) return changes;
    for (const { revision, author, timeMs } of changes) {
      if (author !== undefined) this.#known.set(revision, { author, timeMs });
    }
    const wanted = changes.map(({ revision }) => revision).filter((it) => !this.#known.has(it));
    if (wanted.length > 0) await this.#ask(source, wanted);
    return changes.map((change) => ({ ...change, ...this.#known.get(change.revision) }));
  }

  /** Does not wait for a silent server once the others have named every author. */
  async #ask(source: ControlCalls, revisions: readonly number[]): Promise<void> {
    const found = new AbortController();
    const own = this.#read(source, [], found.signal);
    const learn = async (server: ControlCalls): Promise<void> => {
      const [page, ours] = await Promise.all([this.#read(server, revisions, found.signal), own]);
      if (page === undefined || page.cluster !== ours?.cluster) return;
      for (const { revision, ...written } of page.items) this.#known.set(revision, written);
      if (revisions.every((each) => this.#known.has(each))) found.abort();
    };
    await Promise.all(this.#servers.map(learn));
  }

  async #read(
    server: ControlCalls,
    revisions: readonly number[],
    signal: AbortSignal,
  ): Promise<AuthorPage | undefined> {
    if (this.#silent.has(server)) {
      void this.#probe(server);
      return undefined;
    }
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    const page = await fetchAuthors(server, revisions, AbortSignal.any([signal, timeout]));
    if (page === undefined && timeout.aborted) this.#silent.add(server);
    return page;
  }

  /** Finds out whether a silent server is back, with one call at a time. */
  async #probe(server: ControlCalls): Promise<void> {
    if (this.#probed.has(server)) return;
    this.#probed.add(server);
    const page = await fetchAuthors(server, [], AbortSignal.timeout(TIMEOUT_MS));
    this.#probed.delete(server);
    if (page !== undefined) this.#silent.delete(server);
  }
}

/** Undefined after any failure, since a change is of use without its author. */
async function fetchAuthors(
  server: ControlCalls,
  revisions: readonly number[],
  signal: AbortSignal,
): Promise<AuthorPage | undefined> {
  try {
    const query = { revisions: revisions.join() };
    const page = await server.call<AuthorPage>('GET', 'authors', { query, signal });
    return Array.isArray(page.items) ? page : undefined;
  } catch {
    return undefined;
  }
}
