/**
 * The age of continue tokens (K13). Kubernetes compacts every five minutes, which ends them. The
 * cache's history has no such end while a resource is idle, so it times its paginated lists. A
 * token holds only a revision, so all lists at one revision share the age of the latest.
 */
import { LRUCache } from '../../base/bundled/lru-cache';
import { utf8 } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import type { Kv, Revision } from '../../store/index';

/** How many revisions' ages are remembered. A forgotten revision starts again at age 0. */
const REVISIONS_MAX = 256;
/** A key outside the objects' prefix, which is written and deleted to advance the revision. */
const SCRATCH_KEY = utf8('expired_token_key');

/** When the paginated lists of one resource began. */
export class TokenAges {
  readonly #clock: Clock;
  #startedMs: LRUCache<number, number> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that a list's first page, at this revision, has a continue token. */
  start(revision: number): void {
    this.#startedMs ??= new LRUCache({ max: REVISIONS_MAX });
    this.#startedMs.set(revision, this.#clock.monotonicMs());
  }

  /** The age of a revision's tokens. A token of another API server ages from its first use here. */
  ageMs(revision: number): number {
    const startedMs = this.#startedMs?.get(revision);
    if (startedMs !== undefined) return this.#clock.monotonicMs() - startedMs;
    this.start(revision);
    return 0;
  }
}

/**
 * Moves an idle store past a revision, as the write of Kubernetes' compactor does. Otherwise the
 * list that replaces an expired one would have the same revision, and revive its token.
 */
export async function leaveRevision(kv: Kv, revision: number): Promise<void> {
  if ((await kv.currentRevision()) > revision) return;
  const put = await kv.optimisticPut(SCRATCH_KEY, utf8(String(revision)), 0 as Revision);
  if (put.succeeded) await kv.optimisticDelete(SCRATCH_KEY, put.revision);
}
