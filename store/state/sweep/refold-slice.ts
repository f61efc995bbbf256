/** Recomputes the revision log's folds, once the changes of sweeps are known (S9). */
import { readValue, type EngineEntry, type EngineSnapshot, type KvEngine } from '../../engine';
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

  static async open(
    engine: KvEngine,
    from: RefoldPosition,
    snapshot?: EngineSnapshot,
  ): Promise<Refolder> {
    const { location } = engine;
    const key = revisionLogKey(from.main, 0);
    const value = await readValue(engine, key, snapshot);
    return new Refolder(location, from, value && decodeRevisionLog(location, key, value));
  }

  private constructor(location: string, from: RefoldPosition, first?: RevisionLogRecord) {
    this.position = from;
    this.#location = location;
    this.#first = first;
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
  const refolder = await Refolder.open(engine, from);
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
