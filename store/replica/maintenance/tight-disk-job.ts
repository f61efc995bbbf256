/**
 * Takes space back from background work before clients' writes run out of it (S78). The table check
 * keeps merged tables for some seconds, and a backup or a scan keeps them until it ends.
 */
import type { Logger } from '../../../base/ports/logger';
import type { ServedState } from '../replica-state';
import type { Job } from './scheduler';

/** Looks at the spare space in each step. */
export class TightDiskJob implements Job {
  readonly #state: ServedState;
  readonly #logger: Logger;

  constructor(state: ServedState, logger: Logger) {
    this.#state = state;
    this.#logger = logger;
  }

  async step(): Promise<void> {
    const state = this.#state.current;
    if ((await state.reclaimer.spareBytes()) >= state.tuning.spareBytes) return;
    const pinnedBytes = await state.checks.mergedFiles().catch((error: unknown) => {
      // The files of a replaced state are being deleted.
      if (state === this.#state.current) throw error;
      return 0;
    });
    const spareBytes = await state.reclaimer.lastingSpareBytes();
    if (pinnedBytes <= Math.max(spareBytes, state.tuning.reclaim.spareBytes)) return;
    const cause = `it keeps ${pinnedBytes} bytes of replaced tables on a disk that is nearly full`;
    // A peer that lacks the state matters more, as long as writes have their share.
    const ended = state.exports.closeAll(cause, { sparesPeers: spareBytes >= 0 });
    if (ended > 0) this.#logger.warn('ended a backup, scan or transfer', { cause });
    state.reclaimer.freeUnpinned();
  }
}
