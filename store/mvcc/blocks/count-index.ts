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
 * Keys are `bytesId` strings, one character a byte: they compare as the bytes do.
 *
 * Creating a key costs one addition. Splitting a block requires reading all its keys, so the owner
 * decides when to do it. Until then a count reads larger edges, and marks those blocks as wanted.
 *
 * Each block also knows when its set of keys last changed, and when it last lost a key. From the
 * first revision on it has had the same count. From the second on, its keys all still exist.
 *
 * LevelDB keeps overwritten and deleted records until it merges them, and a scan steps over each.
 * So a hot block, one with many such records, also keeps its keys once a read has wanted them.
 */
import { assert } from '../../../base/assert';
import { bytesId } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { KeyRange } from '../../kv';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import { sumOfCounts, type BlockCount } from '../counts-record';

/** Upper bounds on when a block's keys changed. */
interface Revisions {
  /** No key was created or deleted after it. */
  keySetRevision: number;
  /** No key was deleted after it. */
  deleteRevision: number;
}

/** Keys from `start` up to the start of the next block. */
interface Block extends Revisions {
  readonly start: string;
  /** Undefined until its keys were read. */
  count: number | undefined;
  /** A read had to scan this block while it was due. */
  isWanted: boolean;
  /** How many of its records were recently overwritten or deleted. */
  stale: number;
  /** The block's keys in order, if it is hot and they were read. */
  ids?: string[] | undefined;
}

/** The leading keys of a range, and the rest of it, which must be scanned. */
export interface KnownKeys {
  readonly ids: readonly string[];
  readonly rest: KeyRange | undefined;
}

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
  /** In key order, without gaps: the first starts below every key. */
  readonly #blocks: Block[];
  /** Blocks that were never read, are too large, or are hot and lack their keys. */
  readonly #due: Set<Block>;
  readonly #sizes: StoreTuning['countBlocks'];
  readonly #hot: StoreTuning['hotBlocks'];
  #staleRecords = 0;

  /** `revision` is that of the state, about whose earlier changes the index knows nothing. */
  constructor(
    revision: number,
    { countBlocks, hotBlocks } = DEFAULT_TUNING,
    counts: readonly BlockCount[] = [{ start: '', count: undefined }],
  ) {
    assert(counts[0]?.start === '', 'the first block starts below every key');
    this.#sizes = countBlocks;
    this.#hot = hotBlocks;
    this.#blocks = counts.map(({ start, count }) => ({ ...unknownBlock(start, revision), count }));
    this.#due = new Set(this.#blocks.filter(({ count = Infinity }) => count > countBlocks.keysMax));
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
    if (difference !== 1) this.#addStale(block);
    if (block.count === undefined || difference === 0) return;
    block.count += difference;
    assert(block.count >= 0, 'only keys that were counted are deleted', { count: block.count });
    const { ids } = block;
    if (difference === -1) ids?.splice(ids.indexOf(id), 1);
    else ids?.splice(ids.findLastIndex((each) => each < id) + 1, 0, id);
    if (this.#isLong(id) || !this.#isHot(block)) block.ids = undefined;
    if (block.count > this.#sizes.keysMax) {
      this.#due.add(block);
    } else if (difference === -1) {
      if (!block.isWanted || !this.#isHot(block)) this.#due.delete(block);
      this.#merge(at);
      this.#merge(at - 1);
    }
  }

  /** Records that a key was created or deleted at `revision`, which is the latest, or before. */
  changeKeySet(id: string, revision: number, isDeletion: boolean): void {
    const block = this.#blocks[this.#find(id)] as Block;
    block.keySetRevision = revision;
    if (isDeletion) block.deleteRevision = revision;
  }

  /** The parts of a range in blocks whose `field` is above `revision`. */
  changedSince({ start, end }: KeyRange, revision: number, field: keyof Revisions): KeyRange[] {
    const parts: KeyRange[] = [];
    const from = bytesId(start);
    const to = end && bytesId(end);
    if (to !== undefined && from >= to) return parts;
    let joinsLast = false;
    for (let at = this.#find(from); at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Block;
      if (to !== undefined && block.start >= to) break;
      const isChanged = block[field] > revision;
      if (isChanged) {
        const next = this.#blocks[at + 1]?.start;
        const joined = joinsLast ? parts.pop() : undefined;
        parts.push({
          start: joined?.start ?? (block.start > from ? bytesOf(block.start) : start),
          end: next !== undefined && (to === undefined || next < to) ? bytesOf(next) : end,
        });
      }
      joinsLast = isChanged;
    }
    return parts;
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
  plan({ start, end }: KeyRange): CountPlan {
    const unread: KeyRange[] = [];
    const from = bytesId(start);
    const to = end === undefined ? undefined : bytesId(end);
    if (to !== undefined && from >= to) return { counted: 0, unread };
    let counted = 0;
    for (let at = this.#find(from); at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Block;
      if (to !== undefined && block.start >= to) break;
      const next = this.#blocks[at + 1]?.start;
      const isInside = to === undefined || (next !== undefined && next <= to);
      if (block.count !== undefined && isInside && block.start >= from) {
        counted += block.count;
        continue;
      }
      if (this.#hasIds(block)) {
        counted += idsBetween(block, from, to).length;
        continue;
      }
      if (this.#due.has(block)) block.isWanted = true;
      unread.push({
        start: block.start > from ? bytesOf(block.start) : start,
        end: isInside && next !== undefined ? bytesOf(next) : end,
      });
    }
    return { counted, unread };
  }

  /** The current keys of a range, as far as it begins with hot blocks. */
  knownKeys(range: KeyRange): KnownKeys {
    const from = bytesId(range.start);
    const to = range.end && bytesId(range.end);
    const ids: string[] = [];
    for (let at = this.#find(from); at < this.#blocks.length; at++) {
      const block = this.#blocks[at] as Block;
      if (to !== undefined && block.start >= to) break;
      if (!this.#hasIds(block)) {
        const rest = block.start > from ? { ...range, start: bytesOf(block.start) } : range;
        return { ids, rest };
      }
      mark('keys of a hot block looked up');
      ids.push(...idsBetween(block, from, to));
    }
    return { ids, rest: undefined };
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
    const stale = ids.some((id) => this.#isLong(id)) ? 0 : old.stale / pieces;
    for (let i = 0; i < pieces; i++) {
      const first = Math.floor((i * ids.length) / pieces);
      const own = ids.slice(first, Math.floor(((i + 1) * ids.length) / pieces));
      const pieceStart = i === 0 ? start : (ids[first] as string);
      const block: Block = { ...old, start: pieceStart, count: own.length, isWanted: false, stale };
      block.ids = this.#isHot(block) ? own : undefined;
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

  /** Makes a hot block due if it lacks its keys. */
  #hasIds(block: Block): boolean {
    if (block.ids === undefined && this.#isHot(block)) {
      block.isWanted = true;
      this.#due.add(block);
    }
    return block.ids !== undefined;
  }

  #isHot({ stale, count = Infinity }: Block): boolean {
    return stale >= this.#hot.staleMin + this.#hot.stalePerKey * count;
  }

  #isLong(id: string): boolean {
    return id.length > this.#hot.keyBytesMax;
  }

  #addStale(changed: Block): void {
    changed.stale += 1;
    if (++this.#staleRecords % this.#hot.halfLife !== 0) return;
    for (const block of this.#blocks) {
      block.stale /= 2;
      if (!this.#isHot(block)) block.ids = undefined;
    }
  }

  #nextDue(): Block | undefined {
    let first: Block | undefined;
    for (const block of this.#due) {
      if (block.isWanted) return block;
      first ??= block;
    }
    return first;
  }

  /** The index of the block that contains `id`. */
  #find(id: string): number {
    let low = 0;
    let high = this.#blocks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#blocks[middle] as Block).start <= id) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Merges a block with its successor if both are small. */
  #merge(at: number): void {
    const left = this.#blocks[at];
    const right = this.#blocks[at + 1];
    if (left?.count === undefined || right?.count === undefined) return;
    if (left.count + right.count > this.#sizes.mergedKeysMax) return;
    mark('count blocks merged');
    left.count += right.count;
    left.stale += right.stale;
    inheritRevisions(left, right);
    left.ids = right.ids && left.ids?.concat(right.ids);
    this.#due.delete(right);
    this.#blocks.splice(at + 1, 1);
  }
}

/** Whether no key can follow the last of `ids` in a block. Its remainder would have no range. */
export function fillsBlock({ end }: KeyRange, ids: readonly string[]): boolean {
  return end !== undefined && ids.length > 0 && bytesId(end) === `${ids.at(-1) as string}\0`;
}

function unknownBlock(start: string, revision: number): Block {
  return {
    start,
    count: undefined,
    keySetRevision: revision,
    deleteRevision: revision,
    isWanted: false,
    stale: 0,
  };
}

function inheritRevisions(block: Block, from: Block): void {
  block.keySetRevision = Math.max(block.keySetRevision, from.keySetRevision);
  block.deleteRevision = Math.max(block.deleteRevision, from.deleteRevision);
}

function idsBetween({ ids = [] }: Block, from: string, to: string | undefined): string[] {
  return ids.filter((id) => id >= from && (to === undefined || id < to));
}

function bytesOf(id: string): Uint8Array {
  return Buffer.from(id, 'latin1');
}
