/**
 * Logs `defragmented` once an erasure is complete. After the rewrite, a backup, a check or any
 * other reader may still pin the tables that it has replaced, and keep an erased value on disk.
 */
import { backoff } from '../../../base/backoff';
import { mark } from '../../../base/mark';
import type { Logger } from '../../../base/ports/logger';
import type { StateStore } from '../../state';
import type { ServedState } from '../replica-state';
import type { Job, StepControl } from './scheduler';

/** The pauses between attempts. Each ends in a flush, and a backup can last an hour. */
const RETRY_MS = { first: 100, max: 60_000 } as const;
/** From this attempt on, after about 6 s, the wait is worth a line in the log. */
const LOGGED_ATTEMPT = 6;

/** Waits for the files that a rewrite has replaced. */
export class ErasureJob implements Job {
  readonly #state: ServedState;
  readonly #logger: Logger;
  #due: { readonly of: StateStore; readonly revision: number } | undefined;

  constructor(state: ServedState, logger: Logger) {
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
    let files = await reclaimer.replacedFiles();
    for (let attempt = 0; files.length > 0; attempt++) {
      mark('erasure waits for a reader');
      if (attempt === LOGGED_ATTEMPT) {
        this.#logger.info('erased data stays until a backup or scan ends', { files: files.length });
      }
      await pause(backoff(RETRY_MS, attempt));
      if (!this.#isCurrent(state)) return;
      await reclaimer.deleteUnpinned();
      const listed = reclaimer.location;
      const remaining = await reclaimer.replacedFiles();
      // An engine that has moved names its whole old directory instead (S66).
      const hasMoved = location !== reclaimer.location;
      files = hasMoved ? remaining : files.filter((file) => remaining.includes(file));
      location = listed;
    }
    mark('state rewritten for erasure');
    this.#logger.info('defragmented', { revision });
  }

  #isCurrent(state: StateStore | undefined): state is StateStore {
    if (state === this.#state.current) return true;
    this.#logger.warn(
      'a snapshot has replaced the state before its erasure ended: repeat the defrag',
    );
    return false;
  }
}
