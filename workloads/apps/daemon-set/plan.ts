/**
 * Decides where a DaemonSet creates and deletes Pods next, and computes its status. Pure.
 *
 * Upkeep gives each fitting Node one Pod, or an old and a new one during a surge. A rolling update
 * takes its next step only when no upkeep is due, so it can rely on that.
 */
import {
  isPodActive,
  isPodReady,
  isPodTerminal,
  type ControllerRevision,
  type DaemonSet,
  type DaemonSetStatus,
  type Node,
  type Pod,
} from '../../../apiserver/controllers';
import { isAvailable, podCountOf } from '../availability';
import { REVISION_LABEL, type History } from '../history';
import { byAge } from '../order';
import { daemonPodSpec, fitOf, isUpdated, targetNodeOf, type Fit } from './placement';

/** What the controller found for one set. */
export interface Observation {
  readonly set: DaemonSet;
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly history: History;
  readonly nowMs: number;
}

/** The next step. */
export interface Plan {
  /** Names of Nodes. */
  readonly creations: readonly string[];
  readonly deletions: readonly Pod[];
}

/** A Node with the set's Pods on it, bound ones first and then by age. */
interface Site {
  readonly node: string;
  readonly fit: Fit;
  readonly pods: readonly Pod[];
  /** The first active Pod of the present template, and of any other. */
  readonly updated: Pod | undefined;
  readonly outdated: Pod | undefined;
}

/** The hash of the present template. */
export function hashOf({ latest }: History): string {
  return latest.metadata.labels?.[REVISION_LABEL] ?? latest.metadata.name;
}

function isLive(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined;
}

function isUp(pod: Pod | undefined, { set, nowMs }: Observation): boolean {
  const minReadySeconds = set.spec.minReadySeconds ?? 0;
  return pod !== undefined && isAvailable(pod, { minReadySeconds, nowMs });
}

function sitesOf({ set, nodes, pods, history }: Observation): Site[] {
  const isUnbound = (pod: Pod): number => Number(pod.spec.nodeName === undefined);
  const byNode = new Map<string | undefined, Pod[]>(
    nodes.map(({ metadata }) => [metadata.name, []]),
  );
  // A Pod that has stopped and is being deleted no longer stands in the way of its successor.
  for (const pod of pods) {
    if (isLive(pod) || !isPodTerminal(pod)) byNode.get(targetNodeOf(pod))?.push(pod);
  }
  const spec = daemonPodSpec(set);
  const hash = hashOf(history);
  return nodes.map((node) => {
    const here = byNode.get(node.metadata.name) ?? [];
    here.sort((a, b) => isUnbound(a) - isUnbound(b) || byAge(a, b));
    return {
      node: node.metadata.name,
      fit: fitOf(spec, node),
      pods: here,
      updated: here.find((pod) => isPodActive(pod) && isUpdated(pod, set, hash)),
      outdated: here.find((pod) => isPodActive(pod) && !isUpdated(pod, set, hash)),
    };
  });
}

/** Returns the next step. Pods that have failed or succeeded are in {@link finishedPods}. */
export function planPods(observed: Observation): Plan {
  const sites = sitesOf(observed);
  const { type, rollingUpdate } = observed.set.spec.updateStrategy ?? {};
  const isRolling = type === 'RollingUpdate';
  const desired = sites.filter(({ fit }) => fit === 'run').length;
  const surge = isRolling
    ? podCountOf(rollingUpdate?.maxSurge, Math.max(1, desired), Math.ceil)
    : 0;
  const isVacant = ({ pods }: Site): boolean =>
    surge > 0 ? !pods.some(isPodActive) : pods.length === 0;
  const creations = sites
    .filter((site) => site.fit === 'run' && isVacant(site))
    .map(({ node }) => node);
  const deletions = [
    ...sites.flatMap((site) => excessPods(site, surge > 0, observed)),
    ...strandedPods(observed),
  ];
  if (!isRolling || creations.length + deletions.length > 0) return { creations, deletions };
  if (surge > 0) return surgeStep(sites, { surge, desired }, observed);
  const unavailable = podCountOf(rollingUpdate?.maxUnavailable, desired, Math.ceil);
  return replacementStep(sites, Math.max(1, unavailable), observed);
}

/** Returns the Pods that have stopped and have to make room for new ones. */
export function finishedPods({ pods }: Observation): Pod[] {
  return pods.filter((pod) => isLive(pod) && isPodTerminal(pod));
}

function excessPods(site: Site, canSurge: boolean, observed: Observation): Pod[] {
  const { fit, updated, outdated } = site;
  const active = site.pods.filter(isPodActive);
  if (fit === 'none') return active;
  if (!canSurge) return active.slice(1);
  const isRelieved =
    updated !== undefined &&
    outdated !== undefined &&
    (isUp(updated, observed) || !isPodReady(outdated));
  return active.filter((pod) => pod !== updated && (pod !== outdated || isRelieved));
}

/** Pods that wait for a deleted Node. Bound ones are left to Pod garbage collection. */
function strandedPods({ nodes, pods }: Observation): Pod[] {
  const names = new Set(nodes.map(({ metadata }) => metadata.name));
  return pods.filter((pod) => {
    const target = pod.spec.nodeName === undefined ? targetNodeOf(pod) : undefined;
    return isPodActive(pod) && target !== undefined && !names.has(target);
  });
}

/** Deletes outdated Pods for upkeep to replace: all unavailable ones, and others within budget. */
function replacementStep(
  sites: readonly Site[],
  unavailableMax: number,
  observed: Observation,
): Plan {
  const occupied = sites.filter(({ fit, pods }) => fit === 'run' || pods.length > 0);
  const unavailable = occupied.filter((site) => !isUp(site.updated ?? site.outdated, observed));
  const outdated = sites.flatMap((site) => site.outdated ?? []);
  const budget = Math.max(0, unavailableMax - unavailable.length);
  const deletions = [
    ...outdated.filter((pod) => !isUp(pod, observed)),
    ...outdated.filter((pod) => isUp(pod, observed)).slice(0, budget),
  ];
  return { creations: [], deletions };
}

/** Adds new Pods beside outdated ones for upkeep to delete. Unavailable ones skip the limit. */
function surgeStep(
  sites: readonly Site[],
  { surge, desired }: { readonly surge: number; readonly desired: number },
  observed: Observation,
): Plan {
  const outdated = sites.filter((site) => site.outdated !== undefined);
  const waiting = outdated.filter(({ updated }) => updated === undefined);
  const choose = (fit: Fit, budget: number): Site[] => {
    const fitting = waiting.filter((site) => site.fit === fit);
    const healthy = fitting.filter((site) => isUp(site.outdated, observed));
    const broken = fitting.filter((site) => !isUp(site.outdated, observed));
    return [...broken, ...healthy.slice(0, Math.max(0, budget))];
  };
  // A Node that takes no new Pod keeps its old one until enough are available elsewhere.
  const available = sites.filter((site) => isUp(site.outdated ?? site.updated, observed)).length;
  return {
    creations: choose('run', surge - (outdated.length - waiting.length)).map(({ node }) => node),
    deletions: choose('keep', available - desired).flatMap((site) => site.outdated ?? []),
  };
}

/** Returns the status that the set should have. It counts Nodes, each by its oldest Pod. */
export function daemonSetStatus(observed: Observation): DaemonSetStatus {
  const { set, history } = observed;
  const sites = sitesOf(observed);
  const wanted = sites.filter(({ fit }) => fit === 'run');
  const pods = wanted.flatMap((site) => site.pods[0] ?? []);
  const numberAvailable = pods.filter((pod) => isUp(pod, observed)).length;
  return {
    currentNumberScheduled: pods.length,
    numberMisscheduled: sites.filter((site) => site.fit !== 'run' && site.pods.length > 0).length,
    desiredNumberScheduled: wanted.length,
    numberReady: pods.filter(isPodReady).length,
    observedGeneration: set.metadata.generation,
    updatedNumberScheduled: pods.filter((pod) => isUpdated(pod, set, hashOf(history))).length,
    numberAvailable,
    numberUnavailable: wanted.length - numberAvailable,
    collisionCount:
      history.collisionCount === 0 ? set.status.collisionCount : history.collisionCount,
    conditions: set.status.conditions,
  };
}

/** Returns the oldest revisions beyond the history limit that no Pod uses. */
export function expiredRevisions({ set, history, pods }: Observation): ControllerRevision[] {
  const excess = history.old.length - (set.spec.revisionHistoryLimit ?? Infinity);
  if (excess <= 0) return [];
  const inUse = new Set(pods.map(({ metadata }) => metadata.labels?.[REVISION_LABEL]));
  const unused = history.old.filter(
    ({ metadata }) => !inUse.has(metadata.labels?.[REVISION_LABEL]),
  );
  return unused.slice(0, excess);
}
