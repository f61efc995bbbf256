/** Decides which Pods a Job creates or deletes next. */
import { isPodReady, type Draft, type Pod } from '../../../apiserver/controllers';
import { indexRetryAtMs, type FailureStreak } from './backoff';
import { ruleOn } from './failure-policy';
import {
  awaitsTermination,
  earlierFailures,
  indexOf,
  newIndexedPod,
  newPod,
  type IndexFailures,
} from './pods';
import { indexesOf, type Progress } from './progress';
import { recordedVerdict, verdictOf } from './verdict';

/** The next step. Deleted Pods do not count as failures. */
export type PodPlan =
  | { readonly kind: 'create'; readonly pods: readonly Draft<Pod>[] }
  | { readonly kind: 'delete'; readonly pods: readonly Pod[] }
  | { readonly kind: 'wait'; readonly untilMs: number };

/** Bounds one reconcile, so that a large Job does not hold up its status or other Jobs. */
const PODS_AT_ONCE_MAX = 500;
const NOTHING: PodPlan = { kind: 'wait', untilMs: Infinity };

/** Plans for a Job that is not finished. */
export function planPods(progress: Progress, streak: FailureStreak, nowMs: number): PodPlan {
  const { job, active, terminating } = progress;
  if (recordedVerdict(job) !== undefined) return deletion(active);
  // A new verdict is recorded first, because deleting Pods would change its evidence.
  if (verdictOf(progress, nowMs) !== undefined) return NOTHING;
  if (job.metadata.deletionTimestamp !== undefined) return NOTHING;
  const wanted = wantedCount(progress);
  const surplus = surplusPods(progress, wanted);
  if (surplus.length > 0) return deletion(surplus);
  const occupying = awaitsTermination(job) ? [...active, ...terminating] : active;
  const count = Math.min(wanted - occupying.length, PODS_AT_ONCE_MAX);
  if (count <= 0) return NOTHING;
  if (job.spec.backoffLimitPerIndex === undefined && nowMs < streak.retryAtMs) {
    return { kind: 'wait', untilMs: streak.retryAtMs };
  }
  if (progress.isIndexed) return planIndexes(progress, { occupying, count, nowMs });
  return { kind: 'create', pods: Array<Draft<Pod>>(count).fill(newPod(job)) };
}

function deletion(pods: readonly Pod[]): PodPlan {
  return { kind: 'delete', pods: pods.slice(0, PODS_AT_ONCE_MAX) };
}

function wantedCount({ job, succeeded, active }: Progress): number {
  const { suspend, parallelism = 1, completions } = job.spec;
  if (suspend === true) return 0;
  // The first success of a work queue says that it is empty, and the other Pods may finish.
  if (completions === undefined) return succeeded > 0 ? active.length : parallelism;
  return Math.max(0, Math.min(parallelism, completions - succeeded));
}

/** The Pods beyond `wanted`, and those with an invalid or repeated index. The least advanced go. */
function surplusPods({ job, active, isIndexed }: Progress, wanted: number): Pod[] {
  if (!isIndexed && active.length <= wanted) return [];
  const kept = new Set<number>();
  return active.toSorted(mostAdvancedFirst).filter((pod, position) => {
    const place = isIndexed ? indexOf(job, pod) : position;
    if (place === undefined || kept.has(place) || kept.size >= wanted) return true;
    kept.add(place);
    return false;
  });
}

function mostAdvancedFirst(a: Pod, b: Pod): number {
  const stage = (pod: Pod): number =>
    [Boolean(pod.spec.nodeName), pod.status.phase === 'Running', isPodReady(pod)].filter(Boolean)
      .length;
  const byAge = a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp);
  return stage(b) - stage(a) || byAge;
}

function planIndexes(
  progress: Progress,
  { occupying, count, nowMs }: { occupying: readonly Pod[]; count: number; nowMs: number },
): PodPlan {
  const { job, succeededIndexes, failedIndexes, predecessors } = progress;
  const taken = succeededIndexes.union(failedIndexes).with(indexesOf(job, occupying));
  const pending = taken.firstMissing(count, job.spec.completions ?? 0);
  const retryAtMs = (index: number): number => indexRetryAtMs(predecessors.get(index));
  const due = pending.filter((index) => retryAtMs(index) <= nowMs);
  if (due.length === 0) return { kind: 'wait', untilMs: Math.min(...pending.map(retryAtMs)) };
  const pods = due.map((index) => newIndexedPod(job, index, failuresOf(progress, index)));
  return { kind: 'create', pods };
}

function failuresOf({ job, predecessors }: Progress, index: number): IndexFailures {
  const predecessor = predecessors.get(index);
  if (predecessor === undefined) return { counted: 0, ignored: 0 };
  const { counted, ignored } = earlierFailures(predecessor);
  return ruleOn(job, predecessor).action === 'Ignore'
    ? { counted, ignored: ignored + 1 }
    : { counted: counted + 1, ignored };
}
