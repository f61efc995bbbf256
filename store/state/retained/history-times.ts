/** Keeps a state's timeline current: when revisions were applied, and the bytes they added. */
import type { Clock } from '../../../base/ports/clock';
import type { KeyIndex } from '../../mvcc';
import { notAfter, shifted, startingAfter, thinned } from '../../timeline';
import { withPeriod, type Period, type Timeline } from '../../timeline';
import { wholeMs } from './open-retained';

/** The revisions that bound a state's history. */
export interface HistoryBounds {
  readonly retainedRevision: number;
  readonly compactRevision: number;
  readonly revision: number;
}

/** From this much, a difference between the wall clock and the monotonic clock is a step. */
const STEP_MS_MIN = 2_000;

/** The timeline of one state, and how much of it is stored. */
export class HistoryTimes {
  readonly #clock: Clock | undefined;
  readonly #history: KeyIndex['history'];
  #timeline: Timeline;
  #clockOffsetMs: number;
  #savedRevision: number;
  #savedMs = -Infinity;

  constructor(clock: Clock | undefined, stored: Timeline, { history }: KeyIndex) {
    this.#history = history;
    this.#clock = clock;
    this.#timeline = stored;
    this.#savedRevision = this.#last.revision;
    this.#clockOffsetMs = this.#offsetMs;
  }

  /** The periods that have ended. */
  get periods(): Timeline {
    return this.#timeline;
  }

  get nowMs(): number {
    return wholeMs(this.#clock);
  }

  /** Whether a period has ended, or the clock has stepped, since the timeline was stored. */
  get hasUnsaved(): boolean {
    return this.#last.revision > this.#savedRevision;
  }

  get sinceSavedMs(): number {
    return Math.abs(this.nowMs - this.#savedMs);
  }

  /** Ends the last period at the current revision, and forgets those that are removed. */
  endPeriod({ retainedRevision, compactRevision, revision }: HistoryBounds): Timeline {
    const timeMs = this.nowMs;
    let timeline = notAfter(this.#afterClockStep(), timeMs);
    if (revision > this.#last.revision) {
      const history = this.#history;
      const bytes = history.bytesFrom(this.#last.revision + 1) - history.bytesFrom(revision + 1);
      timeline = withPeriod(timeline, { revision, timeMs, bytes });
      timeline = thinned(timeline, timeMs, compactRevision);
    }
    return (this.#timeline = startingAfter(timeline, retainedRevision));
  }

  /** Called when {@link periods} are written. */
  saved(): void {
    this.#savedRevision = this.#last.revision;
    this.#savedMs = this.nowMs;
  }

  #afterClockStep(): Timeline {
    const stepMs = this.#offsetMs - this.#clockOffsetMs;
    this.#clockOffsetMs += stepMs;
    if (Math.abs(stepMs) < STEP_MS_MIN) return this.#timeline;
    this.#savedRevision = 0;
    return shifted(this.#timeline, stepMs);
  }

  get #offsetMs(): number {
    return this.nowMs - Math.floor(this.#clock?.monotonicMs() ?? 0);
  }

  get #last(): Period {
    return this.#timeline.at(-1) as Period;
  }
}
