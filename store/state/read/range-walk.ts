/** The pairs of a range in key order: from the current column, or by `past/past-walk.ts`. */
import { isEmptyRange } from '../../key-range';
import { currentStream, type Take, type Walk } from './current-stream';
import { walkPast } from './past/past-walk';

/** Whether one engine iterator holds all pairs, and can run backward (S64). */
export function canReverse({ view, revision }: Walk): boolean {
  const isLatest = revision === 0 || revision === view.revision;
  return (
    isLatest && !view.snapshot.isIteratorBacked && view.sweeps.asOf(revision).sweeps.length === 0
  );
}

/** Passes each pair to `take`. Returns false if `take` stopped the walk. */
export async function walkRange(walk: Walk, take: Take): Promise<boolean> {
  const { range, revision, view } = walk;
  if (isEmptyRange(range)) return true;
  if (revision !== 0 && revision !== view.revision) return walkPast(walk, take);
  const current = currentStream(walk);
  try {
    for (;;) {
      const wait = current.fill();
      if (wait !== undefined) await wait;
      if (current.head === undefined) return true;
      if (!take(current.head)) return false;
      current.advance();
    }
  } finally {
    await current.close();
  }
}
