/**
 * Computes the status of a Deployment. Pure.
 *
 * The reason of the Progressing condition is the rollout's state, and its `lastUpdateTime` starts
 * the progress deadline:
 *
 *   NewReplicaSetCreated ─> ReplicaSetUpdated ─> NewReplicaSetAvailable
 *                               │      ▲
 *                    ProgressDeadlineExceeded
 *
 * A pause stops the deadline, and resuming restarts it.
 */
import {
  conditionOf,
  type Deployment,
  type DeploymentCondition,
  type DeploymentStatus,
} from '../../../apiserver/controllers';
import { quoted } from '../../../apiserver/machinery/status';
import { formatTime, parseTime } from '../../../apiserver/machinery/time';
import { boundsOf, setsOf, sizeOf, sum, type Rollout } from './sizes';

/** The largest int32 turns the deadline and the Progressing condition off. */
const NO_DEADLINE = 2 ** 31 - 1;
const PROGRESSING = 'Progressing';
const COMPLETE = 'NewReplicaSetAvailable';
const TIMED_OUT = 'ProgressDeadlineExceeded';
const PAUSED = 'DeploymentPaused';

type Conditions = readonly DeploymentCondition[];
type Verdict = Pick<DeploymentCondition, 'status' | 'reason' | 'message'>;

/** What the reconcile did before it computes the status. */
export type SyncResult =
  | { readonly kind: 'held' }
  | { readonly kind: 'advanced' }
  | { readonly kind: 'created'; readonly name: string };

function progressIn(conditions: Conditions | undefined): DeploymentCondition | undefined {
  return conditions?.find(({ type }) => type === PROGRESSING);
}

function without(conditions: Conditions, type: string): Conditions {
  return conditions.filter((condition) => condition.type !== type);
}

/** Moves the condition to the end of the list, with a new `lastUpdateTime`. */
function renewed(conditions: Conditions, type: string, verdict: Verdict, now: string): Conditions {
  const old = conditions.find((condition) => condition.type === type);
  const lastTransitionTime = old?.status === verdict.status ? old.lastTransitionTime : now;
  return [
    ...without(conditions, type),
    { type, ...verdict, lastUpdateTime: now, lastTransitionTime },
  ];
}

/** Like {@link renewed}, but only if status or reason change. */
function changed(conditions: Conditions, type: string, verdict: Verdict, now: string): Conditions {
  const old = conditions.find((condition) => condition.type === type);
  const isSame = old?.status === verdict.status && old.reason === verdict.reason;
  return isSame ? conditions : renewed(conditions, type, verdict, now);
}

function hasDeadline({ spec }: Deployment): boolean {
  return (spec.progressDeadlineSeconds ?? NO_DEADLINE) !== NO_DEADLINE;
}

/** Whether all replicas are updated and available, and no old one is left. */
export function isComplete(deployment: Deployment, status: DeploymentStatus): boolean {
  const { desired } = boundsOf(deployment);
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
  return (
    status.observedGeneration === deployment.metadata.generation &&
    counts.every((count = 0) => count === desired)
  );
}

/** Returns when the rollout times out unless it progresses; Infinity if no deadline is running. */
export function deadlineMs(deployment: Deployment, status: DeploymentStatus): number {
  const progress = progressIn(status.conditions);
  if (progress === undefined || !hasDeadline(deployment)) return Infinity;
  if ([COMPLETE, TIMED_OUT, PAUSED].includes(progress.reason ?? '')) return Infinity;
  // The timestamp is cut to whole seconds. Without the extra one, the deadline could come early.
  const seconds = (deployment.spec.progressDeadlineSeconds ?? 0) + 1;
  return (parseTime(progress.lastUpdateTime ?? '') ?? 0) + seconds * 1000;
}

/** Returns the status that the Deployment should have. */
export function deploymentStatus(
  rollout: Rollout,
  outcome: SyncResult,
  nowMs: number,
): DeploymentStatus {
  const { deployment } = rollout;
  const now = formatTime(nowMs);
  const counts = countsOf(rollout);
  let conditions = deployment.status.conditions ?? [];
  const milestone = hasDeadline(deployment) ? milestoneOf(rollout, outcome) : undefined;
  if (milestone !== undefined) conditions = renewed(conditions, PROGRESSING, milestone, now);
  conditions = changed(conditions, 'Available', availabilityOf(deployment, counts), now);
  if (outcome.kind === 'held') return { ...counts, conditions };
  conditions = withProgress(rollout, { ...counts, conditions }, nowMs);
  return { ...counts, conditions: withReplicaFailure(conditions, rollout) };
}

/** Returns the status after the ReplicaSet could not be created. */
export function failedStatus(
  deployment: Deployment,
  message: string,
  nowMs: number,
): DeploymentStatus {
  const { status } = deployment;
  if (!hasDeadline(deployment)) return status;
  const verdict = { status: 'False', reason: 'ReplicaSetCreateError', message } as const;
  const conditions = changed(status.conditions ?? [], PROGRESSING, verdict, formatTime(nowMs));
  return { ...status, conditions };
}

function countsOf(rollout: Rollout): DeploymentStatus {
  const { deployment, current } = rollout;
  const sets = setsOf(rollout);
  const availableReplicas = sum(sets, ({ status }) => status.availableReplicas);
  return {
    observedGeneration: deployment.metadata.generation,
    replicas: sum(sets, ({ status }) => status.replicas),
    updatedReplicas: current?.status.replicas,
    readyReplicas: sum(sets, ({ status }) => status.readyReplicas),
    availableReplicas,
    unavailableReplicas: Math.max(0, sum(sets, sizeOf) - availableReplicas),
    terminatingReplicas: sum(sets, ({ status }) => status.terminatingReplicas),
    collisionCount: deployment.status.collisionCount,
  };
}

function availabilityOf(deployment: Deployment, counts: DeploymentStatus): Verdict {
  if ((counts.availableReplicas ?? 0) >= boundsOf(deployment).availableMin) {
    const message = 'Deployment has minimum availability.';
    return { status: 'True', reason: 'MinimumReplicasAvailable', message };
  }
  const message = 'Deployment does not have minimum availability.';
  return { status: 'False', reason: 'MinimumReplicasUnavailable', message };
}

/** The changes of the Progressing condition that do not follow from replica counts. */
function milestoneOf({ deployment, current }: Rollout, outcome: SyncResult): Verdict | undefined {
  if (outcome.kind === 'created') {
    const message = `Created new replica set ${quoted(outcome.name)}`;
    return { status: 'True', reason: 'NewReplicaSetCreated', message };
  }
  const progress = progressIn(deployment.status.conditions);
  if (progress?.reason === TIMED_OUT) return undefined;
  if ((deployment.spec.paused === true) !== (progress?.reason === PAUSED)) {
    return deployment.spec.paused === true
      ? { status: 'Unknown', reason: PAUSED, message: 'Deployment is paused' }
      : { status: 'Unknown', reason: 'DeploymentResumed', message: 'Deployment is resumed' };
  }
  if (progress !== undefined || current === undefined) return undefined;
  const message = `Found new replica set ${quoted(current.metadata.name)}`;
  return { status: 'True', reason: 'FoundNewReplicaSet', message };
}

function withProgress(rollout: Rollout, status: DeploymentStatus, nowMs: number): Conditions {
  const { deployment, current } = rollout;
  const { conditions = [] } = status;
  if (!hasDeadline(deployment)) return without(conditions, PROGRESSING);
  // Scaling and the loss of Pods start no rollout, so they have no deadline.
  if (oldReplicasOf(status) === 0 && progressIn(conditions)?.reason === COMPLETE) return conditions;
  const now = formatTime(nowMs);
  const { kind, metadata } = current ?? deployment;
  const subject = `${kind} ${quoted(metadata.name)}`;
  if (isComplete(deployment, status)) {
    const message = `${subject} has successfully progressed.`;
    return changed(conditions, PROGRESSING, { status: 'True', reason: COMPLETE, message }, now);
  }
  if (hasProgressed(deployment.status, status)) {
    const message = `${subject} is progressing.`;
    const verdict = { status: 'True', reason: 'ReplicaSetUpdated', message } as const;
    return renewed(conditions, PROGRESSING, verdict, now);
  }
  if (nowMs < deadlineMs(deployment, status)) return conditions;
  const message = `${subject} has timed out progressing.`;
  return changed(conditions, PROGRESSING, { status: 'False', reason: TIMED_OUT, message }, now);
}

function oldReplicasOf({ replicas = 0, updatedReplicas = 0 }: DeploymentStatus): number {
  return replicas - updatedReplicas;
}

function hasProgressed(before: DeploymentStatus, after: DeploymentStatus): boolean {
  const gains = ['updatedReplicas', 'readyReplicas', 'availableReplicas'] as const;
  return (
    oldReplicasOf(after) < oldReplicasOf(before) ||
    gains.some((count) => (after[count] ?? 0) > (before[count] ?? 0))
  );
}

/** Copies the failure of the current ReplicaSet, or else that of an old one. */
function withReplicaFailure(conditions: Conditions, rollout: Rollout): Conditions {
  const type = 'ReplicaFailure';
  const failure = setsOf(rollout)
    .map((set) => conditionOf(set, type))
    .findLast((condition) => condition !== undefined);
  if (failure === undefined) return without(conditions, type);
  const { status, reason, message, lastTransitionTime } = failure;
  return changed(
    conditions,
    type,
    { status, reason, message },
    lastTransitionTime ?? formatTime(0),
  );
}
