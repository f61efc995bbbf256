/**
 * Decides whether a CronJob starts a Job now. Of several missed runs only the last is made up for,
 * and finding it takes constant time, however long the controller was away.
 */
import { controllerRef, type CronJob, type Draft, type Job } from '../../../apiserver/controllers';
import { formatTime } from '../../../apiserver/machinery/time';
import { normal, warning, type Notice } from '../../notices';
import { timeOf } from '../times';
import { formatInZone, scheduleOf } from './schedule';

/** The result of {@link planRun}. */
export interface RunPlan {
  /** The Job to create, after deleting the active ones if the policy is `Replace`. */
  readonly run?: { readonly job: Draft<Job>; readonly scheduledTime: string };
  /** Why a run is late or cannot start. */
  readonly notices: readonly Notice[];
  /** The time of the next run, or Infinity. */
  readonly nextMs: number;
}

const SCHEDULED_AT = 'batch.kubernetes.io/cronjob-scheduled-timestamp';
const MISSED_RUNS_MAX = 100;
const MANY_MISSED = warning(
  'TooManyMissedTimes',
  'too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew',
);
const STILL_RUNNING = normal(
  'JobAlreadyActive',
  'Not starting job because prior execution is running and concurrency policy is Forbid',
);

/** Plans for a CronJob whose `status.active` is up to date. */
export function planRun(cronJob: CronJob, nowMs: number): RunPlan {
  const { metadata, spec, status } = cronJob;
  const stopped = (...notices: Notice[]): RunPlan => ({ notices, nextMs: Infinity });
  if (spec.suspend === true || metadata.deletionTimestamp !== undefined) return stopped();
  const schedule = scheduleOf(spec);
  if (typeof schedule === 'string') {
    const message = `unparsable schedule: ${JSON.stringify(spec.schedule)} : ${schedule}`;
    return stopped(warning('UnparsableSchedule', message));
  }
  const sinceMs = timeOf(status.lastScheduleTime ?? metadata.creationTimestamp) ?? nowMs;
  const nextMs = schedule.next(nowMs, sinceMs);
  if (nextMs === Infinity) {
    return stopped(
      warning('InvalidSchedule', `invalid schedule: ${spec.schedule} : it never runs`),
    );
  }
  const earliestMs = Math.max(sinceMs, nowMs - (spec.startingDeadlineSeconds ?? Infinity) * 1000);
  const firstMs = schedule.next(earliestMs, sinceMs);
  if (firstMs > nowMs) return { notices: [], nextMs };

  const scheduledMs = schedule.last(nowMs, sinceMs);
  const job = jobFor(cronJob, scheduledMs);
  const { active = [] } = status;
  if (active.some(({ name }) => name === job.metadata.name)) return { notices: [], nextMs };
  // Like Kubernetes, this estimates the number of missed runs from the first interval.
  const missed = (nowMs - firstMs) / (schedule.next(firstMs, sinceMs) - firstMs);
  const notices = missed >= MISSED_RUNS_MAX ? [MANY_MISSED] : [];
  if (spec.concurrencyPolicy === 'Forbid' && active.length > 0) {
    // The end of the active Job causes the next reconcile.
    return stopped(...notices, STILL_RUNNING);
  }
  return { run: { job, scheduledTime: formatTime(scheduledMs) }, notices, nextMs };
}

/** The name contains the scheduled minute, so a repeated attempt cannot start a second Job. */
function jobFor(cronJob: CronJob, scheduledMs: number): Draft<Job> {
  const { name, namespace } = cronJob.metadata;
  const {
    jobTemplate: { metadata, spec },
    timeZone,
  } = cronJob.spec;
  return {
    metadata: {
      name: `${name}-${Math.floor(scheduledMs / 60_000)}`,
      namespace,
      labels: metadata?.labels,
      annotations: {
        ...metadata?.annotations,
        [SCHEDULED_AT]: formatInZone(scheduledMs, timeZone),
      },
      ownerReferences: [controllerRef(cronJob)],
    },
    ...(spec && { spec }),
  };
}
