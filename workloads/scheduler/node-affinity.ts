/** Whether a Pod's `nodeSelector` and node affinity select a Node. Pure. */
import { labelsSatisfy, type LabelRequirement } from '../../apiserver/machinery/label-selector';
import type {
  Node,
  NodeSelector,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  PodSpec,
} from '../../apiserver/controllers';

const OPERATORS: ReadonlyMap<string, LabelRequirement['operator']> = new Map([
  ['In', 'in'],
  ['NotIn', 'notIn'],
  ['Exists', 'exists'],
  ['DoesNotExist', 'doesNotExist'],
  ['Gt', 'greaterThan'],
  ['Lt', 'lessThan'],
]);

/** Whether the Node satisfies both `nodeSelector` and the required node affinity. */
export function matchesNodeAffinity({ nodeSelector = {}, affinity }: PodSpec, node: Node): boolean {
  const { labels = {} } = node.metadata;
  return (
    Object.entries(nodeSelector).every(([key, value]) => labels[key] === value) &&
    matchesNodeSelector(
      affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
      node,
    )
  );
}

/** Whether any term selects the Node. An absent selector selects all. */
export function matchesNodeSelector(selector: NodeSelector | undefined, node: Node): boolean {
  if (selector === undefined) return true;
  return selector.nodeSelectorTerms.some((term) => matchesTerm(term, node));
}

/** The summed weights of the preferred node affinity terms that select the Node. */
export function nodePreference({ affinity }: PodSpec, node: Node): number {
  const terms = affinity?.nodeAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return terms
    .filter(({ preference }) => matchesTerm(preference, node))
    .reduce((sum, { weight }) => sum + weight, 0);
}

/** The only Nodes that can match, if every term names them, as for a DaemonSet's Pod. */
export function namedNodes({ affinity }: PodSpec): ReadonlySet<string> | undefined {
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const names = (required?.nodeSelectorTerms ?? []).map(
    ({ matchFields }) => matchFields?.find(({ operator }) => operator === 'In')?.values,
  );
  if (names.length === 0 || names.includes(undefined)) return undefined;
  return new Set(names.flatMap((each) => each ?? []));
}

/** k8s: an empty term selects nothing. */
function matchesTerm(term: NodeSelectorTerm, { metadata }: Node): boolean {
  const { matchExpressions = [], matchFields = [] } = term;
  return (
    matchExpressions.length + matchFields.length > 0 &&
    matchExpressions.every((each) => satisfies(metadata.labels ?? {}, each)) &&
    matchFields.every((each) => satisfies({ 'metadata.name': metadata.name }, each))
  );
}

function satisfies(
  labels: Readonly<Record<string, string>>,
  requirement: NodeSelectorRequirement,
): boolean {
  const { key, values = [] } = requirement;
  const operator = OPERATORS.get(requirement.operator);
  const isComparison = operator === 'greaterThan' || operator === 'lessThan';
  // Validation accepts a bound that is not a number.
  if (operator === undefined || (isComparison && !/^[+-]?\d+$/.test(values[0] ?? ''))) return false;
  return labelsSatisfy(labels, { key, operator, values });
}
