/** What a fault is: it begins, it is healed, and in between the cluster has to cope. */
import type { Random } from '../../base/ports/random';
import type { Observer } from '../harness/observer';
import type { TestCluster } from '../harness/test-cluster';
import type { FaultGroup } from '../harness/time-line';

/** Where a fault happens. */
export interface Scene {
  readonly cluster: TestCluster;
  readonly observer: Observer;
  /** Chooses victims and sizes; the same stream for the same fault of the same seed. */
  readonly random: Random;
}

/** A fault in force. */
export interface Ongoing {
  /** What it did: `replica-2 (leader) killed`. */
  readonly what: string;
  readonly targets: readonly string[];
  /**
   * Ends it. What it returns is awaited: then nothing of the fault is left but what the cluster has
   * to catch up with.
   */
  readonly heal: () => unknown;
}

/** One line of the catalogue. */
export interface Fault {
  /** `kill-leader` */
  readonly name: string;
  readonly group: FaultGroup;
  /** For `--help`. */
  readonly summary: string;
  /** The least and the most time in force. */
  readonly lastsMs: readonly [least: number, most: number];
  /**
   * It takes data away from a minority, as much as the cluster can bear, or has several steps: no
   * other fault is in force then, and all members are well when it begins.
   */
  readonly isAlone?: boolean;
  /** Why this machine or this cluster does not allow it; undefined if it does. */
  readonly obstacle?: (cluster: TestCluster) => string | undefined;
  readonly begin: (scene: Scene) => Ongoing | Promise<Ongoing>;
}
