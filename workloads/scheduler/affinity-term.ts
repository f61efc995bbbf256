/** A Pod affinity or anti-affinity term, in the form in which it is evaluated. Pure. */
import type { LabelRequirement } from '../../apiserver/machinery/label-selector';
import { requirementsOf } from '../../apiserver/machinery/match-labels';
import type { PodAffinityTerm } from '../../apiserver/controllers';
import { matchesAll } from './pod-counts';

type Labels = Readonly<Record<string, string>>;

/** Looks up the labels of a Namespace. */
export type NamespaceLabels = (namespace: string) => Labels;

/** The API server has already merged `matchLabelKeys` into the selector. */
export interface AffinityTerm {
  readonly topologyKey: string;
  /** Undefined selects no Pod. */
  readonly requirements: readonly LabelRequirement[] | undefined;
  readonly namespaces: readonly string[];
  /** Selects more namespaces. */
  readonly namespaceRequirements: readonly LabelRequirement[] | undefined;
}

/** A term that says nothing about namespaces applies to that of its own Pod. */
export function affinityTerm(term: PodAffinityTerm, ownNamespace: string): AffinityTerm {
  const { topologyKey, namespaces = [], namespaceSelector, labelSelector } = term;
  const isLocal = namespaces.length === 0 && namespaceSelector === undefined;
  return {
    topologyKey,
    requirements: requirementsOf(labelSelector),
    namespaces: isLocal ? [ownNamespace] : namespaces,
    namespaceRequirements: requirementsOf(namespaceSelector),
  };
}

/** Whether the term applies to the Pods of a namespace. */
export function coversNamespace(
  { namespaces, namespaceRequirements }: AffinityTerm,
  namespace: string,
  labelsOf: NamespaceLabels,
): boolean {
  if (namespaces.includes(namespace)) return true;
  return (
    namespaceRequirements !== undefined && matchesAll(namespaceRequirements, labelsOf(namespace))
  );
}

export function selectsPod(
  term: AffinityTerm,
  { namespace = '', labels = {} }: { readonly namespace?: string; readonly labels?: Labels },
  labelsOf: NamespaceLabels,
): boolean {
  return (
    term.requirements !== undefined &&
    coversNamespace(term, namespace, labelsOf) &&
    matchesAll(term.requirements, labels)
  );
}
