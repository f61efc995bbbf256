/**
 * Drops all history while the `noSpace` alarm is raised (S27), however compaction is configured.
 * A deleted value takes space until it is compacted, and a full store writes no revisions that
 * would push it out of the retained history. The last seconds are kept: a cache that lost
 * its watch during the deletes would have to list everything again.
 */
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { ServedState } from '../replica-state';
import type { Job } from './scheduler';

export interface AlarmCompactorOptions {
  readonly state: ServedState;
  readonly alarms: () => Alarms;
  readonly logger: Logger;
  readonly isLeader: () => boolean;
  readonly submit: (body: CommandBody) => Promise<unknown>;
}

const KEPT_STEPS = 4;

/** Compacts the history while a NOSPACE alarm is raised. Only the leader proposes. */
export class AlarmCompactor implements Job {
  readonly #options: AlarmCompactorOptions;
  /** The revision at each of the last steps, newest first. */
  #seen: readonly Revision[] = [];

  constructor(options: AlarmCompactorOptions) {
    this.#options = options;
  }

  async step(): Promise<void> {
    const { state, alarms, isLeader } = this.#options;
    const now = state.current.revision();
    const compacted = state.current.compactRevision();
    const revision = this.#seen[KEPT_STEPS - 1];
    this.#seen = [now, ...this.#seen].slice(0, KEPT_STEPS);
    // Under the alarm, compacting the current revision moves the compact revision one above it.
    if (revision === undefined || compacted >= revision + Number(revision === now)) return;
    if (hasAlarm(alarms(), 'noSpace') && isLeader()) await this.#compact(revision);
  }

  async #compact(revision: Revision): Promise<void> {
    const { submit, logger } = this.#options;
    try {
      await submit({ kind: 'compact', revision });
      logger.info('compacted the history because the store is full', { revision });
    } catch (error) {
      if (!isStoreError(error)) throw error;
      if (hasCode(error, 'STORE_COMPACTED')) return;
      logger.warn('automatic compaction failed', { revision, error: error.message });
    }
  }
}
