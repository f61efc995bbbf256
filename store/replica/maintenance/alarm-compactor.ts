/**
 * Compacts as much history as clears the `noSpace` alarm (S27), however compaction is configured.
 * A deleted value takes space until it is compacted, and a full store writes no revisions that
 * would push it out of the history. If the live keys alone are too much, all history stays. So do
 * the last seconds: a cache that lost its watch during the deletes would have to list everything.
 */
import { hasCode } from '../../../base/error';
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { ServedState } from '../replica-state';
import type { FillMeter } from './fill-meter';
import type { Job } from './scheduler';

export interface AlarmCompactorOptions {
  readonly memberId: string;
  readonly state: ServedState;
  readonly meter: FillMeter;
  readonly alarms: () => Alarms;
  readonly logger: Logger;
  readonly submit: (body: CommandBody) => Promise<unknown>;
}

const KEPT_STEPS = 4;

/** The member that has raised the alarm proposes, since only it knows its capacity. */
export class AlarmCompactor implements Job {
  readonly #options: AlarmCompactorOptions;
  /** The revision at each of the last steps, newest first. */
  #seen: readonly Revision[] = [];

  constructor(options: AlarmCompactorOptions) {
    this.#options = options;
  }

  async step(): Promise<void> {
    const { memberId, state, meter, alarms } = this.#options;
    const oldRevision = this.#seen[KEPT_STEPS - 1] ?? 0;
    this.#seen = [state.current.revision(), ...this.#seen].slice(0, KEPT_STEPS);
    if (!hasAlarm(alarms(), 'noSpace', memberId)) return;
    const needed = (await meter.measure())?.revisionClearing();
    if (needed === undefined || needed <= state.current.compactRevision()) return;
    // Under the alarm, compacting the current revision moves the compact revision one above it.
    const revision = Math.min(needed, state.current.revision()) as Revision;
    if (revision <= oldRevision) await this.#compact(revision);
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
