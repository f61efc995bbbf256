/** The scenarios that only the long run has, most of them because they wait for real time. */
import {
  CRON_JOBS,
  DEPLOYMENTS,
  JOBS,
  PODS,
  RESOURCE_QUOTAS,
  STATEFUL_SETS,
} from '../../../apiserver/controllers';
import type { JsonObject } from '../../../apiserver/machinery/object';
import { formatTime } from '../../../apiserver/machinery/time';
import type { Random } from '../../../base/ports/random';
import { activeAtMost, deletedInReverse, retriedAfter } from './invariants';
import { REPLICATION_CONTROLLERS, type ObjectSet } from './recorded-cluster';
import {
  create,
  deleteAll,
  LABELS,
  NAME,
  patch,
  remove,
  SELECTOR,
  task,
  template,
  together,
  type Scenario,
  type Step,
} from './scenario';

/** By name. */
export const LONG_SCENARIOS: Record<string, Scenario> = {
  slowDeployment,
  partitionedStatefulSet,
  replicationController,
  retriedJob,
  interruptedJob,
  punctualCronJob,
  lateCronJob,
};

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;

function hasEndedJob(state: ObjectSet): boolean {
  const conditions = state.of(JOBS).flatMap(({ status }) => status.conditions ?? []);
  return conditions.some(({ type }) => type === 'Complete' || type === 'Failed');
}

/** A rollout that misses its deadline, and one that waits for `minReadySeconds`. */
function* slowDeployment(random: Random): Iterable<Step> {
  const spec = { replicas: 1 + random.below(3), selector: SELECTOR, progressDeadlineSeconds: 1 };
  yield { ...create(DEPLOYMENTS, { ...spec, template: template('stuck:1') }), waitMs: 3_000 };
  const changes = { minReadySeconds: 1, progressDeadlineSeconds: 600, template: template('app:1') };
  yield { ...patch(DEPLOYMENTS, changes), waitMs: 3_000 };
}

/** A partitioned update, and a scale-down that removes updated Pods. */
function* partitionedStatefulSet(random: Random): Iterable<Step> {
  yield create(STATEFUL_SETS, { replicas: 5, selector: SELECTOR, template: template('app:1') });
  const updateStrategy = { rollingUpdate: { partition: 1 + random.below(2) } };
  yield patch(STATEFUL_SETS, { updateStrategy, template: template('app:2') }, deletedInReverse);
  yield patch(STATEFUL_SETS, { replicas: 2 }, deletedInReverse);
  yield deleteAll(PODS, 'apps.kubernetes.io/pod-index=0');
}

/** Scaling into a quota and back, replacement, and adoption. */
function* replicationController(random: Random): Iterable<Step> {
  const replicas = 2 + random.below(3);
  const spec = {
    replicas,
    selector: LABELS,
    template: template(random.pick(['app:1', 'stuck:1'])),
  };
  yield create(REPLICATION_CONTROLLERS, spec, activeAtMost(replicas));
  yield { ...deleteAll(PODS), invariants: [activeAtMost(replicas)] };
  yield create(RESOURCE_QUOTAS, { hard: { pods: String(replicas + 1) } });
  yield patch(REPLICATION_CONTROLLERS, { replicas: replicas + 2 }, activeAtMost(replicas + 1));
  yield patch(REPLICATION_CONTROLLERS, { replicas: random.below(replicas) });
  yield remove(RESOURCE_QUOTAS, 'Background');
  yield remove(REPLICATION_CONTROLLERS, 'Orphan');
  yield create(REPLICATION_CONTROLLERS, spec, activeAtMost(replicas));
  yield remove(REPLICATION_CONTROLLERS, 'Foreground');
}

/** Each way in which a Job retries a failed Pod, up to the end of the first retry. */
function* retriedJob(): Iterable<Step> {
  const policy = (action: string, values: readonly number[]): JsonObject => ({
    podFailurePolicy: { rules: [{ action, onExitCodes: { operator: 'In', values } }] },
  });
  const failing = (spec: JsonObject): Step =>
    create(JOBS, { template: task('failing:1'), ...spec }, retriedAfter(10));
  const hasTwoFailures = (state: ObjectSet): boolean =>
    state.of(PODS).filter(({ status }) => status.phase === 'Failed').length === 2;
  const restarting = template('failing:1', { restartPolicy: 'OnFailure' });
  for (const step of [
    failing({ backoffLimit: 1 }),
    failing({ backoffLimit: 1, ...policy('FailJob', [4]) }),
    failing({ completionMode: 'Indexed', completions: 2, parallelism: 2, backoffLimitPerIndex: 1 }),
    { ...failing({ backoffLimit: 0, ...policy('Ignore', [3]) }), until: hasTwoFailures },
    // Kubernetes deletes the Pod before it records the failure. If that write is rejected, it has
    // lost the count of restarts, and a higher limit would let it start another Pod.
    create(JOBS, { backoffLimit: 0, template: restarting }),
  ]) {
    yield { until: hasEndedJob, ...step };
    yield remove(JOBS, 'Foreground');
  }
}

/** A Job that loses its Pod twice, and one that a success policy ends. */
function* interruptedJob(random: Random): Iterable<Step> {
  const podReplacementPolicy = random.pick(['Failed', 'TerminatingOrFailed']);
  yield create(JOBS, { backoffLimit: 1, podReplacementPolicy, template: task('endless:1') });
  const isReplaced = (state: ObjectSet): boolean =>
    state.of(JOBS).some(({ status }) => status.failed === 1 && status.ready === 1);
  yield { ...deleteAll(PODS), until: isReplaced };
  yield deleteAll(PODS);
  yield remove(JOBS, 'Foreground');
  const indexed = { completionMode: 'Indexed', completions: 3, parallelism: 3 };
  const successPolicy = {
    rules: [random.pick([{ succeededIndexes: '0' }, { succeededCount: 1 }])],
  };
  yield {
    ...create(JOBS, { ...indexed, successPolicy, template: task('led:1') }),
    until: hasEndedJob,
  };
}

/** A CronJob whose time comes. */
function* punctualCronJob(): Iterable<Step> {
  const minute = new Date(Date.now() + MINUTE_MS + 5_000).getUTCMinutes();
  const jobTemplate = { metadata: { labels: LABELS }, spec: { template: task('task:1') } };
  const spec = { schedule: `${minute} * * * *`, timeZone: 'Etc/UTC', jobTemplate };
  yield { ...create(CRON_JOBS, spec), until: hasEndedJob };
  yield remove(CRON_JOBS, 'Background');
}

/**
 * Concurrency policies, history limits and the starting deadline, without a wait. The CronJob runs
 * daily, half a day from now, and each resumption moves that a minute on: one more run was missed.
 */
function* lateCronJob(random: Random): Iterable<Step> {
  const [timeZone, offsetHours] = random.pick([
    ['Etc/UTC', 0],
    ['Asia/Tokyo', 9],
  ] as const);
  const hour = (new Date().getUTCHours() + offsetHours + 12) % 24;
  const run = (minute: number, image: string): JsonObject => ({
    schedule: `${minute} ${hour} * * *`,
    jobTemplate: { spec: { backoffLimit: 0, template: task(image) } },
    suspend: true,
  });
  const lastScheduleTime = formatTime(Date.now() - random.pick([3, 200]) * DAY_MS);
  const backdate: Step = {
    title: `set lastScheduleTime to ${lastScheduleTime}`,
    run: (client, namespace) =>
      client.patch(
        CRON_JOBS,
        { metadata: { namespace, name: NAME } },
        { status: { lastScheduleTime } },
        { subresource: 'status' },
      ),
  };
  const limits = { successfulJobsHistoryLimit: random.below(3), failedJobsHistoryLimit: 1 };
  yield together(create(CRON_JOBS, { ...run(0, 'task:1'), ...limits, timeZone }), backdate);
  yield patch(CRON_JOBS, { suspend: false, startingDeadlineSeconds: random.pick([null, 60]) });
  for (let minute = 1; ; minute++) {
    const image = random.pick(['task:1', 'task:1', 'failing:1', 'endless:1', 'endless:1']);
    const concurrencyPolicy = random.pick(['Allow', 'Forbid', 'Replace']);
    // Kubernetes looks for missed runs after any change but that of the schedule.
    yield together(
      patch(CRON_JOBS, { ...run(minute, image), concurrencyPolicy, startingDeadlineSeconds: null }),
      patch(CRON_JOBS, { suspend: false }),
    );
    if (random.below(6) === 0) yield deleteAll(JOBS);
  }
}
