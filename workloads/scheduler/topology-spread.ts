/** Topology spread constraints. Pure. */
import type { LabelRequirement } from '../../apiserver/machinery/label-selector';
import { requirementsOf } from '../../apiserver/machinery/match-labels';
import type { Node, Pod, TopologySpreadConstraint } from '../../apiserver/controllers';
import { domainOf, type ClusterView, type Cost, type Filter } from './cluster-view';
import { matchesNodeAffinity } from './node-affinity';
import { matchesAll } from './pod-counts';
import { untoleratedTaint } from './taints';

const TOO_SKEWED = "node(s) didn't match pod topology spread constraints";

/** The `DoNotSchedule` constraints. */
export function spreadFilter(pod: Pod, view: ClusterView): Filter {
  const skews = skewsOf(pod, view, 'DoNotSchedule');
  return (node) => {
    for (const { maxSkew, skewAt } of skews) {
      const skew = skewAt(node);
      if (skew === undefined) return [`${TOO_SKEWED} (missing required label)`];
      if (skew > maxSkew) return [TOO_SKEWED];
    }
    return undefined;
  };
}

/** The `ScheduleAnyway` constraints. A Node without the topology key comes last. */
export function spreadCost(pod: Pod, view: ClusterView): Cost {
  const skews = skewsOf(pod, view, 'ScheduleAnyway');
  return (node) => skews.reduce((sum, { skewAt }) => sum + (skewAt(node) ?? Infinity), 0);
}

interface Skew {
  readonly maxSkew: number;
  /** By how much the Node's domain would exceed the emptiest; undefined if it is in none. */
  readonly skewAt: (node: Node) => number | undefined;
}

function skewsOf(pod: Pod, view: ClusterView, whenUnsatisfiable: string): readonly Skew[] {
  const constraints = (pod.spec.topologySpreadConstraints ?? []).filter(
    (each) => each.whenUnsatisfiable === whenUnsatisfiable,
  );
  if (constraints.length === 0) return [];
  const labelled = [...view.nodes.values()].filter((node) =>
    constraints.every(({ topologyKey }) => domainOf(node, topologyKey) !== undefined),
  );
  return constraints.map((constraint) => {
    const nodes = labelled.filter((node) => isEligible(node, constraint, pod));
    return { maxSkew: constraint.maxSkew, skewAt: skewOver(nodes, constraint, pod, view) };
  });
}

function isEligible(node: Node, constraint: TopologySpreadConstraint, { spec }: Pod): boolean {
  const { nodeAffinityPolicy, nodeTaintsPolicy } = constraint;
  if (nodeAffinityPolicy !== 'Ignore' && !matchesNodeAffinity(spec, node)) return false;
  if (nodeTaintsPolicy !== 'Honor') return true;
  return untoleratedTaint(spec.tolerations, node.spec.taints) === undefined;
}

function skewOver(
  nodes: readonly Node[],
  constraint: TopologySpreadConstraint,
  { metadata: { namespace = '', labels = {} } }: Pod,
  view: ClusterView,
): Skew['skewAt'] {
  const { topologyKey, minDomains = 1 } = constraint;
  const requirements = selectorOf(constraint, labels);
  // k8s: an empty selector counts no Pods.
  const counts =
    requirements === undefined || requirements.length === 0
      ? undefined
      : view.placements.counts
          .matching({ requirements, includesTerminating: false })
          .get(namespace);
  const sums = new Map<string, number>();
  for (const node of nodes) {
    const domain = domainOf(node, topologyKey) ?? '';
    sums.set(domain, (sums.get(domain) ?? 0) + (counts?.get(node.metadata.name) ?? 0));
  }
  const least = sums.size < minDomains ? 0 : Math.min(...sums.values());
  const itself = requirements !== undefined && matchesAll(requirements, labels) ? 1 : 0;
  return (node) => {
    const domain = domainOf(node, topologyKey);
    return domain === undefined ? undefined : (sums.get(domain) ?? 0) + itself - least;
  };
}

function selectorOf(
  { labelSelector, matchLabelKeys = [] }: TopologySpreadConstraint,
  labels: Readonly<Record<string, string>>,
): readonly LabelRequirement[] | undefined {
  const sameValues = Object.entries(labels)
    .filter(([key]) => matchLabelKeys.includes(key))
    .map(([key, value]): LabelRequirement => ({ key, operator: 'in', values: [value] }));
  return requirementsOf(labelSelector)?.concat(sameValues);
}
