/**
 * Decides which Pods a StatefulSet creates and deletes next, and computes its status. Pure.
 *
 * Each ordinal is visited first, then surplus Pods go, then outdated ones are replaced from the
 * highest ordinal down. OrderedReady takes one step at a time and waits for the Pods before it.
 * Parallel scales at once, but still updates only one Pod, or `maxUnavailable`, at a time.
 * The strategy Recreate first deletes all outdated Pods, and waits until they are gone.
 */
import {
  isPodReady,
  isPodTerminal,
  type ControllerRevision,
  type Pod,
  type StatefulSet,
  type StatefulSetStatus,
} from '../../../apiserver/controllers';
import type { FeatureGates } from '../../../apiserver/features';
import { formatTime } from '../../../apiserver/machinery/time';
import { isAvailable, podCountOf } from '../availability';
import { REVISION_LABEL, type History } from '../history';
import { BURST_PODS_MAX } from '../pacing';
import { ordinalsOf } from './identity';

/** What the controller found for one set. */
export interface Observation {
  readonly set: StatefulSet;
  /** By ordinal. */
  readonly pods: ReadonlyMap<number, Pod>;
  readonly history: History;
  readonly nowMs: number;
  readonly gates: FeatureGates;
}

/** What is done for one ordinal. A Pod that `waits` only gets its missing claims. */
export type Visit =
  | { readonly action: 'create'; readonly ordinal: number }
  | { readonly action: 'delete' | 'wait' | 'repair'; readonly ordinal: number; readonly pod: Pod };

/** The next step, in order. A failure ends it. */
export interface Plan {
  readonly visits: readonly Visit[];
  /** The Pods outside the range of ordinals. They must own their claims before they are deleted. */
  readonly surplus: readonly Pod[];
  readonly deletions: readonly Pod[];
}

const RECREATION = {
  deleting: { status: 'True', reason: 'RecreateInProgress', message: 'Deleting old revision pods' },
  creating: {
    status: 'True',
    reason: 'RecreateInProgress',
    message: 'Waiting for new-revision pods to be created',
  },
  complete: {
    status: 'False',
    reason: 'RecreateCompleted',
    message: 'All pods recreated successfully',
  },
} as const;

function revisionOf(pod: Pod): string | undefined {
  return pod.metadata.labels?.[REVISION_LABEL];
}

function isLive(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined;
}

function isHealthy(pod: Pod, { set, nowMs }: Observation): boolean {
  const minReadySeconds = set.spec.minReadySeconds ?? 0;
  return (
    isLive(pod) && pod.status.phase === 'Running' && isAvailable(pod, { minReadySeconds, nowMs })
  );
}

/** The revision that the Pods had before the update in progress. */
function currentRevision({ set, history }: Observation): ControllerRevision {
  const isCurrent = ({ metadata }: ControllerRevision): boolean =>
    metadata.name === set.status.currentRevision;
  return history.old.find(isCurrent) ?? history.latest;
}

/** Returns the revision of a new Pod. Below the partition it is not the latest. */
export function revisionFor(ordinal: number, observed: Observation): ControllerRevision {
  const { spec, status } = observed.set;
  const { type, rollingUpdate } = spec.updateStrategy ?? {};
  // Without a partition, the Pods that the update has not reached yet keep their revision.
  const unreached = type === 'RollingUpdate' ? (status.currentReplicas ?? 0) : 0;
  const held = rollingUpdate === undefined ? unreached : (rollingUpdate.partition ?? 0);
  const isHeld = ordinal < ordinalsOf(observed.set).start + held;
  return isHeld ? currentRevision(observed) : observed.history.latest;
}

/** Returns the next step. */
export function planPods(observed: Observation): Plan {
  const { set, pods } = observed;
  const { start, end } = ordinalsOf(set);
  const isOrdered = set.spec.podManagementPolicy !== 'Parallel';
  const leaving = toRecreate(observed);
  if (leaving.length > 0) {
    return { visits: [], surplus: [], deletions: leaving.filter(isLive).slice(0, BURST_PODS_MAX) };
  }
  const visits: Visit[] = [];
  for (let ordinal = start, writes = 0; ordinal < end; ordinal++) {
    const visit = visitOf(ordinal, observed, isOrdered);
    visits.push(visit);
    if (visit.action === 'create' || visit.action === 'delete') writes++;
    const isLast = isOrdered ? visit.action !== 'repair' : writes === BURST_PODS_MAX;
    if (isLast) return { visits, surplus: [], deletions: [] };
  }
  const surplus = [...pods]
    .filter(([ordinal]) => ordinal < start || ordinal >= end)
    .sort(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  const deletions = isOrdered
    ? nextInOrder(observed, surplus)
    : [...surplus, ...outdated(observed).filter((pod) => !isPodTerminal(pod))];
  return { visits, surplus, deletions: deletions.filter(isLive).slice(0, BURST_PODS_MAX) };
}

/** The Pods that must be gone before the strategy Recreate creates any. */
function toRecreate({ set, pods, history }: Observation): readonly Pod[] {
  if (set.spec.updateStrategy?.type !== 'Recreate') return [];
  return [...pods.values()].filter((pod) => revisionOf(pod) !== history.latest.metadata.name);
}

function visitOf(ordinal: number, observed: Observation, isOrdered: boolean): Visit {
  const pod = observed.pods.get(ordinal);
  if (pod === undefined) return { action: 'create', ordinal };
  if (isPodTerminal(pod)) return { action: isLive(pod) ? 'delete' : 'wait', ordinal, pod };
  return { action: isOrdered && !isHealthy(pod, observed) ? 'wait' : 'repair', ordinal, pod };
}

function nextInOrder(observed: Observation, [highest, ...lower]: readonly Pod[]): readonly Pod[] {
  if (highest === undefined) return outdated(observed);
  // An unhealthy Pod may go only if it is the only one: a second failure could cost the quorum.
  const mayGo = isHealthy(highest, observed) || lower.every((pod) => isHealthy(pod, observed));
  return mayGo ? [highest] : [];
}

/** The Pod that a rolling update replaces next, if those above it are healthy. */
function outdated(observed: Observation): Pod[] {
  const { type, rollingUpdate } = observed.set.spec.updateStrategy ?? {};
  if (type === 'OnDelete' || type === 'Recreate') return [];
  if (observed.gates.isEnabled('MaxUnavailableStatefulSet')) return outdatedInBudget(observed);
  const { start, end } = ordinalsOf(observed.set);
  for (let ordinal = end - 1; ordinal >= start + (rollingUpdate?.partition ?? 0); ordinal--) {
    const pod = observed.pods.get(ordinal);
    if (pod === undefined) break;
    if (isLive(pod) && revisionOf(pod) !== observed.history.latest.metadata.name) return [pod];
    if (!isHealthy(pod, observed)) break;
  }
  return [];
}

/** The outdated Pods that are unavailable anyway, and as many others as `maxUnavailable` allows. */
function outdatedInBudget(observed: Observation): Pod[] {
  const { set, pods, history } = observed;
  const { partition = 0, maxUnavailable = 1 } = set.spec.updateStrategy?.rollingUpdate ?? {};
  const { start, end } = ordinalsOf(set);
  const from = (first: number): Pod[] =>
    [...pods]
      .filter(([ordinal]) => ordinal >= first && ordinal < end)
      .sort(([a], [b]) => b - a)
      .map(([, pod]) => pod);
  const isUp = (pod: Pod): boolean => isHealthy(pod, observed);
  const first = start + (observed.gates.isEnabled('BudgetAbovePartition') ? partition : 0);
  const allowed = Math.max(1, podCountOf(maxUnavailable, end - first, Math.floor));
  const unavailable = end - first - from(first).filter(isUp).length;
  const old = from(start + partition).filter(
    (pod) => revisionOf(pod) !== history.latest.metadata.name,
  );
  return [
    ...old.filter((pod) => !isUp(pod)),
    ...old.filter(isUp).slice(0, Math.max(0, allowed - unavailable)),
  ];
}

/** Returns the status that the set should have. */
export function statefulSetStatus(observed: Observation): StatefulSetStatus {
  const { set, history, nowMs } = observed;
  const { replicas = 1, minReadySeconds = 0, updateStrategy } = set.spec;
  const pods = [...observed.pods.values()];
  const ready = pods.filter((pod) => pod.status.phase === 'Running' && isPodReady(pod));
  const countAt = ({ metadata }: ControllerRevision): number =>
    pods.filter((pod) => isLive(pod) && revisionOf(pod) === metadata.name).length;
  const updatedReplicas = countAt(history.latest);
  // During a scale-down, updated Pods that are surplus must not stand in for outdated ones.
  const isComplete =
    (updateStrategy?.type === 'RollingUpdate' ||
      observed.gates.isEnabled('OnDeleteUpdateCompletes')) &&
    [pods.length, updatedReplicas, ready.length].every((count) => count === replicas);
  const current = isComplete ? history.latest : currentRevision(observed);
  return {
    observedGeneration: set.metadata.generation,
    replicas: pods.length,
    readyReplicas: ready.length,
    currentReplicas: countAt(current),
    updatedReplicas,
    currentRevision: current.metadata.name,
    updateRevision: history.latest.metadata.name,
    collisionCount: history.collisionCount,
    conditions: withRecreation(observed, isComplete),
    availableReplicas: ready.filter((pod) => isAvailable(pod, { minReadySeconds, nowMs })).length,
  };
}

/** The set's conditions, with `Progressing` once the strategy Recreate has begun an update. */
function withRecreation(
  observed: Observation,
  isComplete: boolean,
): StatefulSetStatus['conditions'] {
  const { spec, status } = observed.set;
  if (spec.updateStrategy?.type !== 'Recreate') return status.conditions;
  const old = status.conditions?.find(({ type }) => type === 'Progressing');
  const isDeleting = toRecreate(observed).length > 0;
  const isInProgress = isDeleting || currentRevision(observed) !== observed.history.latest;
  if (!isInProgress && (old === undefined || !isComplete)) return status.conditions;
  const stage = RECREATION[isDeleting ? 'deleting' : isComplete ? 'complete' : 'creating'];
  const lastTransitionTime =
    old?.status === stage.status ? old.lastTransitionTime : formatTime(observed.nowMs);
  const others = status.conditions?.filter((each) => each !== old) ?? [];
  return [...others, { type: 'Progressing', ...stage, lastTransitionTime }];
}

/** Returns the revisions beyond the history limit. Those in use do not count towards it. */
export function expiredRevisions(observed: Observation): ControllerRevision[] {
  const { set, history, pods } = observed;
  const limit = set.spec.revisionHistoryLimit ?? Infinity;
  if (limit < 0 || history.old.length <= limit) return [];
  const inUse = new Set([set.status.currentRevision, ...[...pods.values()].map(revisionOf)]);
  const unused = history.old.filter(({ metadata }) => !inUse.has(metadata.name));
  return unused.slice(0, Math.max(0, unused.length - limit));
}
