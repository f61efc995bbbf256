/**
 * Periodic compaction: keeps history for a duration (5 min by default) or a number of revisions.
 * Every member samples the current revision over time, so that a new leader can continue at once,
 * but only the leader proposes. Time affects only what is proposed, never its effect (S2).
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';

/** The retention settings and dependencies of an {@link AutoCompactor}. */
export interface AutoCompactorOptions {
  readonly clock: Clock;
  readonly keptMs: number;
  /** Instead of `keptMs`: the number of revisions to keep before the current one. */
  readonly keptRevisions?: number | undefined;
  /** With `keptMs`: this many revisions stay whatever their age. */
  readonly keptRevisionsMin?: number | undefined;
  /** The time between compactions. Default: a tenth of `keptMs`, or 10 s with `keptRevisions`. */
  readonly everyMs?: number | undefined;
  readonly logger: Logger;
  readonly isLeader: () => boolean;
  readonly revision: () => Revision;
  readonly compactRevision: () => Revision;
  readonly compact: (revision: Revision) => Promise<unknown>;
  /** Called with an error that is not a store error, and must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

/**
 * How often the revision is noted per `everyMs`, or else per kept period. History outlasts that
 * period by about a tenth.
 */
const NOTES_PER_PERIOD = 10;
/** How often revisions are counted by default. */
const COUNT_EVERY_MS = 10_000;

/** Proposes compactions. */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  #notes: { readonly atMs: number; readonly revision: Revision }[] = [];
  #cancel: Cancel | undefined;
  #isProposing = false;
  #dueMs = 0;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    // As in etcd, the first compaction then comes one period after the start.
    if (options.everyMs !== undefined) this.#look();
    this.#schedule();
  }

  stop(): void {
    this.#cancel?.();
  }

  #schedule(): void {
    const { clock, keptMs, keptRevisions, everyMs } = this.#options;
    const isCounting = keptRevisions !== undefined;
    const waitMs = isCounting
      ? (everyMs ?? COUNT_EVERY_MS)
      : (everyMs ?? keptMs) / NOTES_PER_PERIOD;
    this.#cancel = clock.after(waitMs, () => {
      if (isCounting) this.#count(keptRevisions);
      else this.#look();
      this.#schedule();
    });
  }

  #count(keptRevisions: number): void {
    const { isLeader, revision, compactRevision } = this.#options;
    const target = (revision() - keptRevisions) as Revision;
    if (isLeader() && target > compactRevision()) void this.#propose(target);
  }

  #look(): void {
    const { clock, keptMs, isLeader, revision, compactRevision } = this.#options;
    const nowMs = clock.monotonicMs();
    const old = this.#notes.filter((note) => note.atMs <= nowMs - keptMs);
    this.#notes = this.#notes.filter((note) => note.atMs > nowMs - keptMs);
    this.#notes.push({ atMs: nowMs, revision: revision() });
    const last = old.at(-1);
    if (last === undefined) return;
    const { keptRevisionsMin = 0 } = this.#options;
    const newest = revision() - keptRevisionsMin;
    const target = Math.min(last.revision, newest) as Revision;
    if (target <= compactRevision() || !isLeader() || nowMs < this.#dueMs) {
      // Keep the sample, to compact there once this member is the leader and that is due.
      if (target > compactRevision()) this.#notes.unshift(last);
      return;
    }
    void this.#propose(target);
  }

  async #propose(target: Revision): Promise<void> {
    if (this.#isProposing) return;
    this.#isProposing = true;
    const { logger, clock, everyMs = 0 } = this.#options;
    const startMs = clock.monotonicMs();
    try {
      await this.#options.compact(target);
      this.#dueMs = startMs + everyMs;
      logger.debug('compacted', { revision: target });
    } catch (error) {
      if (!isStoreError(error)) this.#options.fail(error);
      // Another client may already have compacted further. Other failures are retried next time.
      else if (!hasCode(error, 'STORE_COMPACTED')) {
        logger.warn('automatic compaction failed', { revision: target, error: error.message });
      }
    } finally {
      this.#isProposing = false;
    }
  }
}
