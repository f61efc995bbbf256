/** Computes the status of a ReplicaSet or ReplicationController. Pure. */
import {
  isPodActive,
  isPodReady,
  isPodTerminal,
  type Pod,
  type ReplicaSet,
  type ReplicaSetStatus,
  type ReplicationController,
} from '../../../apiserver/controllers';
import { formatTime } from '../../../apiserver/machinery/time';
import { isAvailable } from '../availability';

/** Why the last attempt to create or delete Pods failed. */
export interface ReplicaFailure {
  readonly reason: 'FailedCreate' | 'FailedDelete';
  readonly message: string;
}

/** What the controller found for one set. */
export interface Observation {
  readonly pods: readonly Pod[];
  readonly failure: ReplicaFailure | undefined;
  readonly nowMs: number;
}

/** Returns the status that the set should have. */
export function replicaSetStatus(
  set: ReplicaSet | ReplicationController,
  { pods, failure, nowMs }: Observation,
  countsTerminating: boolean,
): ReplicaSetStatus {
  const availability = { minReadySeconds: set.spec.minReadySeconds ?? 0, nowMs };
  const labels = Object.entries(set.spec.template?.metadata?.labels ?? {});
  const active = pods.filter(isPodActive);
  const ready = active.filter(isPodReady);
  const isFullyLabeled = ({ metadata }: Pod): boolean =>
    labels.every(([key, value]) => metadata.labels?.[key] === value);
  const terminatingReplicas = pods.filter((pod) => !isPodTerminal(pod)).length - active.length;
  return {
    replicas: active.length,
    fullyLabeledReplicas: active.filter(isFullyLabeled).length,
    readyReplicas: ready.length,
    availableReplicas: ready.filter((pod) => isAvailable(pod, availability)).length,
    ...(countsTerminating && { terminatingReplicas }),
    observedGeneration: set.metadata.generation,
    conditions: withFailure(set.status.conditions ?? [], failure, nowMs),
  };
}

/** The first failure stays until an attempt succeeds: messages name Pods, so each one differs. */
function withFailure(
  conditions: NonNullable<ReplicaSetStatus['conditions']>,
  failure: ReplicaFailure | undefined,
  nowMs: number,
): ReplicaSetStatus['conditions'] {
  const type = 'ReplicaFailure';
  if (failure === undefined) return conditions.filter((each) => each.type !== type);
  if (conditions.some((each) => each.type === type)) return conditions;
  const lastTransitionTime = formatTime(nowMs);
  return [...conditions, { type, status: 'True', lastTransitionTime, ...failure }];
}
