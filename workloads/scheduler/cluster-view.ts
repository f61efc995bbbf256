/** The input of a scheduling decision, and the shape of its rules. */
import type {
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
} from '../../apiserver/controllers';
import type { NamespaceLabels } from './affinity-term';
import type { Placements } from './placements';
import { addCount, type NodeCounts } from './pod-counts';

/** The cluster as the scheduler knows it. */
export interface ClusterView {
  /** By name, in the order that breaks ties. */
  readonly nodes: ReadonlyMap<string, Node>;
  readonly placements: Placements;
  /** The Node on which the Pod has waited for its volumes or its victims. */
  readonly reserved?: string | undefined;
  /** Whether a rejection names the taint that the Pod does not tolerate. */
  readonly namesTaints?: boolean;
  readonly namespaceLabels: NamespaceLabels;
  readonly claim: (namespace: string, name: string) => PersistentVolumeClaim | undefined;
  readonly volume: (name: string) => PersistentVolume | undefined;
  readonly volumes: () => readonly PersistentVolume[];
  readonly storageClass: (name: string) => StorageClass | undefined;
}

/** Why a Node cannot take a Pod, in kube-scheduler's words. */
export type Rejection = readonly string[];

/** A rule that is prepared once per Pod, then applied to each Node. */
export type Filter = (node: Node) => Rejection | undefined;

/** Ranks the Nodes that fit. Lower is better. */
export type Cost = (node: Node) => number;

/** The Node's value of a topology key, such as its zone. */
export function domainOf(node: Node | undefined, topologyKey: string): string | undefined {
  return node?.metadata.labels?.[topologyKey];
}

/** Sums counts per domain, and returns a Node's sum. Nodes without the key are in no domain. */
export function domainCounts(
  { nodes }: ClusterView,
  topologyKey: string,
  counts: readonly NodeCounts[],
): (node: Node) => number {
  const sums = new Map<string, number>();
  for (const byNode of counts) {
    for (const [name, count] of byNode) {
      const domain = domainOf(nodes.get(name), topologyKey);
      if (domain !== undefined) addCount(sums, domain, count);
    }
  }
  return (node) => {
    const domain = domainOf(node, topologyKey);
    return domain === undefined ? 0 : (sums.get(domain) ?? 0);
  };
}
