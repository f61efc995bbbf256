/**
 * The current keys are divided into blocks of a few hundred, about which a member keeps three
 * things in memory:
 *
 * - `count-index.ts`: how many keys a block has. It also splits and merges the blocks.
 * - `key-set-changes.ts`: when a key of a block was last created or deleted.
 * - `hot-keys.ts`: the keys themselves, where they are quicker to look up than to scan.
 *
 * Keys are `bytesId` strings, one character a byte: they compare as the bytes do.
 */
import { bytesId } from '../../../base/encoding/bytes';
import type { KeyRange } from '../../kv';

/** Keys from `start` up to the start of the next block. */
export interface Block {
  readonly start: string;
  /** Undefined until its keys were read. */
  count: number | undefined;
  /** A read had to scan this block while it was due. */
  isWanted: boolean;
  /** No key was created or deleted after it. */
  keySetRevision: number;
  /** No key was deleted after it. */
  deleteRevision: number;
  /** How many of its records were recently overwritten or deleted. */
  stale: number;
  /** The block's keys in order, if it is hot and they were read. */
  ids?: string[] | undefined;
}

/** What a range covers of one block. */
export interface BlockPart {
  readonly block: Block;
  readonly from: string;
  readonly to: string | undefined;
  readonly isWhole: boolean;
}

/** A block about which nothing is known up to `revision`. */
export function unknownBlock(start: string, revision: number): Block {
  return {
    start,
    count: undefined,
    keySetRevision: revision,
    deleteRevision: revision,
    isWanted: false,
    stale: 0,
  };
}

/** The position of the block that contains `id`. */
export function findBlock(blocks: readonly Block[], id: string): number {
  let low = 0;
  let high = blocks.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((blocks[middle] as Block).start <= id) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Divides a range at the boundaries of the blocks. */
export function* partsOf(blocks: readonly Block[], range: KeyRange): Generator<BlockPart> {
  let from: string | undefined = bytesId(range.start);
  const end = range.end && bytesId(range.end);
  for (let at = findBlock(blocks, from); from !== undefined && isBelow(from, end); at++) {
    const block = blocks[at] as Block;
    const next = blocks[at + 1]?.start;
    const to = next !== undefined && isBelow(next, end) ? next : end;
    yield { block, from, to, isWhole: from === block.start && to === next };
    from = next;
  }
}

/** The keys from one id to another. */
export function rangeOf({ from, to }: Pick<BlockPart, 'from' | 'to'>): KeyRange {
  return { start: bytesOf(from), end: to === undefined ? to : bytesOf(to) };
}

/** An undefined `end` is above all keys. */
export function isBelow(id: string, end: string | undefined): boolean {
  return end === undefined || id < end;
}

/** The inverse of `bytesId`. */
export function bytesOf(id: string): Uint8Array {
  return Buffer.from(id, 'latin1');
}
