/** Reads the changes of some revisions from the revision log, and notices a missing one. */
import { chunksOf, type EngineSnapshot, type KvEngine } from '../../engine';
import { decodeRevisionLog, NAMESPACE, revisionBounds, type LoggedChange } from '../../mvcc';

/** The revisions from `from` and before `to`. */
export interface LogSpan {
  readonly from: number;
  readonly to: number;
  readonly snapshot?: EngineSnapshot;
  readonly chunkSize?: number;
}

/** Passes each change to `take`. False if `take` stopped that, or a record is missing (S7). */
export async function readChanges(
  engine: KvEngine,
  { from, to, snapshot, chunkSize }: LogSpan,
  take: (change: LoggedChange) => boolean,
): Promise<boolean> {
  const next = { main: from, sub: 0 };
  let changeCount = 0;
  const bounds = revisionBounds(NAMESPACE.revisionLog, from, to);
  for await (const chunk of chunksOf(engine.iterate(bounds, { snapshot }), chunkSize)) {
    for (const { key, value } of chunk) {
      const change = decodeRevisionLog(engine.location, key, value);
      if (change.main !== next.main || change.sub !== next.sub || !take(change)) return false;
      changeCount = change.head?.changeCount ?? changeCount;
      next.sub = (next.sub + 1) % changeCount;
      if (next.sub === 0) next.main += 1;
    }
  }
  return next.main === to;
}
