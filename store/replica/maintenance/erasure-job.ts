/**
 * Logs `defragmented` once an erasure is complete. After the rewrite, a backup, a check or any
 * other reader may still pin the tables that it has replaced, and keep an erased value on disk.
 * So may the files of a transfer, and the WAL has the entry that wrote the value. Copies that were
 * put aside stay, so it names them instead.
 */
import { backoff } from '../../../base/backoff';
import { mark } from '../../../base/mark';
import type { Logger } from '../../../base/ports/logger';
import type { StateStore } from '../../state';
import type { ServedState } from '../replica-state';
import type { EraseLog, FindOtherCopies } from './other-copies';
import type { Job, StepControl } from './scheduler';

/** The pauses between attempts. Each ends in a flush, and a backup can last an hour. */
const RETRY_MS = { first: 100, max: 60_000 } as const;
/** From this attempt on, after about 6 s, the wait is worth a line in the log. */
const LOGGED_ATTEMPT = 6;
/** The most paths in the line about the wait. */
const LOGGED_PATHS_MAX = 5;

const WAITS_FOR_READER = 'erased data stays until a backup, scan or transfer ends';
const WAITS_FOR_LOG =
  'erased data stays in the WAL until its peers have caught up, and the disk has room for a segment';

/** The line in place of `defragmented`, whose word it must not contain: scripts search for that. */
export const COPIES_REMAIN =
  'erased data may remain in copies that were put aside: delete them, unless you need them';

/** The state whose erasures an {@link ErasureJob} reports. */
export interface ErasureOptions {
  readonly state: ServedState;
  readonly logger: Logger;
  /** Absent if the state is the member's only data. */
  readonly otherCopies?: FindOtherCopies;
  /** Absent if the state has no log. */
  readonly eraseLog?: EraseLog;
}

/** Waits for the files that a rewrite has replaced, and erases the log. */
export class ErasureJob implements Job {
  readonly #state: ServedState;
  readonly #logger: Logger;
  readonly #otherCopies: FindOtherCopies;
  readonly #eraseLog: EraseLog;
  #due: { readonly of: StateStore; readonly revision: number } | undefined;

  constructor({ state, logger, otherCopies, eraseLog }: ErasureOptions) {
    this.#eraseLog = eraseLog ?? (() => () => Promise.resolve([]));
    this.#otherCopies = otherCopies ?? (() => Promise.resolve({ temporary: [], kept: [] }));
    this.#state = state;
    this.#logger = logger;
  }

  /** The current state's live tables now lack all that was replaced below `revision`. */
  rewritten(revision: number): void {
    this.#due = { of: this.#state.current, revision };
  }

  isDue(): boolean {
    return this.#due !== undefined;
  }

  async step({ pause }: StepControl): Promise<void> {
    const { of: state, revision } = this.#due ?? {};
    this.#due = undefined;
    if (!this.#isCurrent(state)) return;
    const { reclaimer } = state;
    let { location } = reclaimer;
    let { temporary: files, kept } = await this.#leftBy(state);
    const advanceLog = this.#eraseLog();
    let segments = await advanceLog();
    for (let attempt = 0; files.length + segments.length > 0; attempt++) {
      if (files.length > 0) mark('erasure waits for a reader');
      if (attempt === LOGGED_ATTEMPT) {
        this.#logWait(WAITS_FOR_READER, files);
        this.#logWait(WAITS_FOR_LOG, segments);
      }
      await pause(backoff(RETRY_MS, attempt));
      if (!this.#isCurrent(state)) return;
      if (segments.length > 0) {
        // Only entries that the state holds durably can go (R40).
        await state.flush();
        segments = await advanceLog();
        if (!this.#isCurrent(state)) return;
      }
      if (files.length === 0) continue;
      await reclaimer.deleteUnpinned();
      const listed = reclaimer.location;
      const left = await this.#leftBy(state);
      const remaining = left.temporary;
      kept = left.kept;
      // An engine that has moved names its whole old directory instead (S66).
      const hasMoved = location !== reclaimer.location;
      files = hasMoved ? remaining : files.filter((file) => remaining.includes(file));
      location = listed;
    }
    if (!this.#isCurrent(state)) return;
    mark('state rewritten for erasure');
    if (kept.length === 0) this.#logger.info('defragmented', { revision });
    else this.#logger.warn(COPIES_REMAIN, { revision, paths: kept.join(', ') });
  }

  #logWait(message: string, files: readonly string[]): void {
    if (files.length === 0) return;
    const paths = files.slice(0, LOGGED_PATHS_MAX).join(', ');
    this.#logger.info(message, { files: files.length, paths });
  }

  async #leftBy({ reclaimer }: StateStore): ReturnType<FindOtherCopies> {
    const replaced = await reclaimer.replacedFiles();
    const { temporary, kept } = await this.#otherCopies(reclaimer.location);
    return { temporary: [...replaced, ...temporary], kept };
  }

  #isCurrent(state: StateStore | undefined): state is StateStore {
    if (state === this.#state.current) return true;
    this.#logger.warn(
      'a snapshot has replaced the state before its erasure ended: repeat the defrag',
    );
    return false;
  }
}
