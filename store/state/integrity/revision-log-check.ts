/**
 * Follows the revision log from one revision on: no revision may be missing, each must have all its
 * changes, and the folds must lead to what the applied record says (spec: store 6, point 2). Used
 * where a state is opened, and where one is received.
 */
import type { Revision } from '../../kv';
import { continueFold, corrupt, startFold, type RevisionLogRecord } from '../../mvcc';

/** Where to begin, and what to say. */
export interface RevisionLogCheckOptions {
  /** For messages. */
  readonly location: string;
  /** The first revision that must be there. */
  readonly first: number;
  /** The fold before it; undefined if nobody knows it any more. */
  readonly fold: number | undefined;
}

/**
 * Where to begin with the whole log of a state: compaction leaves everything at its revision (S30),
 * and nothing up to the revision that the cluster began with was ever logged.
 */
export function startOfLog(
  compactRevision: Revision,
  baseRevision: Revision,
): Pick<RevisionLogCheckOptions, 'first' | 'fold'> {
  const isTrimmed = compactRevision > baseRevision + 1;
  if (isTrimmed) return { first: compactRevision, fold: undefined };
  return { first: baseRevision + 1, fold: 0 };
}

/** Takes the records in their order; throws `STORE_CORRUPT` for any hole or difference. */
export class RevisionLogCheck {
  readonly #location: string;
  #main: number;
  #fold: number | undefined;
  /** Of the revision whose changes are coming. */
  #expected: { readonly changeCount: number; readonly fold: number } | undefined;
  #folded = 0;
  #sub = 0;

  constructor({ location, first, fold }: RevisionLogCheckOptions) {
    this.#location = location;
    this.#main = first - 1;
    this.#fold = fold;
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
      this.#folded = startFold(this.#fold ?? 0);
    }
    if (record.main !== this.#main || record.sub !== this.#sub) {
      const what = `the revision log is missing a change of revision ${String(this.#main)}`;
      throw corrupt(this.#location, what);
    }
    this.#folded = continueFold(this.#folded, record.folded);
    this.#sub += 1;
  }

  /** There are no more records, and this is where they must have led. */
  end(applied: { readonly revision: number; readonly fold: number }): void {
    this.#complete();
    const isFold = this.#fold === undefined || this.#fold === applied.fold;
    if (this.#main === applied.revision && isFold) return;
    const found = `the revision log ends at ${String(this.#main)}`;
    throw corrupt(this.#location, `${found}, the revision is ${String(applied.revision)}`);
  }

  #complete(): void {
    if (this.#expected === undefined) return;
    const { changeCount, fold } = this.#expected;
    const isFold = this.#fold === undefined || this.#folded === fold;
    if (this.#sub !== changeCount || !isFold) {
      throw corrupt(this.#location, `revision ${String(this.#main)} differs from what was written`);
    }
    this.#fold = fold;
  }
}
