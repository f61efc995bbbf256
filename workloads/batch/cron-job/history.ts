/** What a CronJob's Jobs mean for its status, and which of them exceed its history limits. */
import type { CronJob, CronJobStatus, Job } from '../../../apiserver/controllers';
import { normal, type Notice } from '../../notices';
import { finalCondition } from '../finished';

/** The result of {@link reviewJobs}. */
export interface Review {
  readonly status: CronJobStatus;
  /** About the Jobs that are no longer active. */
  readonly notices: readonly Notice[];
  readonly expired: readonly Job[];
  /** Running Jobs that the status does not list, such as those of `kubectl create job --from`. */
  readonly unexpected: readonly Job[];
}

/** Compares a CronJob with the Jobs that it controls. */
export function reviewJobs({ spec, status }: CronJob, jobs: readonly Job[]): Review {
  const ended = (type: string | undefined): Job[] =>
    jobs.filter((job) => finalCondition(job)?.type === type);
  const succeeded = ended('Complete');
  const expired = [
    ...oldestBeyond(succeeded, spec.successfulJobsHistoryLimit),
    ...oldestBeyond(ended('Failed'), spec.failedJobsHistoryLimit),
  ];
  const byUid = new Map(jobs.map((job) => [job.metadata.uid, job]));
  const notices: Notice[] = [];
  const active = (status.active ?? []).filter(({ uid = '', name = '' }) => {
    const job = byUid.get(uid);
    const type = job && finalCondition(job)?.type;
    if (job === undefined) notices.push(normal('MissingJob', `Active job went missing: ${name}`));
    else if (type === undefined) return true;
    else if (!expired.includes(job)) {
      notices.push(normal('SawCompletedJob', `Saw completed job: ${name}, condition: ${type}`));
    }
    return false;
  });
  // Stored times are in UTC, so they sort as strings.
  const lastSuccessfulTime = [status.lastSuccessfulTime]
    .concat(succeeded.map((job) => job.status.completionTime))
    .filter((time) => typeof time === 'string')
    .sort()
    .at(-1);
  const activeUids = new Set(active.map(({ uid }) => uid));
  return {
    status: { ...status, active, lastSuccessfulTime },
    notices,
    expired,
    unexpected: ended(undefined).filter(
      ({ metadata }) => !activeUids.has(metadata.uid) && metadata.deletionTimestamp === undefined,
    ),
  };
}

function oldestBeyond(jobs: readonly Job[], limit = Infinity): Job[] {
  const age = ({ status, metadata }: Job): string => `${status.startTime ?? ''} ${metadata.name}`;
  return jobs
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .sort((a, b) => (age(a) < age(b) ? 1 : -1))
    .slice(limit)
    .reverse();
}
