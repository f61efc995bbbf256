/** Scenarios for Jobs, claims and scheduling. */
import {
  JOBS,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PODS,
  REPLICA_SETS,
  type PodSpec,
} from '../../../apiserver/controllers';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Random } from '../../../base/ports/random';
import { activeAtMost } from './invariants';
import { create, NAME, patch, remove, SELECTOR, task, template, type Step } from './scenario';

/** A Job that is resumed and completes. */
export function* completingJob(random: Random): Iterable<Step> {
  for (;;) {
    const parallelism = 2 + random.below(2);
    const completions = 1 + random.below(3);
    const completionMode = random.pick(['Indexed', 'NonIndexed']);
    const spec = { parallelism, completions, completionMode, template: task('task:1') };
    yield create(JOBS, { ...spec, suspend: true });
    yield patch(JOBS, { suspend: false }, activeAtMost(Math.min(parallelism, completions)));
    yield random.pick([remove(JOBS, 'Background'), patch(JOBS, { ttlSecondsAfterFinished: 0 })]);
  }
}

/** Each way in which a Job fails without waiting for a backoff. */
export function* failingJob(random: Random): Iterable<Step> {
  const onExitCodes = { operator: 'In', values: [3] };
  const indexed = { completionMode: 'Indexed', completions: 2, parallelism: 2 };
  const failures: readonly JsonObject[] = [
    { backoffLimit: 0 },
    { podFailurePolicy: { rules: [{ action: 'FailJob', onExitCodes }] } },
    { ...indexed, backoffLimitPerIndex: 0 },
    {
      ...indexed,
      backoffLimitPerIndex: 2,
      podFailurePolicy: { rules: [{ action: 'FailIndex', onExitCodes }] },
    },
    { activeDeadlineSeconds: 2, template: task('endless:1') },
  ];
  for (;;) {
    const failure = random.pick(failures);
    const waitMs = 'activeDeadlineSeconds' in failure ? 3_000 : 0;
    yield { ...create(JOBS, { template: task('failing:1'), ...failure }), waitMs };
    yield remove(JOBS, 'Foreground');
  }
}

/** A Job that never ends, with changes of its parallelism and a suspension. */
export function* runningJob(random: Random): Iterable<Step> {
  const parallelism = 2 + random.below(2);
  const spec = { parallelism, completions: 5, template: task('endless:1') };
  yield create(JOBS, spec, activeAtMost(parallelism));
  yield patch(JOBS, { parallelism: random.pick([1, 4]) }, activeAtMost(4));
  yield patch(JOBS, { suspend: true });
  yield patch(JOBS, { suspend: false }, activeAtMost(4));
}

/** A claim is provisioned, used by a Pod and released. */
export function* claim(random: Random): Iterable<Step> {
  const resources = { requests: { storage: random.pick(['1Gi', '500Mi']) } };
  yield create(CLAIMS, { accessModes: ['ReadWriteOnce'], resources });
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: NAME } }];
  yield create(PODS, { ...template('app:1', { volumes }).spec });
  yield remove(CLAIMS, 'Background');
  yield remove(PODS, 'Background');
}

/** Four Pods under a constraint that the three Nodes meet for some of them, or for none. */
export function* scheduling(random: Random): Iterable<Step> {
  const term = { labelSelector: SELECTOR, topologyKey: 'kubernetes.io/hostname' };
  const required = { requiredDuringSchedulingIgnoredDuringExecution: [term] };
  const spread = { ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' } as const;
  const container = { name: 'main', image: 'app:1' };
  const constraints: readonly Partial<PodSpec>[] = [
    { affinity: { podAntiAffinity: required } },
    { affinity: { podAffinity: required } },
    { topologySpreadConstraints: [{ ...spread, minDomains: 4 }] },
    { nodeSelector: { disk: 'none' } },
    { schedulingGates: [{ name: 'example.com/wait' }] },
    { containers: [{ ...container, resources: { requests: { cpu: '1000', memory: '1Pi' } } }] },
    {
      containers: [
        { ...container, ports: [{ containerPort: 80, hostPort: 1 + random.below(65_535) }] },
      ],
    },
  ];
  for (;;) {
    const constrained = template('app:1', random.pick(constraints));
    yield create(REPLICA_SETS, { replicas: 4, selector: SELECTOR, template: constrained });
    yield remove(REPLICA_SETS, 'Background');
  }
}
