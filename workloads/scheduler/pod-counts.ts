/**
 * Counts the placed Pods that a selector matches, per Node. A selector's first use scans all Pods;
 * from then on its counts follow each change, so scheduling n replicas costs O(n), not O(n²).
 */
import { labelsSatisfy, type LabelRequirement } from '../../apiserver/machinery/label-selector';

/** What a selector sees of a placed Pod. */
export interface CountedPod {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly node: string;
  readonly isTerminating: boolean;
}

/** Selects Pods in all namespaces. */
export interface PodQuery {
  readonly requirements: readonly LabelRequirement[];
  readonly includesTerminating: boolean;
}

/** Positive counts by Node name. */
export type NodeCounts = ReadonlyMap<string, number>;

interface Counter {
  readonly query: PodQuery;
  readonly byNamespace: Map<string, Map<string, number>>;
}

/** Each change of a Pod updates every counter, so the least recently used are dropped. */
const COUNTERS_MAX = 128;

/** Whether labels satisfy all requirements. */
export function matchesAll(
  requirements: readonly LabelRequirement[],
  labels: Readonly<Record<string, string>>,
): boolean {
  return requirements.every((each) => labelsSatisfy(labels, each));
}

/** Adds to a count, and removes it at zero. */
export function addCount(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}

/** The placed Pods, and the counts of recently used selectors. */
export class PodCounts {
  readonly #pods = new Set<CountedPod>();
  readonly #counters = new Map<string, Counter>();

  add(pod: CountedPod): void {
    this.#pods.add(pod);
    for (const counter of this.#counters.values()) count(counter, pod, 1);
  }

  /** Stops counting a Pod. `pod` must be the very object that was added. */
  remove(pod: CountedPod): void {
    this.#pods.delete(pod);
    for (const counter of this.#counters.values()) count(counter, pod, -1);
  }

  /** The matching Pods by namespace. The result is valid until the next change. */
  matching(query: PodQuery): ReadonlyMap<string, NodeCounts> {
    const key = JSON.stringify(query);
    const counter = this.#counters.get(key) ?? this.#scan(query);
    this.#counters.delete(key);
    this.#counters.set(key, counter);
    const [oldest = ''] = this.#counters.keys();
    if (this.#counters.size > COUNTERS_MAX) this.#counters.delete(oldest);
    return counter.byNamespace;
  }

  #scan(query: PodQuery): Counter {
    const counter: Counter = { query, byNamespace: new Map() };
    for (const pod of this.#pods) count(counter, pod, 1);
    return counter;
  }
}

function count({ query, byNamespace }: Counter, pod: CountedPod, change: number): void {
  if (pod.isTerminating && !query.includesTerminating) return;
  if (!matchesAll(query.requirements, pod.labels)) return;
  const counts = byNamespace.get(pod.namespace) ?? new Map<string, number>();
  addCount(counts, pod.node, change);
  if (counts.size === 0) byNamespace.delete(pod.namespace);
  else byNamespace.set(pod.namespace, counts);
}
