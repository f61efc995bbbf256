/** Which changes a state must have, and the check that a scan has missed none of them (S7). */
import type { ChangeCursor } from './change-cursor';
import { subsOf, type StoredChange } from './change-record';
import { corrupt } from '../errors';

/** The meta records that say where a state's history begins. */
export interface HistoryStart {
  /** Removal has touched only revisions below this one. */
  readonly compactDone: number;
  /** The revision at which a restored store began. */
  readonly baseRevision: number;
}

/** Every change above this revision is stored, and so is every version that is visible at it. */
export function cutOf({ compactDone, baseRevision }: HistoryStart): number {
  return Math.max(compactDone - 1, baseRevision);
}

/** Takes changes in order, and throws `STORE_CORRUPT` at a gap. */
export class ChangeSequence {
  /** The position of the next change. */
  main: number;
  sub: number;
  readonly #location: string;

  /** The first change must have this position, or be a range delete that covers it. */
  constructor(location: string, main: number, sub = 0) {
    this.#location = location;
    this.main = main;
    this.sub = sub;
  }

  add(change: StoredChange | ChangeCursor): void {
    const end = change.sub + subsOf(change);
    const isNext = change.main === this.main && change.sub <= this.sub && this.sub < end;
    if (!isNext) throw this.#gap();
    this.sub = change.isLast ? 0 : end;
    if (change.isLast) this.main += 1;
  }

  /** Checks that the changes have ended with all those of `revision`. */
  end(revision: number): void {
    if (this.main !== revision + 1 || this.sub !== 0) throw this.#gap();
  }

  #gap(): Error {
    return corrupt(this.#location, `a change of revision ${this.main} is missing`);
  }
}
