/** When Pods count as available, and how many a rollout may add or take away. Pure. */
import { conditionOf, isPodReady, type Pod, type Requeue } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';

/** A Pod is available once it has been ready for `minReadySeconds`. */
export interface Availability {
  readonly minReadySeconds: number;
  readonly nowMs: number;
}

/** Returns when the Pod became ready; undefined if it is not ready or does not say. */
export function readySinceMs(pod: Pod): number | undefined {
  const ready = conditionOf(pod, 'Ready');
  return ready?.status === 'True' ? parseTime(ready.lastTransitionTime ?? '') : undefined;
}

/** Infinity if waiting does not make the Pod available. */
function availableFromMs(pod: Pod, minReadySeconds: number): number {
  return (readySinceMs(pod) ?? Infinity) + minReadySeconds * 1000;
}

/** Whether the Pod has been ready for long enough. */
export function isAvailable(pod: Pod, { minReadySeconds, nowMs }: Availability): boolean {
  return minReadySeconds === 0 ? isPodReady(pod) : availableFromMs(pod, minReadySeconds) <= nowMs;
}

/** Returns the time until the next Pod becomes available; Infinity if none will. */
export function untilAvailableMs(pods: Iterable<Pod>, availability: Availability): number {
  const { minReadySeconds, nowMs } = availability;
  let soonestMs = Infinity;
  if (minReadySeconds === 0) return soonestMs;
  for (const pod of pods) {
    const waitMs = availableFromMs(pod, minReadySeconds) - nowMs;
    if (waitMs > 0) soonestMs = Math.min(soonestMs, waitMs);
  }
  return soonestMs;
}

/** The result of a reconcile that is due again after `waitMs`, which may be Infinity. */
export function requeueAfter(waitMs: number): Requeue | undefined {
  return waitMs === Infinity ? undefined : { requeueAfterMs: waitMs };
}

/** Resolves a `maxSurge` or `maxUnavailable`: a number, or a percentage of `total`. */
export function podCountOf(
  value: number | string | undefined,
  total: number,
  round: (share: number) => number,
): number {
  if (typeof value !== 'string') return value ?? 0;
  return round((Number.parseInt(value, 10) * total) / 100);
}
