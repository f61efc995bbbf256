/** Computes a Job's next status, and which Pods may lose their finalizer once it is stored. */
import {
  conditionOf,
  isPodReady,
  type Job,
  type JobCondition,
  type JobStatus,
  type Pod,
} from '../../../apiserver/controllers';
import type { FeatureGates } from '../../../apiserver/features';
import { formatTime } from '../../../apiserver/machinery/time';
import type { Notice } from '../../notices';
import { ruleOn } from './failure-policy';
import { isTracked, outcomeOf } from './pods';
import type { Progress } from './progress';
import { recordedVerdict, startedAtMs, verdictOf, type Verdict } from './verdict';

/** What to write, in this order. */
export interface StatusPlan {
  readonly status: JobStatus;
  /** The Event about a new condition. */
  readonly notice: Notice | undefined;
  readonly released: readonly Pod[];
}

/** A change of the conditions. */
interface Transition {
  readonly condition: Pick<JobCondition, 'type' | 'status' | 'reason' | 'message'>;
  readonly notice?: Notice;
}

/** Keeps the uids in the status below 20 kB. */
const RELEASED_AT_ONCE_MAX = 500;

/** Plans for a Job that is not finished. */
export function planStatus(progress: Progress, nowMs: number, gates: FeatureGates): StatusPlan {
  const { job, active, terminating } = progress;
  const verdict = verdictOf(progress, nowMs);
  const released = releasable(progress, verdict).slice(0, RELEASED_AT_ONCE_MAX);
  const transition = verdict === undefined ? suspension(job) : ending(progress, verdict);
  const now = formatTime(nowMs);
  // The start time may change only in the write that marks the Job as resumed.
  const mayStart = job.status.startTime === undefined || transition?.condition.status === 'False';
  const startMs = mayStart ? startedAtMs(job, nowMs) : undefined;
  const clearsStart =
    transition?.condition.reason === 'JobSuspended' &&
    gates.isEnabled('MutableSchedulingDirectivesForSuspendedJobs');
  const status: JobStatus = {
    ...job.status,
    ...counters(progress, new Set(released), verdict),
    active: active.length,
    ready: active.filter(isPodReady).length,
    terminating: terminating.length,
    ...(startMs === undefined ? {} : { startTime: formatTime(startMs) }),
    ...(clearsStart && { startTime: undefined }),
    ...(transition && { conditions: withCondition(job, transition.condition, now) }),
    ...(transition?.condition.type === 'Complete' && { completionTime: now }),
  };
  return { status, notice: transition?.notice, released };
}

function releasable({ job, pods, predecessors }: Progress, verdict: Verdict | undefined): Pod[] {
  const tracked = pods.filter(isTracked);
  if (verdict !== undefined || job.metadata.deletionTimestamp !== undefined) return tracked;
  const held = new Set(predecessors.values());
  return tracked.filter((pod) => outcomeOf(job, pod) !== undefined && !held.has(pod));
}

/** Steps 1 and 3 of counting a Pod; see `progress.ts`. */
function counters(
  { job, pods, unrecorded, isIndexed, succeededIndexes, failedIndexes }: Progress,
  released: ReadonlySet<Pod>,
  verdict: Verdict | undefined,
): JobStatus {
  const tracked = new Set(pods.filter(isTracked).map((pod) => pod.metadata.uid));
  const countsAs = (pod: Pod): string | undefined => {
    // The Pods that still run when a Job fails are failures too.
    const outcome =
      outcomeOf(job, pod) ?? (verdict?.type === 'FailureTarget' ? 'failed' : undefined);
    if (outcome === 'succeeded') return isIndexed ? undefined : outcome;
    return ruleOn(job, pod).action === 'Ignore' ? undefined : outcome;
  };
  const counter = (name: 'succeeded' | 'failed'): { count: number; uids: string[] } => {
    const before = job.status.uncountedTerminatedPods?.[name] ?? [];
    const remaining = before.filter((uid) => tracked.has(uid));
    const added = unrecorded.filter((pod) => released.has(pod) && countsAs(pod) === name);
    return {
      count: (job.status[name] ?? 0) + before.length - remaining.length,
      uids: [...remaining, ...added.map((pod) => pod.metadata.uid)],
    };
  };
  const succeeded = counter('succeeded');
  const failed = counter('failed');
  const hasLimitPerIndex = job.spec.backoffLimitPerIndex !== undefined;
  return {
    succeeded: isIndexed ? succeededIndexes.size : succeeded.count,
    failed: failed.count,
    uncountedTerminatedPods: { succeeded: succeeded.uids, failed: failed.uids },
    completedIndexes: succeededIndexes.toString(),
    failedIndexes: hasLimitPerIndex ? failedIndexes.toString() : undefined,
  };
}

function suspension(job: Job): Transition | undefined {
  const isSuspended = job.spec.suspend === true;
  if (isSuspended === (conditionOf(job, 'Suspended')?.status === 'True')) return undefined;
  const [status, reason, message] = isSuspended
    ? (['True', 'Suspended', 'Job suspended'] as const)
    : (['False', 'Resumed', 'Job resumed'] as const);
  return {
    condition: { type: 'Suspended', status, reason: `Job${reason}`, message },
    notice: { type: 'normal', reason, message },
  };
}

function ending(progress: Progress, verdict: Verdict): Transition | undefined {
  const { job, pods, active, terminating } = progress;
  if (recordedVerdict(job) === undefined) return { condition: { ...verdict, status: 'True' } };
  if (active.length + terminating.length > 0 || pods.some(isTracked)) return undefined;
  const { reason, message } = verdict;
  const isSuccess = verdict.type === 'SuccessCriteriaMet';
  return {
    condition: { type: isSuccess ? 'Complete' : 'Failed', status: 'True', reason, message },
    notice: isSuccess
      ? { type: 'normal', reason: 'Completed', message: 'Job completed' }
      : { type: 'warning', reason, message },
  };
}

function withCondition(job: Job, fields: Transition['condition'], now: string): JobCondition[] {
  const condition = { ...fields, lastProbeTime: now, lastTransitionTime: now };
  const { conditions = [] } = job.status;
  const position = conditions.findIndex(({ type }) => type === fields.type);
  return position === -1 ? [...conditions, condition] : conditions.with(position, condition);
}
