/** What a harness sees of the clients that work on its cluster. */
import type { Random } from '../../base/ports/random';
import type { RunningCluster } from '../harness/running-cluster';

/** What the clients work on. */
export interface WorkloadsOptions {
  readonly cluster: RunningCluster;
  /** Chooses operations, keys and pauses. */
  readonly random: Random;
  /** Percent: with 50, clients rest twice as long between two things. */
  readonly load: number;
  /** The file that gets every record, as it happens. */
  readonly historyPath: string;
}

/** Clients at work, from `startWorkloads(options)` on; no fault ends them. */
export interface RunningWorkloads {
  /** Requests that ended until now, good or bad. */
  readonly operations: number;
  /** Failed requests until now, by what their clients were told. */
  readonly errors: ReadonlyMap<string, number>;
  /**
   * Ends the load when all faults are healed: waits until every watch has delivered everything, and
   * reads the final state from each server. The history is complete when this resolves; what did
   * not come in time is missing there, and the judge will say so.
   */
  finish(): Promise<void>;
  /** Ends everything at once. May be called twice. */
  close(): void;
}
