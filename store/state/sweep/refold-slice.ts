/** One slice of recomputing the revision log's folds, once sweeps have completed the log (S9). */
import type { Revision } from '../../kv';
import {
  continueFold,
  corrupt,
  decodeRevisionLog,
  NAMESPACE,
  namespaceBounds,
  putFold,
  revisionLogKey,
  startFold,
  type RefoldPosition,
  type RevisionLogRecord,
} from '../../mvcc';
import { take, type Slice, type SweepPosition } from './sweep-slice';

/** Fills the batch with the folds from `from` on. The last slice corrects the state's fold. */
export async function refoldSlice(from: RefoldPosition, slice: Slice): Promise<SweepPosition> {
  const { engine, writer, sink, applied, sweeps } = slice;
  const { location } = engine;
  const { end } = namespaceBounds(NAMESPACE.revisionLog);
  let { main, sub, fold } = from;
  const missing = (): Error =>
    corrupt(location, `the revision log is missing a change of revision ${main}`);
  const readFirst = (): RevisionLogRecord => {
    const key = revisionLogKey(main, 0);
    const value = engine.getSync(key);
    if (value === undefined) throw missing();
    return decodeRevisionLog(location, key, value);
  };
  const { entries, isWhole } = await take(slice, { start: revisionLogKey(main, sub), end });
  let first: RevisionLogRecord | undefined;
  for (const { key, value } of entries) {
    const record = decodeRevisionLog(location, key, value);
    if (record.main !== main || record.sub !== sub) throw missing();
    first = sub === 0 ? record : (first ?? readFirst());
    fold = continueFold(sub === 0 ? startFold(fold) : fold, record.folded);
    sub += 1;
    if (sub !== first.head?.changeCount) continue;
    putFold(writer, sink, first, fold);
    [main, sub] = [(main + 1) as Revision, 0];
  }
  const isDone = main > applied.revision;
  if (isWhole && !isDone) throw missing();
  return {
    applied: isDone ? { ...applied, fold } : applied,
    sweeps: sweeps.refolded({ main, sub, fold }),
  };
}
