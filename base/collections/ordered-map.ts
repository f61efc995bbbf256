/**
 * A sorted map in memory, on the B+ tree of `sorted-btree`. A snapshot is O(1): map and snapshot
 * share all nodes, and a later write first copies those on its path.
 *
 * To modify the map during an iteration, iterate over a snapshot.
 */
import { BTree, diffAgainst } from '../bundled/sorted-btree';

/** Order of keys: negative, 0 or positive. Must be total and never change. */
export type Compare<K> = (a: K, b: K) => number;

/** Keys of [from, to) in order; an absent bound is open. */
export interface OrderedRange<K> {
  readonly from?: K | undefined;
  readonly to?: K | undefined;
  /** From the last to the first. */
  readonly reverse?: boolean;
}

/** The read-only view of a map or of its snapshot. */
export interface ReadonlyOrderedMap<K, V> {
  readonly size: number;
  get(key: K): V | undefined;
  has(key: K): boolean;
  /** Pairs of a range in order. Do not change the map meanwhile. */
  entries(range?: OrderedRange<K>): IterableIterator<[K, V]>;
  /** How many keys are in [from, to), without walking them. */
  count(from?: K, to?: K): number;
  /** The smallest key. */
  firstKey(): K | undefined;
}

/** A node of `sorted-btree`, which does not declare it. The test of `count` guards an upgrade. */
interface TreeNode<K> {
  /** Absent in a leaf. */
  readonly children?: readonly TreeNode<K>[];
  /** The number of pairs in the subtree. */
  size(): number;
  /** The position of the first key that is not below `key`. A child counts as its last key. */
  indexOf(key: K, failXor: 0, compare: Compare<K>): number;
}

/** Larger nodes make the first write after a snapshot copy more, and save no memory. */
const NODE_KEYS_MAX = 64;

/** A sorted map with cheap snapshots. The tree can lose values once one of them is `undefined`. */
export class OrderedMap<K, V extends object | string | number> implements ReadonlyOrderedMap<K, V> {
  readonly #compare: Compare<K>;
  #tree: BTree<K, V>;

  constructor(compare: Compare<K>) {
    this.#compare = compare;
    this.#tree = new BTree(undefined, compare, NODE_KEYS_MAX);
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: K): V | undefined {
    return this.#tree.get(key);
  }

  has(key: K): boolean {
    return this.#tree.has(key);
  }

  set(key: K, value: V): void {
    this.#tree.set(key, value);
  }

  delete(key: K): void {
    this.#tree.delete(key);
  }

  clear(): void {
    this.#tree.clear();
  }

  /** An O(1) snapshot that later changes do not affect. */
  snapshot(): ReadonlyOrderedMap<K, V> {
    return this.fork();
  }

  /** An independent, writable copy. Neither map sees the other's changes. */
  fork(): OrderedMap<K, V> {
    const copy = new OrderedMap<K, V>(this.#compare);
    copy.#tree = this.#tree.clone();
    return copy;
  }

  /** The keys whose values are not the same in `other`. It skips the nodes that both share. */
  differingKeys(other: OrderedMap<K, V>): K[] {
    const keys: K[] = [];
    const add = (key: K): void => void keys.push(key);
    diffAgainst(this.#tree, other.#tree, add, add, add);
    return keys;
  }

  *entries({ from, to, reverse = false }: OrderedRange<K> = {}): IterableIterator<[K, V]> {
    const tree = this.#tree;
    // Counting down spares a comparison with the bound for each pair.
    let left = this.count(from, to);
    for (const pair of reverse ? tree.entriesReversed(to, undefined, true) : tree.entries(from)) {
      if (left-- === 0) return;
      yield pair;
    }
  }

  count(from?: K, to?: K): number {
    const upTo = to === undefined ? this.size : this.#rank(to);
    return Math.max(0, upTo - (from === undefined ? 0 : this.#rank(from)));
  }

  firstKey(): K | undefined {
    return this.#tree.minKey();
  }

  /**
   * How many keys are below `key`. The tree's public count, `forRange`, searches every leaf of the
   * range, which would cost each page of a list 4 ms at 150,000 objects. So this reads its nodes.
   */
  #rank(key: K): number {
    let rank = 0;
    let node = (this.#tree as unknown as { readonly _root?: TreeNode<K> })._root;
    while (node !== undefined) {
      const at = node.indexOf(key, 0, this.#compare);
      if (node.children === undefined) return rank + at;
      for (let i = 0; i < at; i++) rank += (node.children[i] as TreeNode<K>).size();
      node = node.children[at];
    }
    return rank;
  }
}
