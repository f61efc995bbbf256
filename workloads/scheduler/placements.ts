/**
 * The Pods that occupy Nodes, with running totals, so that placing a Pod never scans the others.
 * It includes Pods whose binding is still in flight.
 */
import { conditionOf, type Pod } from '../../apiserver/controllers';
import { affinityTerm, type AffinityTerm } from './affinity-term';
import {
  ALL_ADDRESSES,
  claimsOf,
  hostPortsOf,
  occupiedBy,
  priorityOf,
  type HostPort,
} from './demand';
import { addCount, PodCounts, type CountedPod, type NodeCounts } from './pod-counts';

interface Placement extends CountedPod {
  /** Differs whenever another field does. */
  readonly version: string;
  readonly owner: string;
  readonly priority: number;
  readonly requests: ReadonlyMap<string, bigint>;
  readonly ports: readonly HostPort[];
  readonly claims: readonly string[];
  readonly antiAffinity: readonly AffinityTerm[];
}

/** A required anti-affinity term, and where the Pods that have it are. */
export interface PlacedTerm {
  readonly term: AffinityTerm;
  readonly nodes: NodeCounts;
}

const NO_REQUESTS: ReadonlyMap<string, bigint> = new Map();

/** Keyed by `namespace/name`. */
export class Placements {
  readonly counts = new PodCounts();
  readonly #pods = new Map<string, Placement>();
  readonly #requested = new Map<string, Map<string, bigint>>();
  /** The number of Pods that use each host port and claim. */
  readonly #uses = new Map<string, number>();
  readonly #byPriority = new Map<number, Set<string>>();
  readonly #replicas = new Map<string, Map<string, number>>();
  readonly #terms = new Map<string, { term: AffinityTerm; nodes: Map<string, number> }>();

  /** Records a Pod on a Node. Returns whether that changed anything. */
  set(key: string, pod: Pod, node: string): boolean {
    const { uid, generation, labels, deletionTimestamp } = pod.metadata;
    const resize = conditionOf(pod, 'PodResizePending')?.reason;
    const version = JSON.stringify([uid, generation, node, labels, deletionTimestamp, resize]);
    if (this.#pods.get(key)?.version === version) return false;
    this.delete(key);
    const placement = placementOf(pod, node, version);
    this.#pods.set(key, placement);
    this.#byPriority.getOrInsertComputed(placement.priority, () => new Set()).add(key);
    this.counts.add(placement);
    this.#total(placement, 1);
    return true;
  }

  /** Returns the Node that the Pod was on, if any. */
  delete(key: string): string | undefined {
    const placement = this.#pods.get(key);
    if (placement === undefined) return undefined;
    this.#pods.delete(key);
    const peers = this.#byPriority.get(placement.priority);
    if (peers?.delete(key) && peers.size === 0) this.#byPriority.delete(placement.priority);
    this.counts.remove(placement);
    this.#total(placement, -1);
    return placement.node;
  }

  /** Whether any Pod has a lower priority. */
  hasBelow(pod: Pod): boolean {
    return [...this.#byPriority.keys()].some((each) => each < priorityOf(pod));
  }

  /** The keys of the Pods with a lower priority. */
  below(pod: Pod): readonly string[] {
    return [...this.#byPriority].flatMap(([each, keys]) =>
      each < priorityOf(pod) ? [...keys] : [],
    );
  }

  /** The summed requests on a Node, in billionths. */
  requested(node: string): ReadonlyMap<string, bigint> {
    return this.#requested.get(node) ?? NO_REQUESTS;
  }

  isPortTaken(node: string, { port, address }: HostPort): boolean {
    const has = (suffix: string): boolean => this.#uses.has(`port ${node} ${port}${suffix}`);
    return address === ALL_ADDRESSES ? has('') : has(` ${address}`) || has(` ${ALL_ADDRESSES}`);
  }

  isClaimUsed(namespace: string, name: string): boolean {
    return this.#uses.has(`claim ${namespace}/${name}`);
  }

  /** Where the other Pods of this Pod's controller are. */
  siblings(pod: Pod): NodeCounts {
    return this.#replicas.get(ownerOf(pod)) ?? new Map();
  }

  antiAffinityTerms(): Iterable<PlacedTerm> {
    return this.#terms.values();
  }

  #total(placement: Placement, change: 1 | -1): void {
    const { node, namespace, owner } = placement;
    const requested = this.#requested.get(node) ?? new Map<string, bigint>();
    for (const [name, nanos] of placement.requests) {
      requested.set(name, (requested.get(name) ?? 0n) + BigInt(change) * nanos);
    }
    if (requested.get('pods') === 0n) this.#requested.delete(node);
    else this.#requested.set(node, requested);
    for (const { port, address } of placement.ports) {
      addCount(this.#uses, `port ${node} ${port}`, change);
      addCount(this.#uses, `port ${node} ${port} ${address}`, change);
    }
    for (const name of placement.claims) addCount(this.#uses, `claim ${namespace}/${name}`, change);
    if (owner !== '' && !placement.isTerminating) {
      const nodes = this.#replicas.get(owner) ?? new Map<string, number>();
      addCount(nodes, node, change);
      if (nodes.size === 0) this.#replicas.delete(owner);
      else this.#replicas.set(owner, nodes);
    }
    for (const term of placement.antiAffinity) {
      const key = JSON.stringify(term);
      const entry = this.#terms.get(key) ?? { term, nodes: new Map<string, number>() };
      addCount(entry.nodes, node, change);
      if (entry.nodes.size === 0) this.#terms.delete(key);
      else this.#terms.set(key, entry);
    }
  }
}

function placementOf(pod: Pod, node: string, version: string): Placement {
  const { namespace = '', labels = {}, deletionTimestamp } = pod.metadata;
  const terms = pod.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return {
    version,
    node,
    namespace,
    labels,
    isTerminating: deletionTimestamp !== undefined,
    owner: ownerOf(pod),
    priority: priorityOf(pod),
    requests: occupiedBy(pod),
    ports: hostPortsOf(pod),
    claims: claimsOf(pod).map(({ name }) => name),
    antiAffinity: (terms ?? []).map((term) => affinityTerm(term, namespace)),
  };
}

function ownerOf({ metadata }: Pod): string {
  return metadata.ownerReferences?.find(({ controller }) => controller === true)?.uid ?? '';
}
