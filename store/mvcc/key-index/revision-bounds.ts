/** Selects keys by the revisions that the index has, so that no other key or record is touched. */
import { Heap } from '../../../base/bundled/heap-js';
import type { Selection } from '../../kv';
import { CREATE, ENTRY_NUMBERS, MAIN, type KeyPage } from './key-page';
import type { PagePart } from './page-list';

/** Inclusive bounds on the revisions of a key. */
export interface RevisionBounds {
  readonly minCreate: number;
  readonly maxCreate: number;
  readonly minMod: number;
  readonly maxMod: number;
}

/** Whether the current version of an entry is within the bounds. */
export function isEntryWithin({ numbers }: KeyPage, at: number, bounds: RevisionBounds): boolean {
  const create = numbers[at * ENTRY_NUMBERS + CREATE] as number;
  const mod = numbers[at * ENTRY_NUMBERS + MAIN] as number;
  const { minCreate, maxCreate, minMod, maxMod } = bounds;
  return create >= minCreate && create <= maxCreate && mod >= minMod && mod <= maxMod;
}

/**
 * Bounds that admit the first `count` pairs of a selection at `revision`; 0 stands for all. Only
 * versions that are still current narrow them, since the index has no create revision of others.
 */
export function boundsOf(
  parts: Iterable<PagePart>,
  revision: number,
  selection: Selection,
  count: number,
): RevisionBounds {
  const { sortBy, order, minCreateRevision = 0, minModRevision = 0 } = selection;
  const { maxCreateRevision = 0, maxModRevision = 0 } = selection;
  const bounds = {
    minCreate: minCreateRevision,
    maxCreate: maxCreateRevision || Infinity,
    minMod: Math.max(1, minModRevision),
    maxMod: Math.min(revision, maxModRevision || Infinity),
  };
  if (count === 0 || (sortBy !== 'createRevision' && sortBy !== 'modRevision')) return bounds;
  const field = sortBy === 'createRevision' ? CREATE : MAIN;
  const sign = order === 'descending' ? -1 : 1;
  const leading = new Heap<number>((a, b) => b - a);
  let last = Infinity;
  for (const { page, from, to } of parts) {
    for (let at = from; at < to; at++) {
      const rank = sign * (page.numbers[at * ENTRY_NUMBERS + field] as number);
      if (rank >= last || !isEntryWithin(page, at, bounds)) continue;
      if (leading.length < count) leading.push(rank);
      else leading.replace(rank);
      if (leading.length === count) last = leading.peek() as number;
    }
  }
  if (last === Infinity) return bounds;
  const bound = `${sign < 0 ? 'min' : 'max'}${field === CREATE ? 'Create' : 'Mod'}` as const;
  return { ...bounds, [bound]: sign * last };
}
