/**
 * The `job` controller. A reconcile changes Pods first (`plan-pods.ts`), then writes the status and
 * removes finalizers (`plan-status.ts`). Its own writes queue the Job again until nothing changes.
 */
import {
  claimOwned,
  controllerOf,
  createPod,
  deletePod,
  isControlledBy,
  JOBS,
  keyIn,
  PODS,
  sameStatus,
  settleAll,
  slowStart,
  watch,
  type Controller,
  type EventRecorder,
  type Job,
  type Lister,
  type Pod,
  type Requeue,
} from '../../../apiserver/controllers';
import { isApiError } from '../../../apiserver/machinery/status';
import type { SimulationContext } from '../../context';
import { announce } from '../../notices';
import { oversizeError } from '../../pod-limit';
import { finalCondition } from '../finished';
import { requeueAt } from '../times';
import { extendStreak, NO_FAILURES, type FailureStreak } from './backoff';
import { planPods, type PodPlan } from './plan-pods';
import { planStatus } from './plan-status';
import { isTracked, TRACKING_FINALIZER } from './pods';
import { progressOf } from './progress';
import { deadlineMs, recordedVerdict } from './verdict';

const OWN_NAME = 'kubernetes.io/job-controller';

export function jobController(context: SimulationContext): Controller {
  const reconciler = new JobReconciler(context);
  return {
    for: JOBS,
    owns: [PODS],
    watches: [watch(PODS, trackerKeys)],
    reconcile: (key) => reconciler.reconcile(key),
  };
}

/** The key of the Job that a Pod waits for. A Pod without a controller gets an empty name. */
function trackerKeys(pod: Pod): string[] {
  const { apiVersion = 'batch/v1', kind = 'Job', name = '' } = controllerOf(pod) ?? {};
  const isOurs = isTracked(pod) && apiVersion === 'batch/v1' && kind === 'Job';
  return isOurs ? [keyIn(pod.metadata.namespace, name)] : [];
}

function isManagedElsewhere({ spec }: Job): boolean {
  return (spec.managedBy ?? OWN_NAME) !== OWN_NAME;
}

class JobReconciler {
  readonly #context: SimulationContext;
  readonly #jobs: Lister<Job>;
  readonly #pods: Lister<Pod>;
  readonly #trackedBy: (key: string) => Pod[];
  readonly #events: EventRecorder;
  readonly #streaks = new Map<string, { uid: string; streak: FailureStreak }>();

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#jobs = context.lister(JOBS);
    this.#pods = context.lister(PODS);
    this.#trackedBy = this.#pods.index('job-tracker', trackerKeys);
    this.#events = context.recorder('job-controller');
  }

  async reconcile(key: string): Promise<Requeue | undefined> {
    await this.#releaseAbandoned(key);
    const job = this.#jobs.get(key);
    if (job === undefined || isManagedElsewhere(job) || finalCondition(job) !== undefined) {
      this.#streaks.delete(key);
      return undefined;
    }
    const { clock } = this.#context;
    const progress = progressOf(job, await this.#claimPods(job));
    const { uid } = job.metadata;
    const known = this.#streaks.get(key);
    const streak = extendStreak(known?.uid === uid ? known.streak : NO_FAILURES, progress);
    this.#streaks.set(key, { uid, streak });
    const plan = planPods(progress, streak, clock.wallMs());
    try {
      await this.#changePods(job, plan);
    } finally {
      // Also after a failure, or a Job whose Pods a quota rejects would never reach its deadline.
      await this.#writeStatus(key, job, streak);
    }
    if (recordedVerdict(job) !== undefined) return undefined;
    const retryMs = plan.kind === 'wait' ? plan.untilMs : Infinity;
    return requeueAt(Math.min(retryMs, deadlineMs(job, clock.wallMs())), clock);
  }

  /** Removes the finalizer from Pods whose Job is gone, is finished or has released them. */
  async #releaseAbandoned(key: string): Promise<void> {
    const abandonedBy = (job: Job | undefined): Pod[] =>
      this.#trackedBy(key).filter((pod) => {
        if (job === undefined || !isControlledBy(pod, job)) return true;
        return !isManagedElsewhere(job) && finalCondition(job) !== undefined;
      });
    if (abandonedBy(this.#jobs.get(key)).length === 0) return;
    // The lister may not have seen a Job yet that another controller manages.
    const job = key.endsWith('/') ? undefined : await this.#context.client.get(JOBS, key);
    await slowly(abandonedBy(job), (pod) => this.#release(pod));
  }

  async #claimPods(job: Job): Promise<Pod[]> {
    const { client } = this.#context;
    const known = new Set(this.#pods.ownedBy(job.metadata.uid).map((pod) => pod.metadata.uid));
    const owned = await claimOwned(client, this.#pods, job);
    const adopted = owned.filter((pod) => !known.has(pod.metadata.uid));
    const body = { metadata: { finalizers: [TRACKING_FINALIZER] } };
    await settleAll(adopted.map((pod) => client.patch(PODS, pod, body, { type: 'strategic' })));
    return this.#pods.ownedBy(job.metadata.uid);
  }

  async #changePods(job: Job, plan: PodPlan): Promise<void> {
    const { client } = this.#context;
    if (plan.kind === 'create') {
      if (this.#rejectsOversize(job)) return;
      await slowly(plan.pods, (pod) => createPod(client, this.#events, job, pod));
    } else if (plan.kind === 'delete') {
      await slowly(plan.pods, async (pod) => {
        // After a verdict, the finalizer goes when the status has counted the Pod.
        if (recordedVerdict(job) === undefined) await this.#release(pod);
        await deletePod(client, this.#events, job, pod);
      });
    }
  }

  /** Whether the Job asks for more Pods at once than are simulated, which it reports. */
  #rejectsOversize(job: Job): boolean {
    const { parallelism = 1, completions = Infinity } = job.spec;
    const error = oversizeError(Math.min(parallelism, completions));
    if (error === undefined) return false;
    this.#events.warning(job, 'FailedCreate', `Error creating: ${error.message}`);
    return true;
  }

  async #writeStatus(key: string, job: Job, streak: FailureStreak): Promise<void> {
    const { client, clock, gates } = this.#context;
    const { uid } = job.metadata;
    const progress = progressOf(job, this.#pods.ownedBy(uid));
    // A Pod that has just failed may be gone before the next reconcile.
    this.#streaks.set(key, { uid, streak: extendStreak(streak, progress) });
    const { status, notice, released } = planStatus(progress, clock.wallMs(), gates);
    if (!sameStatus(status, job.status)) await client.updateStatus(JOBS, { ...job, status });
    if (notice !== undefined) announce(this.#events, job, notice);
    await settleAll(released.map((pod) => this.#release(pod)));
  }

  async #release(pod: Pod): Promise<void> {
    if (!isTracked(pod)) return;
    const body = { metadata: { '$deleteFromPrimitiveList/finalizers': [TRACKING_FINALIZER] } };
    try {
      await this.#context.client.patch(PODS, pod, body, { type: 'strategic' });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }
}

/** Runs in growing batches, and stops at the first batch that fails. */
function slowly<T>(items: readonly T[], run: (item: T) => Promise<unknown>): Promise<void> {
  return slowStart(items.length, (position) => run(items[position] as T));
}
