/** Faults as the cluster test has them: they may also use its workloads and checkers. */
import type * as table from '../../../testing/faults/table/fault';
import type { Observer } from '../harness/observer';
import type { TestCluster } from '../harness/test-cluster';
import type { FaultGroup } from '../harness/time-line';
import type { RunningWorkloads } from '../load';

/** The context in which a fault is injected. */
export interface Scene extends table.Scene {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly workloads: RunningWorkloads;
  /** Adds to a count of what was checked, which shows that a check had something to judge. */
  readonly count: (what: string, more?: number) => void;
}

/** An entry in the catalogue. If its healing rejects with a `Violation`, it is still healed. */
export interface Fault extends table.Fault<Scene, FaultGroup> {
  /** Set if it calls `cluster.preempt`. */
  readonly usesNativePauses?: boolean;
  /** A limit on descriptors. It holds for the whole run, since a process reads it at its start. */
  readonly openFilesMax?: number;
}
