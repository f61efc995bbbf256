/** The input of a report, and the summary that it returns for the terminal. */
import type { Verdict } from '../check/verdict';
import type { TimeLine } from '../harness/time-line';
import type { History } from '../history/record';

/** Everything recorded about a run. */
export interface ReportedRun {
  readonly timeLine: TimeLine;
  readonly history: History;
  readonly verdict: Verdict;
}

/** The longest time without a successful write during a fault or the recovery from it. */
export interface FaultAvailability {
  /** `FaultSpan.name` */
  readonly fault: string;
  readonly longestGapMs: number;
}
