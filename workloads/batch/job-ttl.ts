/** Deletes a finished Job, with its Pods, after `ttlSecondsAfterFinished`. */
import { JOBS, type Controller, type Job } from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { finalCondition } from './finished';
import { requeueAt, timeOf } from './times';

/**
 * Helm starts to watch a hook after creating it, and waits in vain if it is gone by then. A real
 * Job takes seconds, but a simulated one finishes at once.
 */
const HELM_HOOK_TTL_SECONDS_MIN = 30;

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
  const secondsMin =
    job.metadata.annotations?.['helm.sh/hook'] === undefined ? 0 : HELM_HOOK_TTL_SECONDS_MIN;
  return finishedMs + Math.max(job.spec.ttlSecondsAfterFinished ?? Infinity, secondsMin) * 1000;
}
