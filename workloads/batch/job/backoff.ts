/** How long a Job waits before it replaces a failed Pod: 10 s, doubling up to 10 minutes. */
import { backoff } from '../../../base/backoff';
import type { Pod } from '../../../apiserver/controllers';
import { finishedAtMs, isTracked, outcomeOf } from './pods';
import { attemptsBefore, type Progress } from './progress';

const DELAY_MS = { first: 10_000, max: 600_000 };

/**
 * A Job's failures since its last success. It outlives deleted Pods, and after a restart it is
 * rebuilt from those that remain.
 */
export interface FailureStreak {
  readonly failures: number;
  /** When the next Pod may be created. */
  readonly retryAtMs: number;
  /** The uids of the existing Pods that it accounts for. */
  readonly seen: ReadonlySet<string>;
}

/** The streak of a Job without finished Pods. */
export const NO_FAILURES: FailureStreak = { failures: 0, retryAtMs: 0, seen: new Set() };

/** Adds the Pods that have finished since `streak`. */
export function extendStreak(streak: FailureStreak, { job, pods }: Progress): FailureStreak {
  // A deleted Pod without the finalizer was surplus, and the Job itself stopped it.
  const finished = pods.filter(
    (pod) =>
      outcomeOf(job, pod) !== undefined &&
      (isTracked(pod) || pod.metadata.deletionTimestamp === undefined),
  );
  const ends = finished
    .filter((pod) => !streak.seen.has(pod.metadata.uid))
    .map((pod) => ({ atMs: finishedAtMs(pod), isFailure: outcomeOf(job, pod) === 'failed' }))
    .sort((a, b) => a.atMs - b.atMs || Number(a.isFailure) - Number(b.isFailure));
  let { failures, retryAtMs } = streak;
  for (const { atMs, isFailure } of ends) {
    failures = isFailure ? failures + 1 : 0;
    retryAtMs = isFailure ? atMs + delayMs(failures) : 0;
  }
  return { failures, retryAtMs, seen: new Set(finished.map((pod) => pod.metadata.uid)) };
}

/** With `backoffLimitPerIndex`: when the successor of a failed Pod may be created. */
export function indexRetryAtMs(predecessor: Pod | undefined): number {
  if (predecessor === undefined) return 0;
  return finishedAtMs(predecessor) + delayMs(attemptsBefore(predecessor) + 1);
}

function delayMs(failures: number): number {
  return backoff(DELAY_MS, failures - 1);
}
