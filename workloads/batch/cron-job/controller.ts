/** Reviews the Jobs of a CronJob (`history.ts`), then starts one if it is due (`plan-run.ts`). */
import {
  CRON_JOBS,
  isControlledBy,
  isNamespaceTerminating,
  JOBS,
  keyOf,
  sameStatus,
  type Controller,
  type CronJob,
  type CronJobStatus,
  type Draft,
  type EventRecorder,
  type Job,
  type Lister,
  type Ref,
  type Requeue,
} from '../../../apiserver/controllers';
import { isApiError } from '../../../apiserver/machinery/status';
import type { SimulationContext } from '../../context';
import { announce, announceOnce, warning } from '../../notices';
import { referenceTo } from '../../references';
import { finalCondition } from '../finished';
import { requeueAt } from '../times';
import { reviewJobs } from './history';
import { planRun, type RunPlan } from './plan-run';

/** The `cronjob` controller. */
export function cronJobController(context: SimulationContext): Controller {
  const reconciler = new CronJobReconciler(context);
  return { for: CRON_JOBS, owns: [JOBS], reconcile: (key) => reconciler.reconcile(key) };
}

class CronJobReconciler {
  readonly #context: SimulationContext;
  readonly #cronJobs: Lister<CronJob>;
  readonly #jobs: Lister<Job>;
  readonly #events: EventRecorder;

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#cronJobs = context.lister(CRON_JOBS);
    this.#jobs = context.lister(JOBS);
    this.#events = context.recorder('cronjob-controller');
  }

  async reconcile(key: string): Promise<Requeue | undefined> {
    const { client, clock } = this.#context;
    const stored = this.#cronJobs.get(key);
    if (stored === undefined) return undefined;
    const review = reviewJobs(stored, this.#jobs.ownedBy(stored.metadata.uid));
    const cronJob = await this.#withStatus(stored, review.status);
    for (const notice of review.notices) announce(this.#events, cronJob, notice);
    for (const job of review.expired) await this.#deleteJob(cronJob, job);

    const { run, notices, nextMs } = planRun(cronJob, clock.wallMs());
    const unexpected = review.unexpected
      .map(({ metadata }) => metadata.name)
      .filter((name) => name !== run?.job.metadata.name)
      .map((name) =>
        warning('UnexpectedJob', `Saw a job that the controller did not create or forgot: ${name}`),
      );
    for (const notice of [...unexpected, ...notices]) {
      await announceOnce(client, this.#events, cronJob, notice);
    }
    if (run !== undefined) await this.#withStatus(cronJob, await this.#start(cronJob, run));
    return requeueAt(nextMs, clock);
  }

  async #withStatus(cronJob: CronJob, status: CronJobStatus): Promise<CronJob> {
    if (sameStatus(status, cronJob.status)) return cronJob;
    return this.#context.client.updateStatus(CRON_JOBS, { ...cronJob, status });
  }

  /** Returns the status that records the run. */
  async #start(cronJob: CronJob, run: NonNullable<RunPlan['run']>): Promise<CronJobStatus> {
    let { active = [] } = cronJob.status;
    if (cronJob.spec.concurrencyPolicy === 'Replace') {
      for (const metadata of active) await this.#deleteJob(cronJob, { metadata });
      active = [];
    }
    // The Job exists already if an earlier reconcile failed to write the status.
    const job = this.#jobs.get(keyOf(run.job)) ?? (await this.#createJob(cronJob, run.job));
    if (!isControlledBy(job, cronJob)) return { ...cronJob.status, active };
    if (finalCondition(job) === undefined) active = [...active, referenceTo(job)];
    return { ...cronJob.status, active, lastScheduleTime: run.scheduledTime };
  }

  async #createJob(cronJob: CronJob, draft: Draft<Job>): Promise<Job> {
    try {
      const job = await this.#context.client.create(JOBS, draft);
      this.#events.normal(cronJob, 'SuccessfulCreate', `Created job ${job.metadata.name}`);
      return job;
    } catch (error) {
      if (isApiError(error) && error.reason !== 'AlreadyExists' && !isNamespaceTerminating(error)) {
        this.#events.warning(cronJob, 'FailedCreate', `Error creating job: ${error.message}`);
      }
      throw error;
    }
  }

  async #deleteJob(cronJob: CronJob, job: Ref): Promise<void> {
    try {
      if (await this.#context.client.delete(JOBS, job, { propagationPolicy: 'Background' })) {
        this.#events.normal(cronJob, 'SuccessfulDelete', `Deleted job ${job.metadata.name}`);
      }
    } catch (error) {
      if (isApiError(error)) {
        this.#events.warning(cronJob, 'FailedDelete', `Deleted job: ${error.message}`);
      }
      throw error;
    }
  }
}
