/**
 * Drops all history while the `noSpace` alarm is raised (S27), however compaction is configured.
 * A deleted value takes space until it is compacted, and a full store writes no revisions that
 * would push it out of the retained history. The last seconds are kept: a cache that lost
 * its watch during the deletes would list everything again, and lose that too.
 */
import { hasCode } from '../../../base/error';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { hasAlarm, type Alarms } from '../../alarm';
import type { CommandBody } from '../../command';
import { isStoreError } from '../../errors';
import type { Revision } from '../../kv';

export interface AlarmCompactorOptions {
  readonly state: { revision(): Revision; compactRevision(): Revision };
  readonly alarms: () => Alarms;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly isLeader: () => boolean;
  readonly submit: (body: CommandBody) => Promise<unknown>;
  /** Called with an error that must end the process (R95). */
  readonly fail: (error: unknown) => void;
}

const INTERVAL_MS = 1_000;
const KEPT_INTERVALS = 4;

/** Checks every second until it is stopped. Only the leader proposes. */
export class AlarmCompactor {
  readonly #options: AlarmCompactorOptions;
  readonly #stop = new AbortController();

  constructor(options: AlarmCompactorOptions) {
    this.#options = options;
    this.#run().catch(options.fail);
  }

  stop(): void {
    this.#stop.abort();
  }

  async #run(): Promise<void> {
    const { state, alarms, clock, isLeader } = this.#options;
    const { signal } = this.#stop;
    /** The revision at each of the last checks, newest first. */
    for (let seen: readonly Revision[] = []; ;) {
      await delay(clock, INTERVAL_MS, signal);
      if (signal.aborted) return;
      const now = state.revision();
      const revision = seen[KEPT_INTERVALS - 1];
      const isIdle = revision === now;
      seen = [now, ...seen].slice(0, KEPT_INTERVALS);
      // Under the alarm, compacting the current revision moves the compact revision one above it.
      if (revision === undefined || state.compactRevision() >= revision + Number(isIdle)) continue;
      if (hasAlarm(alarms(), 'noSpace') && isLeader()) await this.#compact(revision);
    }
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
