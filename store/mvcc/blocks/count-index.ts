/**
 * Counts current keys per block. Block boundaries and counts are in memory, so counting a large
 * range reads only the blocks at its edges. Pure: the engine's owner reads the keys of the block
 * that {@link CountIndex.next} returns and passes them to {@link CountIndex.learn}, and apply
 * reports each changed key.
 *
 *   start '' ········· 'b/7' ········ 'f' ······················ 'x' ·············· end
 *   count    256             311          not known yet              901: too large
 *                                         ^ due                      ^ due: to be split
 *
 * Creating a key costs one addition. Splitting a block requires reading all its keys, so the owner
 * decides when to do it. Until then a count reads larger edges, and marks those blocks as wanted.
 */
import { assert } from '../../../base/assert';
import { bytesId } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { KeyRange } from '../../kv';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import { sumOfCounts, type BlockCount } from '../counts-record';
import { bytesOf, findBlock, partsOf, rangeOf, unknownBlock, type Block } from './block';
import { HotKeys, inheritKeys } from './hot-keys';
import { inheritRevisions, KeySetChanges } from './key-set-changes';

/** How to count a range: the sum of the known blocks, and the parts that must be scanned. */
export interface CountPlan {
  readonly counted: number;
  readonly unread: readonly KeyRange[];
}

/** A block whose keys must be read, with their number if it is known. */
export interface DueBlock {
  readonly range: KeyRange;
  readonly count: number | undefined;
}

/** An in-memory index of key counts, by block of the current column. */
export class CountIndex {
  /** The hot keys and the key set changes are kept in the same blocks. */
  readonly hotKeys: HotKeys;
  readonly keySet: KeySetChanges;
  /** In key order, without gaps: the first starts below every key. */
  readonly #blocks: Block[];
  /** Blocks that were never read, are too large, or are hot and lack their keys. */
  readonly #due: Set<Block>;
  readonly #sizes: StoreTuning['countBlocks'];

  /** `revision` is that of the state, about whose earlier changes the index knows nothing. */
  constructor(
    revision: number,
    { countBlocks, hotBlocks } = DEFAULT_TUNING,
    counts: readonly BlockCount[] = [{ start: '', count: undefined }],
  ) {
    assert(counts[0]?.start === '', 'the first block starts below every key');
    this.#sizes = countBlocks;
    this.#blocks = counts.map(({ start, count }) => ({ ...unknownBlock(start, revision), count }));
    this.#due = new Set(this.#blocks.filter(({ count = Infinity }) => count > countBlocks.keysMax));
    this.keySet = new KeySetChanges(this.#blocks);
    this.hotKeys = new HotKeys(this.#blocks, hotBlocks, (block) => {
      block.isWanted = true;
      this.#due.add(block);
    });
  }

  /** The blocks as they are now. They change with the index. */
  get counts(): readonly BlockCount[] {
    return this.#blocks;
  }

  /** Whether there is a block to read. */
  get isDue(): boolean {
    return this.#due.size > 0;
  }

  /** Whether a read had to scan a block that is still due. */
  get isWanted(): boolean {
    return this.#nextDue()?.isWanted === true;
  }

  /** The number of blocks. */
  get size(): number {
    return this.#blocks.length;
  }

  /** The number of keys; undefined until every block has been read. */
  get total(): number | undefined {
    return sumOfCounts(this.#blocks);
  }

  /** Records that a key was created (1), overwritten (0) or deleted (-1). */
  change(id: string, difference: 1 | 0 | -1): void {
    const at = this.#find(id);
    const block = this.#blocks[at] as Block;
    if (difference !== 1) this.hotKeys.addStale(block);
    if (block.count === undefined || difference === 0) return;
    block.count += difference;
    assert(block.count >= 0, 'only keys that were counted are deleted', { count: block.count });
    this.hotKeys.change(block, id, difference);
    if (block.count > this.#sizes.keysMax) {
      this.#due.add(block);
    } else if (difference === -1) {
      if (!block.isWanted || !this.hotKeys.isHot(block)) this.#due.delete(block);
      this.#merge(at);
      this.#merge(at - 1);
    }
  }

  /** Drops the counts of the blocks that overlap a range, which was deleted at `revision`. */
  forget({ start, end }: KeyRange, revision: number): void {
    const first = this.#find(bytesId(start));
    const last = end === undefined ? this.#blocks.length - 1 : this.#find(bytesId(end));
    const block = unknownBlock((this.#blocks[first] as Block).start, revision);
    for (const old of this.#blocks.splice(first, last - first + 1, block)) {
      inheritRevisions(block, old);
      this.#due.delete(old);
    }
    this.#due.add(block);
  }

  /**
   * Makes the uncounted parts of a range blocks of their own, which are wanted. False if there are
   * none. No block may be in the hands of the owner.
   */
  wantUncounted({ start, end }: KeyRange): boolean {
    const from = bytesId(start);
    const to = end && bytesId(end);
    if (to !== undefined && from >= to) return false;
    this.#cutUncounted(from);
    if (to !== undefined) this.#cutUncounted(to);
    const last = to === undefined ? this.#blocks.length : this.#find(to);
    const uncounted = this.#blocks
      .slice(this.#find(from), last)
      .filter(({ count }) => count === undefined);
    for (const block of uncounted) block.isWanted = true;
    return uncounted.length > 0;
  }

  /** Plans a count of the range at the current revision. */
  plan(range: KeyRange): CountPlan {
    const unread: KeyRange[] = [];
    let counted = 0;
    for (const part of partsOf(this.#blocks, range)) {
      const { block, isWhole } = part;
      const count = (isWhole ? block.count : undefined) ?? this.hotKeys.idsOf(part)?.length;
      if (count !== undefined) {
        counted += count;
        continue;
      }
      if (this.#due.has(block)) block.isWanted = true;
      unread.push(rangeOf(part));
    }
    return { counted, unread };
  }

  /** The block to read next, if any. Blocks that a count had to scan come first. */
  next(): DueBlock | undefined {
    const block = this.#nextDue();
    if (block === undefined) return undefined;
    const end = this.#blocks[this.#find(block.start) + 1]?.start;
    const range = { start: bytesOf(block.start), end: end === undefined ? end : bytesOf(end) };
    return { range, count: block.count };
  }

  /**
   * Splits the block that {@link next} returned, which must not have changed since. `ids` are its
   * first keys, or all of them if `isWhole`. The remainder stays due if it is uncounted or too
   * large.
   */
  learn({ range, count }: DueBlock, ids: readonly string[], isWhole: boolean): void {
    const start = bytesId(range.start);
    const at = this.#find(start);
    const old = this.#blocks[at] as Block;
    assert(old.start === start && old.count === count, 'the block is as it was when it was due');
    const pieces = Math.max(1, Math.round(ids.length / this.#sizes.newKeys));
    const blocks: Block[] = [];
    const stale = this.hotKeys.mayKeep(ids) ? old.stale / pieces : 0;
    for (let i = 0; i < pieces; i++) {
      const first = Math.floor((i * ids.length) / pieces);
      const own = ids.slice(first, Math.floor(((i + 1) * ids.length) / pieces));
      const pieceStart = i === 0 ? start : (ids[first] as string);
      const block: Block = { ...old, start: pieceStart, count: own.length, isWanted: false, stale };
      block.ids = this.hotKeys.isHot(block) ? own : undefined;
      blocks.push(block);
    }
    if (!isWhole && !fillsBlock(range, ids)) {
      mark('count slice ended within a block');
      const left = count === undefined ? undefined : count - ids.length;
      const restStart = `${ids.at(-1) as string}\0`;
      const rest = { ...old, start: restStart, count: left, stale: 0, ids: undefined };
      blocks.push(rest);
      if (left === undefined || left > this.#sizes.keysMax) this.#due.add(rest);
    }
    this.#due.delete(old);
    this.#blocks.splice(at, 1, ...blocks);
  }

  #cutUncounted(start: string): void {
    const at = this.#find(start);
    const block = this.#blocks[at] as Block;
    if (block.count !== undefined || block.start === start) return;
    const rest = { ...block, start };
    this.#blocks.splice(at + 1, 0, rest);
    this.#due.add(rest);
  }

  #nextDue(): Block | undefined {
    let first: Block | undefined;
    for (const block of this.#due) {
      if (block.isWanted) return block;
      first ??= block;
    }
    return first;
  }

  #find(id: string): number {
    return findBlock(this.#blocks, id);
  }

  /** Merges a block with its successor if both are small. */
  #merge(at: number): void {
    const left = this.#blocks[at];
    const right = this.#blocks[at + 1];
    if (left?.count === undefined || right?.count === undefined) return;
    if (left.count + right.count > this.#sizes.mergedKeysMax) return;
    mark('count blocks merged');
    left.count += right.count;
    inheritRevisions(left, right);
    inheritKeys(left, right);
    this.#due.delete(right);
    this.#blocks.splice(at + 1, 1);
  }
}

/** Whether no key can follow the last of `ids` in a block. Its remainder would have no range. */
export function fillsBlock({ end }: KeyRange, ids: readonly string[]): boolean {
  return end !== undefined && ids.length > 0 && bytesId(end) === `${ids.at(-1) as string}\0`;
}
