/**
 * The scheduling decision for one Pod. Pure and deterministic: filters remove Nodes, in
 * kube-scheduler's order so that the reasons match, and then each cost breaks the ties of the one
 * before. kube-scheduler instead adds weighted scores and picks among equals at random.
 */
import type { Node, Pod } from '../../apiserver/controllers';
import { isSimulated, ZONE_LABEL } from '../simulated-node';
import {
  domainCounts,
  type ClusterView,
  type Cost,
  type Filter,
  type Rejection,
} from './cluster-view';
import { namedNodes, nodePreference } from './node-affinity';
import { nodeFilter, portFilter, resourceFilter } from './node-filters';
import { podAffinityCost, podAffinityFilter } from './pod-affinity';
import { addCount } from './pod-counts';
import { untoleratedTaint } from './taints';
import { spreadCost, spreadFilter } from './topology-spread';
import { planVolumes, type Reservation } from './volumes';

/** The result of {@link chooseNode}. */
export type Decision =
  | { readonly kind: 'unschedulable'; readonly message: string }
  | {
      readonly kind: 'chosen';
      readonly node: string;
      /** Set if the Pod must wait until its claims are bound. */
      readonly reservation: Reservation | undefined;
    };

const NOT_NAMED = ["node(s) didn't satisfy plugin(s) [NodeAffinity]"];
const NO_DEVICES = 'cannot allocate all claims (keelson does not allocate devices)';

/** Picks the best Node that fits, or says why none does. */
export function chooseNode(pod: Pod, view: ClusterView): Decision {
  const nodes = [...view.nodes.values()];
  if (nodes.length === 0) return unschedulable('no nodes available to schedule pods');
  const volumes = planVolumes(pod, view);
  if (volumes.kind === 'blocked') {
    return unschedulable(`0/${nodes.length} nodes are available: ${volumes.reason}.`);
  }
  if (pod.spec.resourceClaims !== undefined) {
    return unschedulable(`0/${nodes.length} nodes are available: ${NO_DEVICES}.`);
  }
  const filters = filtersOf(pod, view, volumes.filter);
  const rejections = nodes.map((node) => firstRejection(filters, node));
  const fitting = nodes.filter((_, i) => rejections[i] === undefined);
  const stays: Cost = ({ metadata }) => (metadata.name === view.reserved ? 0 : 1);
  const [best] = [stays, ...costsOf(pod, view)].reduce(cheapest, fitting);
  if (best === undefined)
    return unschedulable(explain(rejections.filter((each) => each !== undefined)));
  return { kind: 'chosen', node: best.metadata.name, reservation: volumes.reserve(best) };
}

/** Whether {@link chooseNode} would consider this Node. */
export function fitsOn(node: Node, pod: Pod, view: ClusterView): boolean {
  const volumes = planVolumes(pod, view);
  if (volumes.kind === 'blocked' || pod.spec.resourceClaims !== undefined) return false;
  return firstRejection(filtersOf(pod, view, volumes.filter), node) === undefined;
}

/** Tells whether a Node rejects the Pod whichever Pods leave it. */
export function unresolvableFor(pod: Pod, view: ClusterView): (node: Node) => boolean {
  const filters = fixedFiltersOf(pod, view);
  return (node) => firstRejection(filters, node) !== undefined;
}

function unschedulable(message: string): Decision {
  return { kind: 'unschedulable', message };
}

function fixedFiltersOf(pod: Pod, view: ClusterView): readonly Filter[] {
  const names = namedNodes(pod.spec);
  return [
    ({ metadata }) => (names?.has(metadata.name) === false ? NOT_NAMED : undefined),
    nodeFilter(pod, view),
  ];
}

function filtersOf(pod: Pod, view: ClusterView, volumeFilter: Filter): readonly Filter[] {
  return [
    ...fixedFiltersOf(pod, view),
    portFilter(pod, view),
    resourceFilter(pod, view),
    volumeFilter,
    spreadFilter(pod, view),
    podAffinityFilter(pod, view),
  ];
}

function firstRejection(filters: readonly Filter[], node: Node): Rejection | undefined {
  for (const filter of filters) {
    const rejection = filter(node);
    if (rejection !== undefined) return rejection;
  }
  return undefined;
}

function costsOf(pod: Pod, view: ClusterView): readonly Cost[] {
  const { spec } = pod;
  const siblings = view.placements.siblings(pod);
  return [
    // A Node that the user created may have no kubelet to run the Pod.
    (node) => (isSimulated(node) ? 0 : 1),
    (node) => (untoleratedTaint(spec.tolerations, node.spec.taints, ['PreferNoSchedule']) ? 1 : 0),
    (node) => -nodePreference(spec, node),
    podAffinityCost(pod, view),
    spreadCost(pod, view),
    ({ metadata: { name } }) => siblings.get(name) ?? 0,
    domainCounts(view, ZONE_LABEL, [siblings]),
    ({ metadata: { name } }) => Number(view.placements.requested(name).get('pods') ?? 0n),
  ];
}

function cheapest(nodes: readonly Node[], cost: Cost): readonly Node[] {
  if (nodes.length <= 1) return nodes;
  const costs = nodes.map(cost);
  const least = Math.min(...costs);
  return nodes.filter((_, i) => costs[i] === least);
}

/** `0/3 nodes are available: 1 Too many pods, 2 node(s) were unschedulable.` */
function explain(rejections: readonly Rejection[]): string {
  const counts = new Map<string, number>();
  for (const reasons of rejections) for (const reason of reasons) addCount(counts, reason, 1);
  const parts = [...counts].map(([reason, count]) => `${count} ${reason}`).sort();
  return `0/${rejections.length} nodes are available: ${parts.join(', ')}.`;
}
