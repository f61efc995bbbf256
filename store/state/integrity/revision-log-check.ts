/**
 * Verifies the revision log from a given revision: no revision or change may be missing, and the
 * log CRCs must end at the one in the applied record. Used when a state is opened or received.
 */
import type { Revision } from '../../kv';
import { continueLogCrc, corrupt, startLogCrc, type RevisionLogRecord } from '../../mvcc';

/** The starting point of a revision log check. */
export interface RevisionLogCheckOptions {
  /** For messages. */
  readonly location: string;
  /** The first revision that must be there. */
  readonly first: number;
  /** The log CRC before it; undefined if it was compacted away. */
  readonly logCrc: number | undefined;
}

/**
 * Where a state's complete log starts. Compaction keeps everything at its own revision (S30), and
 * revisions up to the cluster's base revision were never logged.
 */
export function startOfLog(
  compactRevision: Revision,
  baseRevision: Revision,
): Pick<RevisionLogCheckOptions, 'first' | 'logCrc'> {
  const isTrimmed = compactRevision > baseRevision + 1;
  if (isTrimmed) return { first: compactRevision, logCrc: undefined };
  return { first: baseRevision + 1, logCrc: 0 };
}

/** Takes the records in order, and throws `STORE_CORRUPT` on a gap or mismatch. */
export class RevisionLogCheck {
  readonly #location: string;
  #main: number;
  #logCrc: number | undefined;
  /** The head of the revision being read. */
  #expected: { readonly changeCount: number; readonly logCrc: number } | undefined;
  #runningCrc = 0;
  #sub = 0;

  constructor({ location, first, logCrc }: RevisionLogCheckOptions) {
    this.#location = location;
    this.#main = first - 1;
    this.#logCrc = logCrc;
  }

  add(record: RevisionLogRecord): void {
    if (record.sub === 0) {
      this.#complete();
      if (record.main !== this.#main + 1) {
        throw corrupt(
          this.#location,
          `the revision log is missing revision ${String(this.#main + 1)}`,
        );
      }
      this.#main = record.main;
      this.#expected = record.head;
      this.#sub = 0;
      this.#runningCrc = startLogCrc(this.#logCrc ?? 0);
    }
    if (record.main !== this.#main || record.sub !== this.#sub) {
      const what = `the revision log is missing a change of revision ${String(this.#main)}`;
      throw corrupt(this.#location, what);
    }
    this.#runningCrc = continueLogCrc(this.#runningCrc, record.crcInput);
    this.#sub += 1;
  }

  /** Checks that the log ended at the applied revision and log CRC. */
  end(applied: { readonly revision: number; readonly logCrc: number }): void {
    this.#complete();
    const isSameCrc = this.#logCrc === undefined || this.#logCrc === applied.logCrc;
    if (this.#main === applied.revision && isSameCrc) return;
    const found = `the revision log ends at ${String(this.#main)}`;
    throw corrupt(this.#location, `${found}, the revision is ${String(applied.revision)}`);
  }

  #complete(): void {
    if (this.#expected === undefined) return;
    const { changeCount, logCrc } = this.#expected;
    const isSameCrc = this.#logCrc === undefined || this.#runningCrc === logCrc;
    if (this.#sub !== changeCount || !isSameCrc) {
      throw corrupt(this.#location, `revision ${String(this.#main)} differs from what was written`);
    }
    this.#logCrc = logCrc;
  }
}
