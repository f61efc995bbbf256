/** Keeps a state's timeline current: when revisions were applied, and the bytes they added. */
import type { Clock } from '../../../base/ports/clock';
import { bytesBetween, notAfter, shifted, startingAfter, thinned } from '../../timeline';
import { withBytes, withPeriod, type Period, type Timeline } from '../../timeline';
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
  #timeline: Timeline;
  /** What the revisions after the last period have added. */
  #newBytes = 0;
  #clockOffsetMs: number;
  #savedRevision: number;
  #savedMs = -Infinity;

  constructor(clock: Clock | undefined, stored: Timeline) {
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

  /** The uncompressed size of the history that the revisions after this one have added. */
  bytesAfter(revision: number): number {
    return bytesBetween(this.#timeline, revision, Infinity) + this.#newBytes;
  }

  /** Counts history for a revision, which may be long past. */
  add(revision: number, bytes: number): void {
    if (revision > this.#last.revision) this.#newBytes += bytes;
    else this.#timeline = withBytes(this.#timeline, revision, bytes);
  }

  /** Ends the last period at the current revision, and forgets those that are removed. */
  endPeriod({ retainedRevision, compactRevision, revision }: HistoryBounds): Timeline {
    const timeMs = this.nowMs;
    let timeline = notAfter(this.#afterClockStep(), timeMs);
    if (revision > this.#last.revision) {
      timeline = withPeriod(timeline, { revision, timeMs, bytes: this.#newBytes });
      timeline = thinned(timeline, timeMs, compactRevision);
      this.#newBytes = 0;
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
