/** Recomputes the revision log's CRCs, once the changes of sweeps are known (S9). */
import { readValue, type EngineEntry, type EngineSnapshot, type KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import { continueLogCrc, corrupt, decodeRevisionLog, putLogCrc, revisionLogKey } from '../../mvcc';
import { startLogCrc, type LogCrcPosition, type RevisionLogRecord } from '../../mvcc';
import { take, type Slice, type SweepPosition } from './sweep-slice';

/** Takes the log's records in order, and throws `STORE_CORRUPT` at a gap. */
export class LogCrcUpdater {
  position: LogCrcPosition;
  readonly #location: string;
  /** The first record of the revision at the position. */
  #first: RevisionLogRecord | undefined;

  static async open(
    engine: KvEngine,
    from: LogCrcPosition,
    snapshot?: EngineSnapshot,
  ): Promise<LogCrcUpdater> {
    const { location } = engine;
    const key = revisionLogKey(from.main, 0);
    const value = await readValue(engine, key, snapshot);
    return new LogCrcUpdater(location, from, value && decodeRevisionLog(location, key, value));
  }

  private constructor(location: string, from: LogCrcPosition, first?: RevisionLogRecord) {
    this.position = from;
    this.#location = location;
    this.#first = first;
  }

  /** If the record completes a revision, returns the first one, which must hold the new log CRC. */
  add({ key, value }: EngineEntry): RevisionLogRecord | undefined {
    const record = decodeRevisionLog(this.#location, key, value);
    const { main, sub, logCrc: before } = this.position;
    if (record.main !== main || record.sub !== sub) throw this.#gap();
    if (sub === 0) this.#first = record;
    const logCrc = continueLogCrc(sub === 0 ? startLogCrc(before) : before, record.crcInput);
    const isLast = sub + 1 === this.#first?.head?.changeCount;
    this.position = isLast
      ? { main: (main + 1) as Revision, sub: 0, logCrc }
      : { main, sub: sub + 1, logCrc };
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

/** Fills the batch with log CRCs, up to the next sweep. The log's end corrects the state's CRC. */
export async function logCrcSlice(from: LogCrcPosition, slice: Slice): Promise<SweepPosition> {
  const { engine, writer, sink, applied, sweeps } = slice;
  const end = sweeps.sweeps[0]?.main ?? applied.revision + 1;
  const bounds = { start: revisionLogKey(from.main, from.sub), end: revisionLogKey(end, 0) };
  const { entries, isWhole } = await take(slice, bounds);
  const updater = await LogCrcUpdater.open(engine, from);
  for (const entry of entries) {
    const first = updater.add(entry);
    if (first !== undefined) putLogCrc(writer, sink, first, updater.position.logCrc);
  }
  if (isWhole) updater.endBefore(end);
  const { main, logCrc } = updater.position;
  return {
    applied: main > applied.revision ? { ...applied, logCrc } : applied,
    sweeps: sweeps.recomputedTo(updater.position),
  };
}
