/** The workloads and claims that `helm install --wait` would wait for, each with its root cause. */
import { FINDINGS_PER_KIND_MAX } from '../../apiserver/workbench-surface';
import {
  conditionOf,
  controllerOf,
  isPodActive,
  isPodReady,
  keyIn,
  keyOf,
  type Job,
  type Pod,
} from '../../apiserver/controllers';
import { numberAt, objectsAt, textAt, valueAt } from '../../apiserver/machinery/fields';
import { claimsOf } from '../scheduler';
import type { ClusterState } from './cluster-state';
import { observe, type Cause, type Observation } from './observation';
import { claimCause, podCause, warningsOf } from './pod-causes';
import { causeFrom, ruleRemedy } from './remedies';
import type { Workload } from './workloads';

/** The status fields that count the updated and the available Pods. */
const ROLLOUT_COUNTS: Readonly<Record<string, readonly string[]>> = {
  Deployment: ['updatedReplicas', 'availableReplicas'],
  StatefulSet: ['updatedReplicas', 'availableReplicas'],
  DaemonSet: ['updatedNumberScheduled', 'numberAvailable'],
};

/** The `not-ready` check. */
export function notReady(state: ClusterState): readonly Observation[] {
  const workloads: Observation[] = [];
  const superseded = supersededJobs(state);
  for (const workload of state.workloads) {
    const { object } = workload;
    // A cause may take a pass over the namespace, and no more than these are reported.
    if (workloads.length > FINDINGS_PER_KIND_MAX) break;
    if (superseded.has(object)) continue;
    const found = object.kind === 'Job' ? jobTrouble(workload, state) : trouble(workload, state);
    if (found !== undefined) workloads.push(observe(object, found));
  }
  return [...workloads, ...unusedClaims(state)];
}

/** The inactive Jobs that a CronJob keeps only as history, since a later one has completed. */
function supersededJobs({ workloads }: ClusterState): ReadonlySet<object> {
  const jobs = workloads
    .map(({ object }) => object as Job)
    .filter((job) => job.kind === 'Job' && controllerOf(job)?.kind === 'CronJob')
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
  const lastSuccess = new Map(
    jobs.flatMap((job, index) =>
      job.status.completionTime ? [[controllerOf(job)?.uid, index] as const] : [],
    ),
  );
  return new Set(
    jobs.filter(
      (job, index) => !job.status.active && index < (lastSuccess.get(controllerOf(job)?.uid) ?? 0),
    ),
  );
}

function trouble(workload: Workload, state: ClusterState): Cause | undefined {
  const { object, pods, replicas } = workload;
  const [first] = pods;
  if (object.kind === 'Pod' && first?.status.phase === 'Failed') {
    return headed('has failed', podCause(first, state));
  }
  const active = pods.filter(isPodActive);
  const ready = active.filter(isPodReady).length;
  const waiting = active.find((pod) => !isPodReady(pod));
  if (waiting === undefined && ready >= replicas && !isRollingOut(workload)) return undefined;
  const heading =
    object.kind === 'Pod'
      ? 'is not Ready'
      : ready >= replicas
        ? 'has not finished its rollout'
        : `is not Ready (${ready} of ${replicas} Pods)`;
  return headed(heading, waiting ? podCause(waiting, state) : ownerCause(workload, state));
}

/** Whether too few Pods are updated or available. Old ones stay ready if new ones are rejected. */
function isRollingOut({ object, replicas }: Workload): boolean {
  const counts = ROLLOUT_COUNTS[object.kind];
  if (counts === undefined) return false;
  const [updated = 0, available = 0] = counts.map((field) => numberAt(object, 'status', field));
  const strategy = valueAt(object, 'spec', 'updateStrategy');
  const kept =
    textAt(strategy, 'type') === 'OnDelete'
      ? replicas
      : (numberAt(strategy, 'rollingUpdate', 'partition') ?? 0);
  return updated < replicas - kept || available < replicas;
}

function jobTrouble(workload: Workload, state: ClusterState): Cause | undefined {
  const job = workload.object as Job;
  if (conditionOf(job, 'Complete')?.status === 'True') return undefined;
  const failure = conditionOf(job, 'Failed');
  const failedPod = workload.pods.findLast(({ status }) => status.phase === 'Failed');
  if (failure?.status === 'True') {
    const cause = failedPod ? podCause(failedPod, state) : causeFrom(failure.message ?? '');
    return headed(`has failed (${failure.reason})`, cause);
  }
  const pod = workload.pods.find(isPodActive) ?? failedPod;
  return headed('has not completed', pod ? jobPodCause(pod, state) : ownerCause(workload, state));
}

function jobPodCause(pod: Pod, state: ClusterState): Cause {
  if (!isPodReady(pod)) return podCause(pod, state);
  return { text: 'its Pod is still running', remedy: ruleRemedy(pod, state) ?? '' };
}

/** Why a workload lacks Pods, although none of them is waiting. */
function ownerCause({ object, owners, pods, replicas }: Workload, state: ClusterState): Cause {
  if (valueAt(object, 'spec', 'paused') === true) {
    return { text: 'it is paused', remedy: 'Resume it with `kubectl rollout resume`.' };
  }
  if (valueAt(object, 'spec', 'suspend') === true) {
    return { text: 'it is suspended', remedy: 'Set spec.suspend to false.' };
  }
  const failure = objectsAt(object, 'status', 'conditions').find(
    ({ type, status }) => type === 'ReplicaFailure' && status === 'True',
  );
  if (failure !== undefined) return causeFrom(textAt(failure, 'message'));
  const stopping = pods.find(({ metadata }) => metadata.deletionTimestamp !== undefined);
  if (stopping !== undefined) {
    const remedy = ruleRemedy(stopping, state) ?? 'Check its finalizers and its Node.';
    return { text: `Pod ${stopping.metadata.name} is still terminating`, remedy };
  }
  const seconds = numberAt(object, 'spec', 'minReadySeconds') ?? 0;
  if (seconds > 0 && pods.filter(isPodReady).length >= replicas) {
    const remedy = `Wait, or run \`keelson clock advance ${seconds}s\`.`;
    return { text: `its Pods must stay ready for ${seconds} s (minReadySeconds)`, remedy };
  }
  const failed = pods.findLast(({ status }) => status.phase === 'Failed');
  if (failed !== undefined) return podCause(failed, state);
  const warning = owners.flatMap((owner) => warningsOf(owner, state)).at(-1)?.message;
  if (warning !== undefined) return causeFrom(warning);
  return {
    text: 'its controller has not created the Pods yet',
    remedy: 'Check that --workloads includes that controller.',
  };
}

/** A claim that a waiting Pod uses is reported with that Pod. */
function unusedClaims(state: ClusterState): readonly Observation[] {
  const used = new Set(
    state.workloads
      .flatMap(({ pods }) => pods.filter(isPodActive))
      .flatMap((pod) => claimsOf(pod).map(({ name }) => keyIn(pod.metadata.namespace, name))),
  );
  return state.claims.all.flatMap((claim) => {
    const isUnused = !used.has(keyOf(claim)) && claim.metadata.deletionTimestamp === undefined;
    const cause = isUnused ? claimCause(claim, state) : undefined;
    return cause === undefined ? [] : [observe(claim, headed('is not bound', cause))];
  });
}

function headed(heading: string, cause: Cause): Cause {
  return { ...cause, text: `${heading}: ${cause.text}` };
}
