/**
 * The store's own compactor: history is kept for a while (5 min by default), or for a number of
 * revisions, and then forgotten.
 * Every member notes which revision was current when, so that a new leader can go on at once; the
 * leader alone proposes. Time decides only what is proposed, never what applying it does (S2).
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';

/** What a compactor is made of. */
export interface AutoCompactorOptions {
  readonly clock: Clock;
  readonly keptMs: number;
  /** In place of `keptMs`: so many revisions before the current one are kept. */
  readonly keptRevisions?: number | undefined;
  /** With `keptMs`: this many revisions stay whatever their age. */
  readonly keptRevisionsMin?: number | undefined;
  readonly logger: Logger;
  readonly isLeader: () => boolean;
  readonly revision: () => Revision;
  readonly compactRevision: () => Revision;
  readonly compact: (revision: Revision) => Promise<unknown>;
  /** Told of what is not a failure of the store's table: the process must end (R95). */
  readonly fail: (error: unknown) => void;
}

/** Notes per kept period: history is kept for between 1 and 1.1 periods. */
const NOTES_PER_PERIOD = 10;
/** How often revisions are counted. */
const COUNT_EVERY_MS = 10_000;

/** Proposes compactions. */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;
  #notes: { readonly atMs: number; readonly revision: Revision }[] = [];
  #cancel: Cancel | undefined;
  #isProposing = false;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
    this.#schedule();
  }

  stop(): void {
    this.#cancel?.();
  }

  #schedule(): void {
    const { clock, keptMs, keptRevisions } = this.#options;
    const isCounting = keptRevisions !== undefined;
    this.#cancel = clock.after(isCounting ? COUNT_EVERY_MS : keptMs / NOTES_PER_PERIOD, () => {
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
    if (target <= compactRevision() || !isLeader()) {
      // Kept in mind: a leader that comes to office now compacts there with its next look.
      if (target > compactRevision()) this.#notes.unshift(last);
      return;
    }
    void this.#propose(target);
  }

  async #propose(target: Revision): Promise<void> {
    if (this.#isProposing) return;
    this.#isProposing = true;
    const { logger } = this.#options;
    try {
      await this.#options.compact(target);
      logger.debug('compacted', { revision: target });
    } catch (error) {
      if (!isStoreError(error)) this.#options.fail(error);
      // Somebody else compacted further: just as well. All else is tried again at the next look.
      else if (!hasCode(error, 'STORE_COMPACTED')) {
        logger.warn('automatic compaction failed', { revision: target, error: error.message });
      }
    } finally {
      this.#isProposing = false;
    }
  }
}
