/**
 * How far a Job has come, from its status and its Pods. A finished Pod is counted exactly once,
 * although no write covers both it and the Job:
 *
 *   1. its uid is added to `status.uncountedTerminatedPods`
 *   2. its tracking finalizer is removed
 *   3. the uid is replaced by an increment of `succeeded` or `failed`
 *
 * A success of an Indexed Job needs no uid, because adding an index to a set can be repeated.
 */
import { isPodActive, isPodTerminal, type Job, type Pod } from '../../../apiserver/controllers';
import { ruleOn } from './failure-policy';
import { IndexSet } from './index-set';
import { earlierFailures, indexOf, isTracked, outcomeOf } from './pods';

/** A Job with what its Pods show, whether or not its status has recorded that yet. */
export interface Progress {
  readonly job: Job;
  readonly isIndexed: boolean;
  readonly pods: readonly Pod[];
  readonly active: readonly Pod[];
  readonly terminating: readonly Pod[];
  /** The Pods before step 1, running or not, except those with an invalid index. */
  readonly unrecorded: readonly Pod[];
  readonly succeeded: number;
  readonly failed: number;
  readonly succeededIndexes: IndexSet;
  readonly failedIndexes: IndexSet;
  /**
   * With `backoffLimitPerIndex`, the last failed Pod of each index that awaits another attempt. It
   * keeps its finalizer until its successor exists, as the only record of the index's failures.
   */
  readonly predecessors: ReadonlyMap<number, Pod>;
}

/** Reads a Job and the Pods that it controls. */
export function progressOf(job: Job, pods: readonly Pod[]): Progress {
  const { spec, status } = job;
  const isIndexed = spec.completionMode === 'Indexed';
  const { succeeded: successUids = [], failed: failureUids = [] } =
    status.uncountedTerminatedPods ?? {};
  const recorded = new Set([...successUids, ...failureUids]);
  const unrecorded = pods.filter(
    (pod) =>
      isTracked(pod) &&
      !recorded.has(pod.metadata.uid) &&
      (!isIndexed || indexOf(job, pod) !== undefined),
  );
  const successes = unrecorded.filter((pod) => outcomeOf(job, pod) === 'succeeded');
  const failures = unrecorded.filter((pod) => outcomeOf(job, pod) === 'failed');
  const active = pods.filter(isPodActive);
  const indexes = indexProgress(job, { successes, failures, active });
  const counted = failures.filter((pod) => ruleOn(job, pod).action !== 'Ignore');
  return {
    job,
    isIndexed,
    pods,
    active,
    terminating: pods.filter((pod) => !isPodActive(pod) && !isPodTerminal(pod)),
    unrecorded,
    succeeded: isIndexed
      ? indexes.succeededIndexes.size
      : (status.succeeded ?? 0) + successUids.length + successes.length,
    failed: (status.failed ?? 0) + failureUids.length + counted.length,
    ...indexes,
  };
}

/** The valid indexes of some Pods. */
export function indexesOf(job: Job, pods: readonly Pod[]): number[] {
  return pods.flatMap((pod) => indexOf(job, pod) ?? []);
}

/** How many Pods of its index ran before this one. */
export function attemptsBefore(pod: Pod): number {
  const { counted, ignored } = earlierFailures(pod);
  return counted + ignored;
}

function indexProgress(
  job: Job,
  pods: Readonly<Record<'successes' | 'failures' | 'active', readonly Pod[]>>,
): Pick<Progress, 'succeededIndexes' | 'failedIndexes' | 'predecessors'> {
  const { completions = 0, completionMode, backoffLimitPerIndex } = job.spec;
  const limit = completionMode === 'Indexed' ? completions : 0;
  const failedBefore = IndexSet.parse(job.status.failedIndexes, limit);
  const succeededIndexes = IndexSet.parse(job.status.completedIndexes, limit).with(
    indexesOf(job, pods.successes).filter((index) => index < limit && !failedBefore.has(index)),
  );
  const predecessors = new Map<number, Pod>();
  if (backoffLimitPerIndex === undefined) {
    return { succeededIndexes, failedIndexes: failedBefore, predecessors };
  }
  const lastAttempts = pods.failures.filter((pod) => {
    const { action } = ruleOn(job, pod);
    const isExhausted = earlierFailures(pod).counted >= backoffLimitPerIndex;
    return action === 'FailIndex' || (action !== 'Ignore' && isExhausted);
  });
  const failedIndexes = failedBefore.with(
    indexesOf(job, lastAttempts).filter((index) => !succeededIndexes.has(index)),
  );
  const taken = succeededIndexes.union(failedIndexes).with(indexesOf(job, pods.active));
  for (const pod of pods.failures.toSorted((a, b) => attemptsBefore(a) - attemptsBefore(b))) {
    const index = indexOf(job, pod);
    if (index !== undefined && !taken.has(index)) predecessors.set(index, pod);
  }
  return { succeededIndexes, failedIndexes, predecessors };
}
