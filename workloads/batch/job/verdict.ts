/**
 * Decides whether a Job has succeeded or failed. The verdict is recorded at once, as the condition
 * SuccessCriteriaMet or FailureTarget. Complete or Failed follows when all Pods have stopped.
 */
import { conditionOf, isPodTerminal, type Job } from '../../../apiserver/controllers';
import { timeOf } from '../times';
import { ruleOn } from './failure-policy';
import { IndexSet } from './index-set';
import { outcomeOf } from './pods';
import type { Progress } from './progress';

/** The condition that ends a Job. */
export interface Verdict {
  readonly type: 'SuccessCriteriaMet' | 'FailureTarget';
  readonly reason: string;
  readonly message: string;
}

type Criterion = (progress: Progress, nowMs: number) => Verdict | undefined;

/** The checks that can end a Job. Several can hold at once, and the first decides. */
const CRITERIA: readonly Criterion[] = [
  podFailurePolicy,
  backoffLimit,
  activeDeadline,
  failedIndexes,
  successPolicy,
  completions,
];

/** The verdict in the Job's status. It is final. */
export function recordedVerdict(job: Job): Verdict | undefined {
  for (const type of ['SuccessCriteriaMet', 'FailureTarget'] as const) {
    const { status, reason = '', message = '' } = conditionOf(job, type) ?? {};
    if (status === 'True') return { type, reason, message };
  }
  return undefined;
}

/** Undefined while the Job goes on. */
export function verdictOf(progress: Progress, nowMs: number): Verdict | undefined {
  let verdict = recordedVerdict(progress.job);
  for (const criterion of CRITERIA) verdict ??= criterion(progress, nowMs);
  return verdict;
}

/** When the Job started or was last resumed, which is now if its status does not say so yet. */
export function startedAtMs(job: Job, nowMs: number): number | undefined {
  const recordedMs = timeOf(job.status.startTime);
  if (job.spec.suspend === true) return recordedMs;
  return conditionOf(job, 'Suspended')?.status === 'True' ? nowMs : (recordedMs ?? nowMs);
}

/** When `activeDeadlineSeconds` ends; Infinity if it does not apply. */
export function deadlineMs(job: Job, nowMs: number): number {
  const { suspend, activeDeadlineSeconds = Infinity } = job.spec;
  if (suspend === true) return Infinity;
  return (startedAtMs(job, nowMs) ?? nowMs) + activeDeadlineSeconds * 1000;
}

function failure(reason: string, message: string): Verdict {
  return { type: 'FailureTarget', reason, message };
}

function podFailurePolicy({ job, unrecorded }: Progress): Verdict | undefined {
  const fatal = unrecorded
    .filter((pod) => outcomeOf(job, pod) === 'failed')
    .map((pod) => ruleOn(job, pod))
    .find(({ action }) => action === 'FailJob');
  return fatal && failure('PodFailurePolicy', fatal.message);
}

function backoffLimit({ job, pods, failed }: Progress): Verdict | undefined {
  const { backoffLimit: limit = 6, template } = job.spec;
  const restarting = template.spec?.restartPolicy === 'OnFailure' ? pods : [];
  const restarts = restarting
    .filter((pod) => !isPodTerminal(pod))
    .flatMap(({ status }) => [status.initContainerStatuses ?? [], status.containerStatuses ?? []])
    .flat()
    .reduce((sum, { restartCount }) => sum + restartCount, 0);
  // Failed Pods must exceed the limit, whereas restarts need only reach it.
  if (failed <= limit && restarts < Math.max(limit, 1)) return undefined;
  return failure('BackoffLimitExceeded', 'Job has reached the specified backoff limit');
}

function activeDeadline({ job }: Progress, nowMs: number): Verdict | undefined {
  if (nowMs < deadlineMs(job, nowMs)) return undefined;
  return failure('DeadlineExceeded', 'Job was active longer than specified deadline');
}

function failedIndexes(progress: Progress): Verdict | undefined {
  const { maxFailedIndexes = Infinity, completions: total = 0 } = progress.job.spec;
  const failed = progress.failedIndexes.size;
  if (failed > maxFailedIndexes) {
    const message = 'Job has exceeded the specified maximal number of failed indexes';
    return failure('MaxFailedIndexesExceeded', message);
  }
  if (failed === 0 || failed + progress.succeeded < total) return undefined;
  return failure('FailedIndexes', 'Job has failed indexes');
}

function successPolicy({ job, succeededIndexes: done }: Progress): Verdict | undefined {
  const { successPolicy: policy, completions: total = 0 } = job.spec;
  const position = (policy?.rules ?? []).findIndex(({ succeededIndexes, succeededCount }) => {
    const named = IndexSet.parse(succeededIndexes ?? `0-${total}`, total);
    return done.overlap(named) >= Math.max(succeededCount ?? named.size, 1);
  });
  if (position === -1) return undefined;
  const message = `Matched rules at index ${position}`;
  return { type: 'SuccessCriteriaMet', reason: 'SuccessPolicy', message };
}

/** Without `completions`, one success is enough, once the other Pods have ended too. */
function completions({ job, succeeded, active }: Progress): Verdict | undefined {
  if (succeeded < (job.spec.completions ?? 1) || active.length > 0) return undefined;
  const message = 'Reached expected number of succeeded pods';
  return { type: 'SuccessCriteriaMet', reason: 'CompletionsReached', message };
}
