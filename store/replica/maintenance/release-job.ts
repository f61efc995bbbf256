/** Releases retained history when it is old enough, or when its space or memory is needed (S71). */
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { FILLED, type StateStore } from '../../state';
import { revisionBy } from '../../timeline';
import type { ServedState } from '../replica-state';
import type { FillMeter } from './fill-meter';
import { FREE_SHARE } from './reclaim-rule';
import type { Job } from './scheduler';

/** The limits and dependencies of a {@link ReleaseJob}. */
export interface ReleaseJobOptions {
  readonly state: ServedState;
  readonly meter: FillMeter;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly undeleteKeptMs: number;
  readonly quotaBytes: number;
  readonly hasLeader: () => boolean;
  /** The member's own commit index ends with its log, however far behind that is. */
  readonly clusterCommitIndex: () => number;
}

const QUOTA_SHARE = 0.25;
const LOG_EVERY_MS = 60 * 60_000;

/** Each step also ends a period of the timeline. */
export class ReleaseJob implements Job {
  readonly #options: ReleaseJobOptions;
  #nextLogMs = 0;
  /** The cluster's commit index at the previous step, if the member had a leader. */
  #earlierIndex = Infinity;

  constructor(options: ReleaseJobOptions) {
    this.#options = options;
  }

  async step(): Promise<void> {
    const { clock, undeleteKeptMs } = this.#options;
    const state = this.#options.state.current;
    const { retainer } = state;
    if (this.#isCurrent(state)) retainer.noteCurrent();
    const expired = revisionBy(retainer.timeline(), clock.wallMs() - undeleteKeptMs);
    const oldest = Math.max(expired, retainer.retainedRevision);
    const fitting = oldest < state.compactRevision() ? await this.#oldestFitting(state) : 0;
    await retainer.release(Math.max(expired, fitting));
    if (fitting > oldest) this.#releasedEarly(state);
  }

  /** A busy member is always some entries behind, so the previous step's index is enough. */
  #isCurrent(state: StateStore): boolean {
    const { hasLeader, clusterCommitIndex } = this.#options;
    const earlierIndex = this.#earlierIndex;
    this.#earlierIndex = hasLeader() ? clusterCommitIndex() : Infinity;
    return hasLeader() && state.applied().index >= Math.min(earlierIndex, clusterCommitIndex());
  }

  async #oldestFitting(state: StateStore): Promise<number> {
    const { quotaBytes, meter } = this.#options;
    const free = await state.reclaimer.lastingSpareBytes();
    const fill = await meter.measure();
    if (fill === undefined || state !== this.#options.state.current) return 0;
    const room = FILLED * quotaBytes - fill.dataBytes;
    const diskRoom = FREE_SHARE * (free - state.tuning.retained.reserveBytes);
    const bytesMax = Math.max(0, Math.min(QUOTA_SHARE * quotaBytes, room, diskRoom));
    const { history } = state.index;
    const compactRevision = state.compactRevision();
    const forBytes = history.revisionLeaving(history.bytesFrom(compactRevision) + bytesMax);
    const firstKept = Math.max(forBytes, fill.indexRevision(FILLED) ?? Infinity);
    return firstKept >= compactRevision ? compactRevision : firstKept - 1;
  }

  #releasedEarly({ retainer }: StateStore): void {
    const { clock, logger } = this.#options;
    mark('retained history gave way');
    if (clock.monotonicMs() < this.#nextLogMs) return;
    this.#nextLogMs = clock.monotonicMs() + LOG_EVERY_MS;
    logger.info(
      'keeping deleted data for less than the set time, to spare the quota, the memory or the disk',
      {
        reachSeconds: Math.round((clock.wallMs() - retainer.reachMs()) / 1_000),
      },
    );
  }
}
