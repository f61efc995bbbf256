/** What a search asks of one run. */
import type { Baseline } from './baseline';
import type { Plan } from './plans';
import type { Recording } from './recording';
import type { Scenario } from './scenario';

/** How to run a scenario. */
export interface RunRequest {
  readonly scenario: Scenario;
  /** Without one, the run waits out the patience after each step. */
  readonly baseline?: Baseline;
  /** Absent in a clean run. */
  readonly plan?: Plan;
  /** Adds `retryDelay` to the patience, once the plan has disturbed the run. */
  readonly isReplay?: boolean;
  /** Makes it a clean run, in which the response to the plan's write is merely late. */
  readonly isDelayOnly?: boolean;
  /** Gives a clean run the timing of the plans that disturb this step. */
  readonly focusStep?: number;
  /** Ends a clean run in this step, after as long a wait as a replay's. */
  readonly lingerStep?: number;
  /** Called as each step begins, with 0 for the start. */
  readonly onStep?: (step: number) => void;
  /** Called when the recording is over. The operator runs until it resolves. */
  readonly beforeStop?: () => Promise<unknown>;
}

/** Runs a scenario once, on one job's server. */
export type RunScenario = (request: RunRequest) => Promise<Recording>;
