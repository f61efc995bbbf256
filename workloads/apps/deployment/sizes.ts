/**
 * Decides how many replicas each ReplicaSet of a Deployment gets next. Pure.
 *
 * A rollout moves replicas from old ReplicaSets to the current one. Scaling changes their sum, and
 * is recognized by an annotation that records the Deployment's replicas at the last resize.
 */
import {
  isPodTerminal,
  type Deployment,
  type Pod,
  type ReplicaSet,
} from '../../../apiserver/controllers';
import { podCountOf } from '../availability';
import { byAge } from '../order';

/** On a ReplicaSet: the Deployment's replicas when it was last resized. */
export const DESIRED_REPLICAS = 'deployment.kubernetes.io/desired-replicas';
/** On a ReplicaSet: the Deployment's replicas plus its surge, when it was last resized. */
export const MAX_REPLICAS = 'deployment.kubernetes.io/max-replicas';

/** A Deployment with its ReplicaSets. */
export interface Rollout {
  readonly deployment: Deployment;
  /** The ReplicaSet that has the Deployment's template. */
  readonly current: ReplicaSet | undefined;
  /** The Deployment's other ReplicaSets, oldest first. */
  readonly old: readonly ReplicaSet[];
}

/** Returns the Pods that a ReplicaSet controls. */
export type PodsOf = (set: ReplicaSet) => readonly Pod[];

/** New replica counts. A ReplicaSet that is absent stays as it is. */
export type Sizes = ReadonlyMap<ReplicaSet, number>;

/** The replicas that a Deployment wants, and the range that it keeps during a rollout. */
export interface Bounds {
  readonly desired: number;
  readonly totalMax: number;
  readonly availableMin: number;
}

/** Resolves the Deployment's strategy to numbers. */
export function boundsOf({ spec }: Deployment): Bounds {
  const desired = spec.replicas ?? 1;
  const rolling = spec.strategy?.rollingUpdate;
  if (rolling === undefined) return { desired, totalMax: desired, availableMin: desired };
  const surge = podCountOf(rolling.maxSurge, desired, Math.ceil);
  // If both round to 0, the rollout could never start.
  const unavailable =
    podCountOf(rolling.maxUnavailable, desired, Math.floor) || Number(surge === 0);
  return { desired, totalMax: desired + surge, availableMin: Math.max(0, desired - unavailable) };
}

/** All ReplicaSets, the current one last. */
export function setsOf({ current, old }: Rollout): readonly ReplicaSet[] {
  return current === undefined ? old : [...old, current];
}

/** The replicas that the ReplicaSet is asked to have. */
export function sizeOf(set: ReplicaSet): number {
  return set.spec.replicas ?? 1;
}

/** Adds up a count over ReplicaSets. */
export function sum(
  sets: readonly ReplicaSet[],
  countOf: (set: ReplicaSet) => number | undefined,
): number {
  return sets.reduce((total, set) => total + (countOf(set) ?? 0), 0);
}

/** Returns a count from an annotation, which users can set to anything. */
export function annotatedCount(set: ReplicaSet, key: string): number | undefined {
  const text = set.metadata.annotations?.[key] ?? '';
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Whether the Deployment's replicas have changed since an active ReplicaSet was resized. */
export function isScaling(rollout: Rollout): boolean {
  const { desired } = boundsOf(rollout.deployment);
  return setsOf(rollout).some(
    (set) => sizeOf(set) > 0 && (annotatedCount(set, DESIRED_REPLICAS) ?? desired) !== desired,
  );
}

/** The available replicas, capped at the size: after a scale-down, the status may lag behind. */
function availableOf(set: ReplicaSet): number {
  return Math.min(set.status.availableReplicas ?? 0, sizeOf(set));
}

function emptied(sets: readonly ReplicaSet[]): Sizes {
  return new Map(sets.filter((set) => sizeOf(set) > 0).map((set) => [set, 0]));
}

/** The size to which the current ReplicaSet can go now, or with which it is created. */
export function reachableSize(rollout: Rollout): number {
  const { desired, totalMax } = boundsOf(rollout.deployment);
  const size = rollout.current === undefined ? 0 : sizeOf(rollout.current);
  const room = Math.max(0, totalMax - sum(setsOf(rollout), sizeOf));
  return Math.min(desired, size + room);
}

/** The next step of a rolling update: grow the current ReplicaSet, or else shrink old ones. */
export function rollingSizes(rollout: Rollout, current: ReplicaSet): Sizes {
  const reachable = reachableSize(rollout);
  if (reachable !== sizeOf(current)) return new Map([[current, reachable]]);
  const { availableMin } = boundsOf(rollout.deployment);
  const sizes = new Map<ReplicaSet, number>();
  const shrink = (budget: number, floorOf: (set: ReplicaSet) => number): void => {
    let left = budget;
    for (const set of rollout.old) {
      const size = sizes.get(set) ?? sizeOf(set);
      const taken = Math.min(left, size - floorOf(set));
      if (taken <= 0) continue;
      sizes.set(set, size - taken);
      left -= taken;
    }
  };
  // Unavailable replicas go first, or a broken revision would block its own repair. Enough of them
  // stay to reach the minimum, should they recover while the current revision does not.
  shrink(sum(rollout.old, sizeOf) + availableOf(current) - availableMin, availableOf);
  shrink(sum(setsOf(rollout), availableOf) - availableMin, () => 0);
  return sizes;
}

/** Whether an old ReplicaSet may still have a running Pod, terminating ones included. */
export function hasOldPods({ old }: Rollout, podsOf: PodsOf): boolean {
  return old.some(
    (set) =>
      sizeOf(set) + set.status.replicas > 0 ||
      !podsOf(set).every(isPodTerminal) ||
      (set.status.observedGeneration ?? 0) < (set.metadata.generation ?? 0),
  );
}

/** The next step of the Recreate strategy: no new Pod starts until all old ones have stopped. */
export function recreateSizes(rollout: Rollout, podsOf: PodsOf): Sizes {
  const { current, old, deployment } = rollout;
  if (current === undefined || hasOldPods(rollout, podsOf)) return emptied(old);
  const { desired } = boundsOf(deployment);
  return new Map(sizeOf(current) === desired ? [] : [[current, desired]]);
}

/** Follows a change of the Deployment's replicas, without advancing the rollout. */
export function scaledSizes(rollout: Rollout): Sizes {
  const { deployment, current, old } = rollout;
  const { desired } = boundsOf(deployment);
  const active = setsOf(rollout).filter((set) => sizeOf(set) > 0);
  if (active.length <= 1) {
    const only = active[0] ?? setsOf(rollout).at(-1);
    const isDue = only !== undefined && (sizeOf(only) !== desired || isScaling(rollout));
    return new Map(isDue ? [[only, desired]] : []);
  }
  const isSaturated =
    current !== undefined &&
    [sizeOf(current), availableOf(current), annotatedCount(current, DESIRED_REPLICAS)].every(
      (count) => count === desired,
    );
  if (isSaturated || desired === 0) return emptied(isSaturated ? old : active);
  if (deployment.spec.strategy?.type !== 'Recreate') return proportionalSizes(deployment, active);
  return new Map(active.map((set) => [set, sizeOf(set)]));
}

/** Each ReplicaSet keeps its share of the allowed total. The largest takes the rounding error. */
function proportionalSizes(deployment: Deployment, active: readonly ReplicaSet[]): Sizes {
  const { totalMax } = boundsOf(deployment);
  let left = totalMax - sum(active, sizeOf);
  const isGrowing = left > 0;
  // Among equals, the newest grows first and the oldest shrinks first.
  const sets = active.toSorted(
    (a, b) => sizeOf(b) - sizeOf(a) || byAge(a, b) * (isGrowing ? -1 : 1),
  );
  const changes = sets.map((set) => {
    const totalBefore = annotatedCount(set, MAX_REPLICAS) ?? deployment.status.replicas ?? 0;
    if (left === 0 || totalBefore === 0) return 0;
    const share = Math.round((sizeOf(set) * totalMax) / totalBefore) - sizeOf(set);
    const change = isGrowing ? Math.min(share, left) : Math.max(share, left);
    left -= change;
    return change;
  });
  return new Map(
    sets.map((set, index) => {
      const change = (changes[index] ?? 0) + (index === 0 ? left : 0);
      return [set, Math.max(0, sizeOf(set) + change)];
    }),
  );
}
