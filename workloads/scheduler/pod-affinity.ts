/** Affinity and anti-affinity between Pods. Pure. */
import type { Node, Pod, WeightedPodAffinityTerm } from '../../apiserver/controllers';
import { affinityTerm, coversNamespace, selectsPod, type AffinityTerm } from './affinity-term';
import { domainCounts, domainOf, type ClusterView, type Cost, type Filter } from './cluster-view';
import type { NodeCounts } from './pod-counts';

const NOT_ATTRACTED = ["node(s) didn't match pod affinity rules"];
const REPELLED = ["node(s) didn't match pod anti-affinity rules"];
const REPELLED_BY_OTHERS = ["node(s) didn't satisfy existing pods anti-affinity rules"];

/** The Pod's required terms, and the required anti-affinity of the Pods already placed. */
export function podAffinityFilter(pod: Pod, view: ClusterView): Filter {
  const { metadata, spec } = pod;
  const [affinity = [], antiAffinity = []] = [
    spec.affinity?.podAffinity,
    spec.affinity?.podAntiAffinity,
  ].map((each) =>
    each?.requiredDuringSchedulingIgnoredDuringExecution?.map((term) =>
      affinityTerm(term, metadata.namespace ?? ''),
    ),
  );
  const isAttracted = attraction(pod, affinity, view);
  const own = antiAffinity.map((term) =>
    domainCounts(view, term.topologyKey, selected([term], view)),
  );
  const others = [...view.placements.antiAffinityTerms()]
    .filter(({ term }) => selectsPod(term, metadata, view.namespaceLabels))
    .map(({ term, nodes }) => domainCounts(view, term.topologyKey, [nodes]));
  return (node) => {
    if (!isAttracted(node)) return NOT_ATTRACTED;
    if (own.some((countAt) => countAt(node) > 0)) return REPELLED;
    return others.some((countAt) => countAt(node) > 0) ? REPELLED_BY_OTHERS : undefined;
  };
}

/** The Pod's preferred terms: each selected Pod in a Node's domain counts with the weight. */
export function podAffinityCost({ metadata, spec }: Pod, view: ClusterView): Cost {
  const weighted = (terms: readonly WeightedPodAffinityTerm[] | undefined, sign: number): Cost[] =>
    (terms ?? []).map(({ weight, podAffinityTerm }) => {
      const term = affinityTerm(podAffinityTerm, metadata.namespace ?? '');
      const countAt = domainCounts(view, term.topologyKey, selected([term], view));
      return (node) => sign * weight * countAt(node);
    });
  const { podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const costs = [
    ...weighted(podAffinity?.preferredDuringSchedulingIgnoredDuringExecution, -1),
    ...weighted(podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution, 1),
  ];
  return (node) => costs.reduce((sum, cost) => sum + cost(node), 0);
}

/** Checks a Node for Pods that match all terms. The first Pod that selects itself is exempt. */
function attraction(
  { metadata }: Pod,
  terms: readonly AffinityTerm[],
  view: ClusterView,
): (node: Node) => boolean {
  if (terms.length === 0) return () => true;
  const counts = selected(terms, view);
  const counters = terms.map(({ topologyKey }) => domainCounts(view, topologyKey, counts));
  // A Pod on a Node without any of the keys starts no group.
  const hasGroup = counters.some((countAt) =>
    [...view.nodes.values()].some((node) => countAt(node) > 0),
  );
  if (!hasGroup && terms.every((term) => selectsPod(term, metadata, view.namespaceLabels))) {
    return (node) => terms.every(({ topologyKey }) => domainOf(node, topologyKey) !== undefined);
  }
  return (node) => counters.every((countAt) => countAt(node) > 0);
}

/** Where the Pods that match all the terms are, per namespace. */
function selected(terms: readonly AffinityTerm[], view: ClusterView): readonly NodeCounts[] {
  if (terms.some(({ requirements }) => requirements === undefined)) return [];
  const requirements = terms.flatMap((term) => term.requirements ?? []);
  return [...view.placements.counts.matching({ requirements, includesTerminating: true })]
    .filter(([name]) => terms.every((term) => coversNamespace(term, name, view.namespaceLabels)))
    .map(([, counts]) => counts);
}
