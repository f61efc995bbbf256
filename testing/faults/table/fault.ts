/** The interface of a fault, which is injected into a running cluster and later healed. */
import type { Random } from '../../../base/ports/random';
import type { FaultyCluster } from '../faulty-cluster';
import type { FaultGroup, FaultName, InjectOptions } from '../injection';

/** The context in which a fault is injected. */
export interface Scene {
  readonly cluster: FaultyCluster;
  /** The leader as last seen, which may be slightly stale. */
  readonly leader: () => string | undefined;
  /** The member and the magnitudes that are not to be drawn. */
  readonly given: Omit<InjectOptions, 'seed'>;
  /** Chooses targets and magnitudes. The stream is fixed by the seed and the fault. */
  readonly random: Random;
}

/** An active fault. */
export interface Ongoing {
  /** What it did: `replica-2 (leader) killed`. */
  readonly what: string;
  readonly targets: readonly string[];
  /** Set if the fault is an action that finishes on its own. */
  readonly done?: Promise<unknown>;
  /** Heals the fault. Once the result is awaited, the cluster only has to catch up. */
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
  return { what, targets, done, heal: () => done };
}

/** A row of a table of faults. The cluster test's own rows have a wider scene and more groups. */
export interface Fault<ItsScene extends Scene = Scene, Group = FaultGroup> {
  /** For example, `kill-leader`. */
  readonly name: string;
  readonly group: Group;
  /** For `--help` and the reference. */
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
  /** Why this machine or this cluster does not allow it; undefined if it does. */
  readonly obstacle?: (cluster: ItsScene['cluster']) => string | undefined;
  readonly begin: (scene: ItsScene) => Ongoing | Promise<Ongoing>;
}

/** A fault that a test can inject by name. */
export interface NamedFault extends Fault {
  readonly name: FaultName;
  /** What `given.member` may name. Absent if the fault chooses its members itself. */
  readonly member?: 'replica' | 'apiserver' | 'any';
  /** The fault that does the same to a given member. */
  readonly forMember?: FaultName;
  /** The magnitudes that it reads from `given`. */
  readonly takes?: readonly Exclude<keyof InjectOptions, 'member' | 'seed'>[];
  /** Set if it needs more replicas than `needsPeers` implies. */
  readonly replicasMin?: number;
  /** Set if its targets exit by themselves, sooner or later. */
  readonly isFatal?: boolean;
}
