/** Jobs and CronJobs on one server without a kubelet: each test ends the Pods itself. */
import t from 'tap';
import {
  CRON_JOBS,
  JOBS,
  keyOf,
  NAMESPACES,
  PODS,
  type CronJobSpec,
  type JobSpec,
  type Pod,
} from '../../apiserver/controllers';
import type { JsonObject } from '../../apiserver/machinery/object';
import { formatTime } from '../../apiserver/machinery/time';
import { startSimulation, type Simulation } from '../test-support';
import { formatInZone, scheduleOf } from './cron-job/schedule';
import { IndexSet } from './job/index-set';

const template = {
  spec: { restartPolicy: 'Never' as const, containers: [{ name: 'main', image: 'worker' }] },
};
const INDEX = 'batch.kubernetes.io/job-completion-index';
const MINUTE = 60_000;

let sim: Simulation;
let namespaces = 0;

t.before(async () => {
  sim = await startSimulation(t, { controllers: ['job', 'job-ttl', 'cronjob'] });
});

async function newNamespace() {
  const name = `n${++namespaces}`;
  await sim.client.create(NAMESPACES, { metadata: { name } });
  await sim.idle();
  return name;
}

async function setStatus(pod: Pod | undefined, status: JsonObject) {
  await sim.client.patch(PODS, pod ?? { metadata: {} }, { status }, { subresource: 'status' });
  await sim.idle();
}

function end(pod: Pod | undefined, exitCode: number) {
  const state = { terminated: { exitCode, finishedAt: formatTime(sim.clock.wallMs()) } };
  const phase = exitCode === 0 ? 'Succeeded' : 'Failed';
  return setStatus(pod, { phase, containerStatuses: [{ name: 'main', state }] });
}

async function runningIn(namespace: string) {
  const pods = await sim.client.list(PODS, { namespace, fieldSelector: 'status.phase=Pending' });
  return pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

async function startJob(spec: Partial<JobSpec>) {
  const namespace = await newNamespace();
  const metadata = { namespace, name: 'j' };
  const job = await sim.client.create(JOBS, { metadata, spec: { template, ...spec } });
  await sim.idle();
  const status = async () => (await sim.client.get(JOBS, keyOf(job)))?.status;
  return {
    job,
    status,
    pods: () => sim.client.list(PODS, { namespace }),
    running: () => runningIn(namespace),
    endFirst: async (exitCode: number) => end((await runningIn(namespace))[0], exitCode),
    conditions: async () => (await status())?.conditions?.map((c) => `${c.type} ${c.reason}`),
    reasons: async () => [...new Set((await sim.events(job)).map(({ reason }) => reason))],
    change: async (changes: Partial<JobSpec>) => {
      await sim.client.patch(JOBS, job, { spec: changes });
      await sim.idle();
    },
  };
}

const failedWith = (reason: string) => [`FailureTarget ${reason}`, `Failed ${reason}`];
const indexes = (pods: Pod[]) => pods.map(({ metadata }) => metadata.labels?.[INDEX]);

t.test('a Job runs its completions within its parallelism, and expires', async (t) => {
  const j = await startJob({ completions: 3, parallelism: 2, ttlSecondsAfterFinished: 60 });
  for (const [succeeded, active] of [2, 2, 1].entries()) {
    t.has(await j.status(), { active, ready: 0, succeeded: succeeded || undefined });
    await j.endFirst(0);
  }
  t.same(await j.conditions(), [
    'SuccessCriteriaMet CompletionsReached',
    'Complete CompletionsReached',
  ]);
  t.match(await j.status(), { succeeded: 3, completionTime: String });
  t.strictSame((await j.status())?.uncountedTerminatedPods, {});
  t.same(
    (await j.pods()).map(({ metadata }) => metadata.finalizers),
    [undefined, undefined, undefined],
  );
  t.same(await j.reasons(), ['SuccessfulCreate', 'Completed']);
  await sim.advance(MINUTE - 1000);
  t.ok(await j.status());
  await sim.advance(1000);
  t.same([await j.status(), await j.pods()], [undefined, []]);
});

t.test('a work queue ends when one Pod has succeeded and the others have ended', async (t) => {
  const j = await startJob({ parallelism: 2 });
  await j.endFirst(0);
  t.has(await j.status(), { active: 1, succeeded: 1, conditions: undefined });
  await j.endFirst(1);
  t.match(await j.conditions(), [/^SuccessCriteriaMet/, /^Complete/]);
});

t.test('failures back off, a deleted Pod is one, and the limit ends the Job', async (t) => {
  const j = await startJob({ backoffLimit: 2 });
  await j.endFirst(1);
  for (const delayMs of [10_000, 20_000]) {
    await sim.advance(delayMs - 1);
    t.same(await j.running(), []);
    await sim.advance(1);
    for (const pod of await j.running()) await sim.client.delete(PODS, pod);
    await sim.idle();
  }
  t.same(await j.conditions(), failedWith('BackoffLimitExceeded'));
  t.has(await j.status(), { failed: 3 });
});

t.test('restarts count towards the limit', async (t) => {
  const spec = { ...template.spec, restartPolicy: 'OnFailure' as const };
  const j = await startJob({ backoffLimit: 2, template: { spec } });
  const [pod] = await j.running();
  await setStatus(pod, { containerStatuses: [{ name: 'main', restartCount: 1 }] });
  t.same(await j.conditions(), undefined);
  await setStatus(pod, { containerStatuses: [{ name: 'main', restartCount: 2 }] });
  t.same([await j.conditions(), await j.pods()], [failedWith('BackoffLimitExceeded'), []]);
});

t.test('suspending is no failure, and resuming restarts the deadline', async (t) => {
  const j = await startJob({ activeDeadlineSeconds: 60, backoffLimit: 0 });
  await j.change({ suspend: true });
  await sim.advance(5 * MINUTE);
  t.same([await j.conditions(), await j.pods()], [['Suspended JobSuspended'], []]);
  t.equal((await j.status())?.startTime, undefined);
  await j.change({ suspend: false });
  await sim.advance(MINUTE - 1000);
  t.has(await j.status(), { active: 1, failed: undefined });
  await sim.advance(1000);
  t.same(await j.conditions(), ['Suspended JobResumed', ...failedWith('DeadlineExceeded')]);
  t.has(await j.status(), { failed: 1 });
});

t.test('with the policy Failed, replacement and end wait for a terminating Pod', async (t) => {
  const spec = { ...template.spec, nodeName: 'node' };
  const j = await startJob({
    podReplacementPolicy: 'Failed',
    activeDeadlineSeconds: 60,
    template: { spec },
  });
  const [pod] = await j.running();
  await sim.client.patch(
    PODS,
    pod ?? j.job,
    { metadata: { finalizers: ['a.io/hold'] } },
    { type: 'strategic' },
  );
  await sim.client.delete(PODS, pod ?? j.job, { gracePeriodSeconds: 600 });
  await sim.advance(30_000);
  t.has(await j.status(), { terminating: 1, active: undefined, failed: undefined });
  await sim.advance(30_000);
  t.same(await j.conditions(), ['FailureTarget DeadlineExceeded']);
  await end(pod, 143);
  t.same(await j.conditions(), failedWith('DeadlineExceeded'));
  t.has(await j.status(), { terminating: 0, failed: 1 });
});

t.test('a Pod failure policy ignores one exit code and fails on another', async (t) => {
  const rules = [
    { action: 'Ignore' as const, onExitCodes: { operator: 'In' as const, values: [3] } },
    { action: 'FailJob' as const, onExitCodes: { operator: 'NotIn' as const, values: [1] } },
  ];
  const j = await startJob({ backoffLimit: 0, podFailurePolicy: { rules } });
  await j.endFirst(3);
  await sim.advance(10_000);
  await j.endFirst(42);
  t.same(await j.conditions(), failedWith('PodFailurePolicy'));
  const message =
    /^Container main for pod n\d+\/j-\w+ failed with exit code 42 matching FailJob rule at index 1$/;
  t.match(await j.status(), { failed: 1, conditions: [{ message }] });
});

t.test('each index has its own backoff and limit', async (t) => {
  const j = await startJob({
    completionMode: 'Indexed',
    completions: 3,
    parallelism: 2,
    backoffLimitPerIndex: 1,
  });
  const env = [{ name: 'JOB_COMPLETION_INDEX' }];
  t.match((await j.running())[1], {
    metadata: { name: /^j-1-/ },
    spec: { hostname: 'j-1', containers: [{ env }] },
  });
  await j.endFirst(1);
  await j.endFirst(0);
  t.same(indexes(await j.running()), ['2']);
  await sim.advance(10_000);
  const annotations = { 'batch.kubernetes.io/job-index-failure-count': '1', [INDEX]: '0' };
  t.has((await j.running())[0]?.metadata, { annotations });
  await j.endFirst(1);
  await j.endFirst(0);
  t.has(await j.status(), { completedIndexes: '1,2', failedIndexes: '0', failed: 2, succeeded: 2 });
  t.same(await j.conditions(), failedWith('FailedIndexes'));
});

t.test('an Indexed Job scales down, and a success policy stops its other Pods', async (t) => {
  const successPolicy = { rules: [{ succeededIndexes: '0-2', succeededCount: 2 }] };
  const j = await startJob({
    completionMode: 'Indexed',
    completions: 5,
    parallelism: 5,
    successPolicy,
  });
  await j.change({ completions: 4, parallelism: 4 });
  t.same(indexes(await j.running()), ['0', '1', '2', '3']);
  await j.endFirst(0);
  await j.endFirst(0);
  t.same(await j.conditions(), ['SuccessCriteriaMet SuccessPolicy', 'Complete SuccessPolicy']);
  t.same([indexes(await j.pods()), (await j.status())?.failed], [['0', '1'], undefined]);
});

t.test("another controller's Job is left alone, and a deleted Job frees its Pods", async (t) => {
  const foreign = await startJob({ managedBy: 'example.com/queue' });
  t.same([await foreign.status(), await foreign.pods()], [{}, []]);
  for (const propagationPolicy of ['Orphan', 'Background', 'Foreground'] as const) {
    const j = await startJob({});
    await sim.client.delete(JOBS, j.job, { propagationPolicy });
    await sim.idle();
    const finalizers = (await j.pods()).map(({ metadata }) => metadata.finalizers);
    t.same(finalizers, propagationPolicy === 'Orphan' ? [undefined] : [], propagationPolicy);
  }
});

t.test('a Job of a million parallel Pods gets none, until it is scaled down', async (t) => {
  const j = await startJob({ parallelism: 1_000_000 });
  t.match(await sim.events(j.job), [{ reason: 'FailedCreate', message: /at most 20000 Pods/ }]);
  t.same(await j.pods(), []);
  await j.change({ parallelism: 2 });
  t.equal((await j.pods()).length, 2);
});

/** Starts on a full minute. The CronJob is deleted at the end, so that it stops running. */
async function startCronJob(
  test: { teardown(fn: () => unknown): void },
  spec: Omit<CronJobSpec, 'jobTemplate'>,
) {
  await sim.advance(MINUTE - (sim.clock.wallMs() % MINUTE));
  const namespace = await newNamespace();
  const cronJob = await sim.client.create(CRON_JOBS, {
    metadata: { namespace, name: 'c' },
    spec: { jobTemplate: { spec: { template, backoffLimit: 0 } }, ...spec },
  });
  test.teardown(() => sim.client.delete(CRON_JOBS, cronJob));
  const startMinute = sim.clock.wallMs() / MINUTE;
  return {
    cronJob,
    namespace,
    /** For each Job, the minute since the start for which it was scheduled. */
    runs: async () =>
      (await sim.client.list(JOBS, { namespace })).map(
        ({ metadata }) => Number(metadata.name.slice(2)) - startMinute,
      ),
    reasons: async () => [...new Set((await sim.events(cronJob)).map(({ reason }) => reason))],
  };
}

t.test('a CronJob runs on schedule and keeps a limited history', async (t) => {
  const c = await startCronJob(t, { schedule: '* * * * *', successfulJobsHistoryLimit: 2 });
  for (const exitCode of [0, 1, 0, 1, 0]) {
    await sim.advance(MINUTE);
    await end((await runningIn(c.namespace))[0], exitCode);
  }
  t.same(await c.runs(), [3, 4, 5]);
  const now = formatTime(sim.clock.wallMs());
  t.same((await sim.client.get(CRON_JOBS, keyOf(c.cronJob)))?.status, {
    lastScheduleTime: now,
    lastSuccessfulTime: now,
  });
  t.same(await c.reasons(), ['SuccessfulCreate', 'SawCompletedJob', 'SuccessfulDelete']);
});

t.test('a CronJob reports a deleted Job as missing, but not one that it deletes', async (t) => {
  const c = await startCronJob(t, { schedule: '* * * * *', successfulJobsHistoryLimit: 0 });
  await sim.advance(MINUTE);
  await end((await runningIn(c.namespace))[0], 0);
  await sim.advance(MINUTE);
  t.same(await c.reasons(), ['SuccessfulCreate', 'SuccessfulDelete']);
  for (const job of await sim.client.list(JOBS, { namespace: c.namespace })) {
    await sim.client.delete(JOBS, job, { propagationPolicy: 'Background' });
  }
  await sim.idle();
  t.equal((await c.reasons()).at(-1), 'MissingJob');
});

t.test('a deadline beyond 2^53 seconds never ends', async (t) => {
  const j = await startJob({ activeDeadlineSeconds: 2 ** 60 });
  const c = await startCronJob(t, { schedule: '* * * * *', startingDeadlineSeconds: 2 ** 60 });
  await sim.advance(MINUTE);
  t.same([await j.conditions(), await c.runs()], [undefined, [1]]);
});

t.test('concurrency policies', async (t) => {
  const expected = { Allow: [1, 2, 3], Replace: [3], Forbid: [1] };
  for (const concurrencyPolicy of ['Allow', 'Replace', 'Forbid'] as const) {
    await t.test(concurrencyPolicy, async (t) => {
      const c = await startCronJob(t, { schedule: '@every 1m', concurrencyPolicy });
      await sim.advance(3 * MINUTE);
      t.same(await c.runs(), expected[concurrencyPolicy]);
      if (concurrencyPolicy !== 'Forbid') return;
      await end((await runningIn(c.namespace))[0], 0);
      t.same(await c.runs(), [1, 3], 'the last missed run starts late');
      t.ok((await c.reasons()).includes('JobAlreadyActive'));
    });
  }
});

t.test('after a year of suspension one run is made up for, within the deadline', async (t) => {
  const year = 365 * 24 * 60;
  const late = await startCronJob(t, {
    schedule: '* * * * *',
    suspend: true,
    startingDeadlineSeconds: 10,
  });
  const any = await startCronJob(t, { schedule: '* * * * *', suspend: true });
  const status = { lastScheduleTime: formatTime(sim.clock.wallMs() - year * MINUTE) };
  for (const c of [late, any]) {
    await sim.client.patch(CRON_JOBS, c.cronJob, { status }, { subresource: 'status' });
  }
  await sim.advance(30_000);
  for (const c of [late, any])
    await sim.client.patch(CRON_JOBS, c.cronJob, { spec: { suspend: false } });
  await sim.idle();
  t.same([await late.runs(), await any.runs()], [[], [0]]);
  t.same(await any.reasons(), ['TooManyMissedTimes', 'SuccessfulCreate']);
  t.same(sim.warnings, [], 'no write of any test was rejected');
});

t.test('schedules mean what they mean to Kubernetes', (t) => {
  const cases: [schedule: string, zone: string | undefined, times: string][] = [
    ['@weekly', undefined, '2026-01-01T00:00 2026-01-04T00:00 2026-01-11T00:00'],
    ['@every 1h30m', undefined, '2026-01-01T00:00 2026-01-01T01:30 2026-01-01T03:00'],
    ['5/20 ? ? JAN ?', undefined, '2026-01-31T23:30 2026-01-31T23:45 2027-01-01T00:05'],
    // Either day field is enough, unless one is a plain star.
    ['0 0 13 * fri', undefined, '2026-01-08T00:00 2026-01-09T00:00 2026-01-13T00:00'],
    ['0 0 */10 * 1', undefined, '2026-01-04T00:00 2026-01-05T00:00 2026-01-11T00:00'],
    ['0 0 *,3 * 1', undefined, '2026-01-01T00:00 2026-01-05T00:00 2026-01-12T00:00'],
    ['0 0 29 2 *', undefined, '2026-01-01T00:00 2028-02-29T00:00 2032-02-29T00:00'],
    // 02:30 does not exist on March 29, and occurs twice on October 25.
    ['30 2 * * *', 'Europe/Berlin', '2026-03-28T00:00 2026-03-28T01:30 2026-03-30T00:30'],
    ['30 2 * * *', 'Europe/Berlin', '2026-10-25T00:00 2026-10-25T00:30 2026-10-25T01:30'],
    [
      'CRON_TZ=Asia/Kolkata @daily',
      undefined,
      '2026-01-01T00:00 2026-01-01T18:30 2026-01-02T18:30',
    ],
  ];
  for (const [schedule, timeZone, times] of cases) {
    const [start = 0, first = 0, second = 0] = times
      .split(' ')
      .map((time) => Date.parse(`${time}Z`));
    const parsed = scheduleOf({ schedule, timeZone });
    if (typeof parsed === 'string') throw new Error(parsed);
    t.same([parsed.next(start, start), parsed.next(first, start)], [first, second], schedule);
    t.same([parsed.last(second - 1, start), parsed.last(second, start)], [first, second], schedule);
  }
  for (const schedule of ['0 0 30 2 *', ', * * * *']) {
    const parsed = scheduleOf({ schedule });
    t.equal(typeof parsed === 'object' && parsed.next(0, 0), Infinity, schedule);
  }
  t.equal(formatInZone(0, 'America/St_Johns'), '1969-12-31T20:30:00-03:30');
  t.end();
});

t.test('index sets', (t) => {
  const set = IndexSet.parse('0,2-4,7-9', 9).with([1, 8]);
  t.same([set.toString(), set.size, set.firstMissing(5, 11)], ['0-4,7,8', 7, [5, 6, 9, 10]]);
  t.same(IndexSet.parse('0-1999999999', 2 ** 31).firstMissing(1, 2 ** 31), [2_000_000_000]);
  t.end();
});
