/**
 * Chooses the Pods that must make room for one of a higher priority (k8s: scheduler's
 * DefaultPreemption). It tries each choice out in the placements, and leaves them as they were.
 */
import { keyOf, type Node, type Pod, type PodDisruptionBudget } from '../../apiserver/controllers';
import { selectorMatches } from '../../apiserver/machinery/label-validation';
import { parseTime } from '../../apiserver/machinery/time';
import { fitsOn, unresolvableFor } from './choose-node';
import type { ClusterView } from './cluster-view';
import { priorityOf } from './demand';

/** A Node on which the Pod fits once the victims are gone. */
export interface Preemption {
  readonly node: string;
  readonly victims: readonly Pod[];
  /** How many of the victims a disruption budget protects. */
  readonly violations: number;
}

/** The Pods of a lower priority, and the budgets that protect them where there is a choice. */
export interface Candidates {
  readonly pods: readonly Pod[];
  readonly budgets: readonly PodDisruptionBudget[];
}

/** The search ends after this many candidate Nodes (k8s: minCandidateNodesAbsolute). */
const CHOICES_MAX = 100;
/** Makes every priority positive, so that another victim always adds to the sum. */
const PRIORITY_OFFSET = 2 ** 31;

/** The least harmful preemption. A Pod stays with its nominated Node while that can take it. */
export function choosePreemption(
  pod: Pod,
  view: ClusterView,
  { pods, budgets }: Candidates,
): Preemption | undefined {
  if (pod.spec.preemptionPolicy === 'Never' || pods.length === 0) return undefined;
  const byNode = Map.groupBy(pods, (each) => each.spec.nodeName);
  const isUnresolvable = unresolvableFor(pod, view);
  const on = (node: Node | undefined): Preemption | undefined => {
    if (node === undefined || isUnresolvable(node)) return undefined;
    const here = byNode.get(node.metadata.name);
    return here && preemptionOn(node, pod, view, { pods: here, budgets });
  };
  const nominated = on(view.nodes.get(pod.status.nominatedNodeName ?? ''));
  if (nominated !== undefined) return nominated;
  const choices: Preemption[] = [];
  for (const node of view.nodes.values()) {
    const choice = on(node);
    if (choice !== undefined && choices.push(choice) === CHOICES_MAX) break;
  }
  return choices.sort(byHarm)[0];
}

/** Removes all candidates, then puts back each that leaves room: the protected ones first. */
function preemptionOn(
  node: Node,
  pod: Pod,
  view: ClusterView,
  { pods, budgets }: Candidates,
): Preemption | undefined {
  const { name } = node.metadata;
  const fits = (): boolean => fitsOn(node, pod, view);
  const remove = (each: Pod): void => void view.placements.delete(keyOf(each));
  const restore = (each: Pod): void => void view.placements.set(keyOf(each), each, name);
  pods.forEach(remove);
  if (!fits()) {
    pods.forEach(restore);
    return undefined;
  }
  const sorted = [...pods].sort(byImportance);
  const guarded = protectedPods(sorted, budgets);
  const victims = [...new Set([...guarded, ...sorted])].filter((each) => {
    restore(each);
    if (fits()) return false;
    remove(each);
    return true;
  });
  victims.forEach(restore);
  const violations = victims.filter((each) => guarded.includes(each)).length;
  return { node: name, victims, violations };
}

/** The Pods that a budget would not let go if all were deleted in this order. */
function protectedPods(pods: readonly Pod[], budgets: Candidates['budgets']): readonly Pod[] {
  const guarded = budgets.flatMap(({ metadata, spec: { selector = {} }, status }) => {
    if (Object.keys(selector).length === 0) return [];
    return pods
      .filter((pod) => pod.metadata.namespace === metadata.namespace && !isDeleted(pod))
      .filter((pod) => selectorMatches(selector, pod.metadata.labels))
      .slice(Math.max(status.disruptionsAllowed ?? 0, 0));
  });
  return pods.filter((pod) => guarded.includes(pod));
}

/** Terminating Pods come last, so that a repeated decision finds the same victims. */
function byImportance(a: Pod, b: Pod): number {
  return (
    Number(isDeleted(a)) - Number(isDeleted(b)) ||
    priorityOf(b) - priorityOf(a) ||
    startMsOf(a) - startMsOf(b) ||
    (keyOf(a) < keyOf(b) ? -1 : 1)
  );
}

function byHarm(a: Preemption, b: Preemption): number {
  const other = harmOf(b);
  return harmOf(a).reduce((order, harm, i) => order || harm - (other[i] ?? 0), 0);
}

/** Each number breaks the ties of the one before. */
function harmOf({ victims, violations }: Preemption): readonly number[] {
  const highest = Math.max(...victims.map(priorityOf));
  const sum = victims.reduce((total, each) => total + priorityOf(each) + PRIORITY_OFFSET, 0);
  const starts = victims.filter((each) => priorityOf(each) === highest).map(startMsOf);
  return [violations, highest, sum, -Math.min(...starts)];
}

function startMsOf({ status: { startTime } }: Pod): number {
  return parseTime(startTime ?? '') ?? Number.MAX_SAFE_INTEGER;
}

function isDeleted({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}
