/**
 * An interval tree: a treap that is ordered by the start of each range, and in which each node
 * knows the furthest end below it. A change takes O(log n), and a search that much for each match.
 */
import { compareBytes } from '../../base/encoding/bytes';
import type { KeyRange } from '../kv';

/** An end; undefined reaches beyond the last key. */
type End = KeyRange['end'];

interface Node<Item> {
  readonly item: Item;
  /** No node below has a higher one. */
  readonly priority: number;
  left: Tree<Item>;
  right: Tree<Item>;
  furthest: End;
}

type Tree<Item> = Node<Item> | undefined;

interface Ranged {
  readonly range: KeyRange;
}

/** Items with distinct ranges. */
export class RangeTree<Item extends Ranged> {
  #root: Tree<Item>;
  /** The state of a xorshift generator. The shape of the tree has no effect on any result. */
  #seed = 1;

  add(item: Item): void {
    this.#seed ^= this.#seed << 13;
    this.#seed ^= this.#seed >>> 17;
    this.#seed ^= this.#seed << 5;
    const { end: furthest } = item.range;
    const node = { item, priority: this.#seed, left: undefined, right: undefined, furthest };
    const [below, above] = split(this.#root, item.range);
    this.#root = join(join(below, node), above);
  }

  delete(item: Item): void {
    this.#root = without(this.#root, item);
  }

  /** Calls `found` for each item whose range has the key. */
  match(key: Uint8Array, found: (item: Item) => void): void {
    search(this.#root, key, found);
  }
}

function search<Item extends Ranged>(
  tree: Tree<Item>,
  key: Uint8Array,
  found: (item: Item) => void,
): void {
  for (let node = tree; node !== undefined && compareEnds(key, node.furthest) < 0;) {
    const { start, end } = node.item.range;
    if (compareBytes(start, key) > 0) {
      node = node.left;
      continue;
    }
    search(node.left, key, found);
    if (compareEnds(key, end) < 0) found(node.item);
    node = node.right;
  }
}

/** The nodes that are ordered before `range`, and the others. */
function split<Item extends Ranged>(node: Tree<Item>, range: KeyRange): [Tree<Item>, Tree<Item>] {
  if (node === undefined) return [undefined, undefined];
  if (compareRanges(node.item.range, range) < 0) {
    const [below, above] = split(node.right, range);
    return [linked(node, node.left, below), above];
  }
  const [below, above] = split(node.left, range);
  return [below, linked(node, above, node.right)];
}

/** All of `below` must be ordered before all of `above`. */
function join<Item extends Ranged>(below: Tree<Item>, above: Tree<Item>): Tree<Item> {
  if (below === undefined || above === undefined) return below ?? above;
  return below.priority > above.priority
    ? linked(below, below.left, join(below.right, above))
    : linked(above, join(below, above.left), above.right);
}

function without<Item extends Ranged>(node: Tree<Item>, item: Item): Tree<Item> {
  if (node === undefined) return undefined;
  if (node.item === item) return join(node.left, node.right);
  return compareRanges(item.range, node.item.range) < 0
    ? linked(node, without(node.left, item), node.right)
    : linked(node, node.left, without(node.right, item));
}

/** Gives a node these children. */
function linked<Item extends Ranged>(
  node: Node<Item>,
  left: Tree<Item>,
  right: Tree<Item>,
): Node<Item> {
  node.left = left;
  node.right = right;
  node.furthest = node.item.range.end;
  for (const child of [left, right]) {
    if (child && compareEnds(child.furthest, node.furthest) > 0) node.furthest = child.furthest;
  }
  return node;
}

function compareRanges(a: KeyRange, b: KeyRange): number {
  return compareBytes(a.start, b.start) || compareEnds(a.end, b.end);
}

function compareEnds(a: End, b: End): number {
  if (a !== undefined && b !== undefined) return compareBytes(a, b);
  return Number(a === undefined) - Number(b === undefined);
}
