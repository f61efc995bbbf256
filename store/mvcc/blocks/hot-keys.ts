/**
 * LevelDB keeps overwritten and deleted records until it merges them, and a scan steps over each.
 * So a hot block, one with many such records, keeps its keys in memory once a read has wanted them.
 * Reads then look those keys up.
 */
import { mark } from '../../../base/mark';
import type { KeyRange } from '../../kv';
import type { StoreTuning } from '../../tuning';
import { bytesOf, isBelow, partsOf, type Block, type BlockPart } from './block';

/** The leading keys of a range, and the rest of it, which must be scanned. */
export interface KnownKeys {
  readonly ids: readonly string[];
  readonly rest: KeyRange | undefined;
}

/** Decides which blocks are hot, and keeps their keys current. */
export class HotKeys {
  readonly #blocks: readonly Block[];
  readonly #limits: StoreTuning['hotBlocks'];
  readonly #want: (block: Block) => void;
  #staleRecords = 0;

  /** `want` asks the owner to read a block's keys. */
  constructor(
    blocks: readonly Block[],
    limits: StoreTuning['hotBlocks'],
    want: (block: Block) => void,
  ) {
    this.#blocks = blocks;
    this.#limits = limits;
    this.#want = want;
  }

  isHot({ stale, count = Infinity }: Block): boolean {
    return stale >= this.#limits.staleMin + this.#limits.stalePerKey * count;
  }

  /** Whether these keys are short enough to be kept. */
  mayKeep(ids: readonly string[]): boolean {
    return ids.every((id) => id.length <= this.#limits.keyBytesMax);
  }

  /** Records that a key of the block was overwritten or deleted. */
  addStale(changed: Block): void {
    changed.stale += 1;
    if (++this.#staleRecords % this.#limits.halfLife !== 0) return;
    for (const block of this.#blocks) {
      block.stale /= 2;
      if (!this.isHot(block)) block.ids = undefined;
    }
  }

  /** Records that a key was created (1) or deleted (-1), after the block has counted that. */
  change(block: Block, id: string, difference: 1 | -1): void {
    const { ids } = block;
    if (ids === undefined) return;
    if (difference === -1) ids.splice(ids.indexOf(id), 1);
    else ids.splice(ids.findLastIndex((each) => each < id) + 1, 0, id);
    if (!this.mayKeep([id]) || !this.isHot(block)) block.ids = undefined;
  }

  /** The keys of a part, if they are kept. Asks for those of a hot block that lacks them. */
  idsOf({ block, from, to }: BlockPart): string[] | undefined {
    if (block.ids === undefined && this.isHot(block)) this.#want(block);
    return block.ids?.filter((id) => id >= from && isBelow(id, to));
  }

  /** The current keys of a range, as far as it begins with hot blocks. */
  knownKeys(range: KeyRange): KnownKeys {
    const ids: string[] = [];
    let isFirst = true;
    for (const part of partsOf(this.#blocks, range)) {
      const own = this.idsOf(part);
      if (own === undefined) {
        return { ids, rest: isFirst ? range : { ...range, start: bytesOf(part.from) } };
      }
      mark('keys of a hot block looked up');
      ids.push(...own);
      isFirst = false;
    }
    return { ids, rest: undefined };
  }
}

/** Called when `block` takes over the keys of its successor. */
export function inheritKeys(block: Block, successor: Block): void {
  block.stale += successor.stale;
  block.ids = successor.ids && block.ids?.concat(successor.ids);
}
