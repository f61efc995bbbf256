/** The interface of a fault, which is injected into a running cluster and later healed. */
import type { Random } from '../../../base/ports/random';
import type { Observer } from '../../../cluster-test/fault-injection/harness/observer';
import type { TestCluster } from '../../../cluster-test/fault-injection/harness/test-cluster';
import type { FaultGroup } from '../../../cluster-test/fault-injection/harness/time-line';
import type { RunningWorkloads } from '../../../cluster-test/fault-injection/load';

/** The context in which a fault is injected. */
export interface Scene {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  readonly workloads: RunningWorkloads;
  /** Chooses targets and magnitudes. The stream is fixed by the seed and the fault. */
  readonly random: Random;
  /** Adds to a count of what was checked, which shows that a check had something to judge. */
  readonly count: (what: string, more?: number) => void;
}

/** An active fault. */
export interface Ongoing {
  /** What it did: `replica-2 (leader) killed`. */
  readonly what: string;
  readonly targets: readonly string[];
  /**
   * Heals the fault. Once the result is awaited, the cluster only has to catch up. That holds too
   * if it rejects with a `Violation`.
   */
  readonly heal: () => unknown;
}

/** Wraps an action that finishes on its own. Healing waits for it. */
export function underway(
  done: Promise<unknown>,
  what: string,
  targets: readonly string[],
): Ongoing {
  // A failure is reported by `heal`, and must not be an unhandled rejection before that.
  done.catch(() => undefined);
  return { what, targets, heal: () => done };
}

/** An entry in the catalogue. */
export interface Fault {
  /** For example, `kill-leader`. */
  readonly name: string;
  readonly group: FaultGroup;
  /** For `--help`. */
  readonly summary: string;
  /** The minimum and maximum duration. */
  readonly lastsMs: readonly [least: number, most: number];
  /**
   * Set if the fault destroys data on a minority, which is all that the cluster tolerates, or has
   * several steps. It then starts only when all members are healthy, and overlaps no other fault.
   */
  readonly isAlone?: boolean;
  /** Set if a single replica cannot meet it, or cannot be expected to survive it. */
  readonly needsPeers?: boolean;
  /** Set if it uses `cluster.disks`, which slow the replicas down a little. */
  readonly usesDisks?: boolean;
  /** Set if it calls `cluster.preempt`. */
  readonly usesNativePauses?: boolean;
  /** A limit on descriptors. It holds for the whole run, since a process reads it at its start. */
  readonly openFilesMax?: number;
  /** Why this machine or this cluster does not allow it; undefined if it does. */
  readonly obstacle?: (cluster: TestCluster) => string | undefined;
  readonly begin: (scene: Scene) => Ongoing | Promise<Ongoing>;
}
