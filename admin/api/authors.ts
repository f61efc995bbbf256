/**
 * Completes changes with their authors. An API server knows only the writes that it has served, so
 * a client asks the others too.
 */
import type { AuthorPage, Change } from '../../apiserver/control';
import { LRUCache } from '../../base/bundled/lru-cache';
import { CommandError } from '../../base/failure';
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
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    const signal = AbortSignal.any([found.signal, timeout]);
    const read = (server: ControlCalls, asked: readonly number[]) =>
      server
        .call<AuthorPage>('GET', 'authors', { query: { revisions: asked.join() }, signal })
        .catch((error: unknown) => {
          if (error instanceof CommandError || signal.aborted) return undefined;
          throw error;
        });
    const own = read(source, []);
    const learn = async (server: ControlCalls): Promise<void> => {
      const [page, ours] = await Promise.all([read(server, revisions), own]);
      if (page === undefined || page.cluster !== ours?.cluster) return;
      for (const { revision, ...written } of page.items) this.#known.set(revision, written);
      if (revisions.every((each) => this.#known.has(each))) found.abort();
    };
    await Promise.all(this.#servers.map(learn));
  }
}
