/**
 * Knows for each block when a key was last created or deleted in it. A read at a later revision
 * finds the same keys there as now. The revisions are upper bounds: one that is too high costs
 * time, but one that is too low would hide a deleted key from a list.
 */
import type { KeyRange } from '../../kv';
import { findBlock, partsOf, rangeOf, type Block } from './block';

/** Up to now, which may be later than a reader's view. */
export class KeySetChanges {
  readonly #blocks: readonly Block[];

  constructor(blocks: readonly Block[]) {
    this.#blocks = blocks;
  }

  /** Records that a key was created or deleted at `revision`, which is the latest, or before. */
  record(id: string, revision: number, isDeletion: boolean): void {
    const block = this.#blocks[findBlock(this.#blocks, id)] as Block;
    block.keySetRevision = revision;
    if (isDeletion) block.deleteRevision = revision;
  }

  /** The parts of a range in which a key may have been created or deleted after `revision`. */
  changedSince(range: KeyRange, revision: number): KeyRange[] {
    const parts: { from: string; to: string | undefined }[] = [];
    for (const { block, from, to } of partsOf(this.#blocks, range)) {
      if (block.keySetRevision <= revision) continue;
      const last = parts.at(-1);
      if (last?.to === from) last.to = to;
      else parts.push({ from, to });
    }
    return parts.map(rangeOf);
  }

  /** False only if no key of the range was deleted after `revision`. */
  mayHaveDeleted(range: KeyRange, revision: number): boolean {
    for (const { block } of partsOf(this.#blocks, range)) {
      if (block.deleteRevision > revision) return true;
    }
    return false;
  }
}

/** Called when `block` takes over the keys of `from`. */
export function inheritRevisions(block: Block, from: Block): void {
  block.keySetRevision = Math.max(block.keySetRevision, from.keySetRevision);
  block.deleteRevision = Math.max(block.deleteRevision, from.deleteRevision);
}
