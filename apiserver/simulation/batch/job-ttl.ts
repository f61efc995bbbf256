/** Deletes a finished Job, with its Pods, after `ttlSecondsAfterFinished`. */
import { JOBS, type Controller, type Job } from '../../controllers';
import type { SimulationContext } from '../context';
import { finalCondition } from './finished';
import { requeueAt, timeOf } from './times';

/** The `job-ttl` controller. */
export function jobTtlController(context: SimulationContext): Controller {
  const { client, clock } = context;
  const jobs = context.lister(JOBS);
  return {
    for: JOBS,
    async reconcile(key) {
      const job = jobs.get(key);
      if (job === undefined || job.metadata.deletionTimestamp !== undefined) return undefined;
      if (clock.wallMs() < expiryMs(job)) return requeueAt(expiryMs(job), clock);
      // The TTL may have been extended since the lister saw the Job.
      const { uid, resourceVersion } = job.metadata;
      const preconditions = { uid, resourceVersion };
      await client.delete(JOBS, job, { propagationPolicy: 'Foreground', preconditions });
      return undefined;
    },
  };
}

function expiryMs(job: Job): number {
  const finishedMs = timeOf(finalCondition(job)?.lastTransitionTime) ?? Infinity;
  return finishedMs + (job.spec.ttlSecondsAfterFinished ?? Infinity) * 1000;
}
