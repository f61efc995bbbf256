/** The interface between the harness and the workloads. */
import type { Random } from '../../../base/ports/random';
import type { Acknowledged } from '../check/wal-check';
import type { RunningCluster } from '../harness/running-cluster';

/** The cluster to load, and how. */
export interface WorkloadsOptions {
  readonly cluster: RunningCluster;
  /** Chooses operations, keys and pauses. */
  readonly random: Random;
  /** `leases` has the clients of `lease-workload.ts`, and few others. */
  readonly workload: 'mixed' | 'leases';
  /** Percentage of the default load: at 50, clients pause twice as long between operations. */
  readonly load: number;
  /** The file to which each record is appended as it happens. */
  readonly historyPath: string;
}

/** The clients started by `startWorkloads(options)`. No fault stops them. */
export interface RunningWorkloads {
  /** The number of requests completed so far, including failed ones. */
  readonly operations: number;
  /** The size of the keys and values that were written so far. */
  readonly writtenBytes: number;
  /** The failed requests so far, counted by error. */
  readonly errors: ReadonlyMap<string, number>;
  /** The latest acknowledged changes. */
  readonly acknowledged: readonly Acknowledged[];
  /** Adds more writers than the cluster can serve, until the result is called. */
  overload(random: Random): () => Promise<void>;
  /**
   * Ends the load once all faults are healed: waits until every watch has caught up, and reads the
   * final state from each server. The history is complete when this resolves; anything that did not
   * arrive in time is missing from it, which the checker reports.
   */
  finish(): Promise<void>;
  /** Stops everything at once. Idempotent. */
  close(): void;
}
