/** Recomputes the revision log's folds, once the changes of sweeps are known (S9). */
import type { EngineEntry, EngineSnapshot, KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import { continueFold, corrupt, decodeRevisionLog, putFold, revisionLogKey } from '../../mvcc';
import { startFold, type RefoldPosition, type RevisionLogRecord } from '../../mvcc';
import { take, type Slice, type SweepPosition } from './sweep-slice';

/** Takes the log's records in order, and throws `STORE_CORRUPT` at a gap. */
export class Refolder {
  position: RefoldPosition;
  readonly #location: string;
  /** The first record of the revision at the position. */
  #first: RevisionLogRecord | undefined;

  constructor(engine: KvEngine, from: RefoldPosition, snapshot?: EngineSnapshot) {
    this.position = from;
    this.#location = engine.location;
    const key = revisionLogKey(from.main, 0);
    const value = engine.getSync(key, { snapshot });
    this.#first = value && decodeRevisionLog(engine.location, key, value);
  }

  /** If the record completes a revision, returns the first one, which must hold the new fold. */
  add({ key, value }: EngineEntry): RevisionLogRecord | undefined {
    const record = decodeRevisionLog(this.#location, key, value);
    const { main, sub, fold: before } = this.position;
    if (record.main !== main || record.sub !== sub) throw this.#gap();
    if (sub === 0) this.#first = record;
    const fold = continueFold(sub === 0 ? startFold(before) : before, record.folded);
    const isLast = sub + 1 === this.#first?.head?.changeCount;
    this.position = isLast
      ? { main: (main + 1) as Revision, sub: 0, fold }
      : { main, sub: sub + 1, fold };
    return isLast ? this.#first : undefined;
  }

  /** Checks that all revisions below `end` were complete. */
  endBefore(end: number): void {
    if (this.position.main !== end) throw this.#gap();
  }

  #gap(): Error {
    const { main } = this.position;
    return corrupt(this.#location, `the revision log is missing a change of revision ${main}`);
  }
}

/** Fills the batch with folds, up to the next sweep. The log's end corrects the state's fold. */
export async function refoldSlice(from: RefoldPosition, slice: Slice): Promise<SweepPosition> {
  const { engine, writer, sink, applied, sweeps } = slice;
  const end = sweeps.sweeps[0]?.main ?? applied.revision + 1;
  const bounds = { start: revisionLogKey(from.main, from.sub), end: revisionLogKey(end, 0) };
  const { entries, isWhole } = await take(slice, bounds);
  const refolder = new Refolder(engine, from);
  for (const entry of entries) {
    const first = refolder.add(entry);
    if (first !== undefined) putFold(writer, sink, first, refolder.position.fold);
  }
  if (isWhole) refolder.endBefore(end);
  const { main, fold } = refolder.position;
  return {
    applied: main > applied.revision ? { ...applied, fold } : applied,
    sweeps: sweeps.refolded(refolder.position),
  };
}
