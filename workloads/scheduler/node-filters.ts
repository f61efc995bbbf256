/** The filters that look at one Node and the totals of its Pods. Pure. */
import { amountsAt, type Amounts } from '../../apiserver/machinery/amounts';
import type { Node, Pod } from '../../apiserver/controllers';
import { type ClusterView, type Filter } from './cluster-view';
import { hostPortsOf, requestsOf } from './demand';
import { matchesNodeAffinity } from './node-affinity';
import { untoleratedTaint } from './taints';

/** The taint of a cordoned Node. */
export const UNSCHEDULABLE_TAINT = {
  key: 'node.kubernetes.io/unschedulable',
  effect: 'NoSchedule',
} as const;

const CORDONED = ['node(s) were unschedulable'];
const TAINTED = ['node(s) had untolerated taint(s)'];
const NOT_SELECTED = ["node(s) didn't match Pod's node affinity/selector"];
const PORT_TAKEN = ["node(s) didn't have free ports for the requested pod ports"];

const allocatables = new WeakMap<Node, Amounts>();

/** Cordons, taints, selectors and node affinity. */
export function nodeFilter({ spec }: Pod, { namesTaints = false }: ClusterView): Filter {
  const mayUseCordoned = untoleratedTaint(spec.tolerations, [UNSCHEDULABLE_TAINT]) === undefined;
  return (node) => {
    if (node.spec.unschedulable === true && !mayUseCordoned) return CORDONED;
    const taint = untoleratedTaint(spec.tolerations, node.spec.taints);
    if (taint !== undefined && !namesTaints) return TAINTED;
    if (taint !== undefined)
      return [`node(s) had untolerated taint {${taint.key}: ${taint.value ?? ''}}`];
    return matchesNodeAffinity(spec, node) ? undefined : NOT_SELECTED;
  };
}

/** Host ports. */
export function portFilter(pod: Pod, { placements }: ClusterView): Filter {
  const ports = hostPortsOf(pod);
  return ({ metadata: { name } }) =>
    ports.some((port) => placements.isPortTaken(name, port)) ? PORT_TAKEN : undefined;
}

/** Requests, and the number of Pods. */
export function resourceFilter(pod: Pod, { placements }: ClusterView): Filter {
  const requests = [...requestsOf(pod)];
  return (node) => {
    const allocatable = allocatableOf(node);
    const requested = placements.requested(node.metadata.name);
    const total = (name: string): bigint => allocatable.get(name)?.nanos ?? 0n;
    const lacking = requests.filter(
      ([name, nanos]) => nanos + (requested.get(name) ?? 0n) > total(name),
    );
    if (lacking.length === 0) return undefined;
    return lacking.map(([name]) => (name === 'pods' ? 'Too many pods' : `Insufficient ${name}`));
  };
}

function allocatableOf(node: Node): Amounts {
  let amounts = allocatables.get(node);
  if (amounts === undefined) {
    amounts = amountsAt(node.status, 'allocatable');
    allocatables.set(node, amounts);
  }
  return amounts;
}
