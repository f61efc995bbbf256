/** The result types of `judge(history)`. */
import type { HistoryRecord } from '../history/record';

/** A violated guarantee, with its evidence. */
export interface Breach {
  /** The guarantee, as a sentence. */
  readonly rule: string;
  /** A self-contained description of what happened. */
  readonly what: string;
  /** The few records that show it, in time order. */
  readonly records: readonly HistoryRecord[];
}

/** The result of a run. */
export interface Verdict {
  /** The first few breaches of each rule; empty if all guarantees held. */
  readonly breaches: readonly Breach[];
  /** False if the history is truncated, in which case only the recorded part was checked. */
  readonly isComplete: boolean;
  /** Counts of what was checked, for the report: `writes`, `reads`, `watch events`, … */
  readonly counts: Readonly<Record<string, number>>;
}
