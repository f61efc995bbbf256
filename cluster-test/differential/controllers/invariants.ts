/** What must hold at every revision of a step, written without the controllers' own helpers. */
import { PODS, REPLICA_SETS, type Pod } from '../../../apiserver/controllers';
import { ObjectSet, type Change } from './recorded-cluster';

/** Gets the state before a step, and returns a check of each later state: a complaint or false. */
export type Invariant = (before: ObjectSet) => (now: ObjectSet, change: Change) => string | false;

/** Replays the changes from index `from` on, and returns the first violation of each invariant. */
export function violations(
  changes: readonly Change[],
  from: number,
  invariants: readonly Invariant[],
): readonly string[] {
  return invariants.flatMap((invariant) => {
    const state = new ObjectSet(changes.slice(0, from));
    const check = invariant(state);
    for (const change of changes.slice(from)) {
      state.apply(change);
      const complaint = check(state, change);
      if (complaint !== false) return [`revision ${change.revision}: ${complaint}`];
    }
    return [];
  });
}

/** The ReplicaSets together ask for at most this many Pods, or no more than before. */
export function replicasAtMost(limit: number): Invariant {
  const sum = (state: ObjectSet): number =>
    state.of(REPLICA_SETS).reduce((total, { spec }) => total + (spec.replicas ?? 0), 0);
  return (before) => {
    const most = Math.max(limit, sum(before));
    return (now) => sum(now) > most && `ReplicaSets ask for ${sum(now)} Pods, above ${most}`;
  };
}

/** At least this many Pods are ready, or no fewer than before. */
export function readyAtLeast(limit: number): Invariant {
  const count = (state: ObjectSet): number => state.of(PODS).filter(isServing).length;
  return (before) => {
    const least = Math.min(limit, count(before));
    return (now) => count(now) < least && `${count(now)} Pods are ready, below ${least}`;
  };
}

/** At most this many Pods are neither ended nor being deleted, or no more than before. */
export function activeAtMost(limit: number): Invariant {
  const count = (state: ObjectSet): number =>
    state.of(PODS).filter((pod) => !hasEnded(pod) && !isDeleted(pod)).length;
  return (before) => {
    const most = Math.max(limit, count(before));
    return (now) => count(now) > most && `${count(now)} Pods are active, above ${most}`;
  };
}

/** No Pod is created while one of another image may still run. */
export const oneImageAtATime: Invariant = () => (now, change) => {
  if (!isPodCreation(change)) return false;
  const images = new Set(
    now
      .of(PODS)
      .filter((pod) => !hasEnded(pod))
      .map(imageOf),
  );
  return images.size > 1 && `Pods of ${[...images].join(' and ')} run together`;
};

/** A StatefulSet's Pod is created only when all lower ordinals are ready. */
export const createdInOrder: Invariant = () => (now, change) => {
  if (!isPodCreation(change)) return false;
  const ordinal = ordinalOf(change.object as Pod);
  const ready = now.of(PODS).filter((pod) => ordinalOf(pod) < ordinal && isServing(pod));
  return (
    ready.length < ordinal && `Pod ${ordinal} was created with ${ready.length} ready before it`
  );
};

/** A StatefulSet's Pods are deleted one at a time, from the highest ordinal down. */
export const deletedInReverse: Invariant = () => {
  const seen = new Set<string>();
  let last = Infinity;
  return (now, { object }) => {
    if (object.kind !== 'Pod' || !isDeleted(object as Pod) || seen.has(object.metadata.uid)) {
      return false;
    }
    seen.add(object.metadata.uid);
    const previous = last;
    const ordinal = ordinalOf(object as Pod);
    last = ordinal;
    if (ordinal >= previous) return `Pod ${ordinal} was deleted after Pod ${previous}`;
    return now.of(PODS).filter(isDeleted).length > 1 && 'two Pods terminate at once';
  };
};

/** A Job's Pod is created this long after the last failure, or up to 5 s later under load. */
export function retriedAfter(seconds: number): Invariant {
  return () => (now, change) => {
    if (!isPodCreation(change)) return false;
    const ends = now
      .of(PODS)
      .filter((pod) => indexOf(pod) === indexOf(change.object))
      .flatMap(({ status }) => status.containerStatuses?.[0]?.state?.terminated?.finishedAt ?? []);
    if (ends.length === 0) return false;
    const createdMs = Date.parse(change.object.metadata.creationTimestamp);
    const waited = (createdMs - Math.max(...ends.map((end) => Date.parse(end)))) / 1000;
    return (waited < seconds || waited > seconds + 5) && `a Pod was replaced after ${waited} s`;
  };
}

function indexOf({ metadata }: Change['object']): string | undefined {
  return metadata.labels?.['batch.kubernetes.io/job-completion-index'];
}

function isPodCreation({ type, object }: Change): boolean {
  return type === 'ADDED' && object.kind === 'Pod';
}

function isServing(pod: Pod): boolean {
  const isReady = pod.status.conditions?.some(
    (each) => each.type === 'Ready' && each.status === 'True',
  );
  return isReady === true && !isDeleted(pod);
}

function isDeleted({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}

function hasEnded({ status }: Pod): boolean {
  return status.phase === 'Succeeded' || status.phase === 'Failed';
}

function imageOf({ spec }: Pod): string | undefined {
  return spec.containers[0]?.image;
}

function ordinalOf({ metadata }: Pod): number {
  return Number(metadata.name.split('-').at(-1));
}
