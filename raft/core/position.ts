/** Places in a log, and their order. */
import type { Index, Term } from './types';

/** A place in a log: an index and the term of its entry. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}

/** Whether a log that ends at `last` is as up to date as one that ends at `own` (Raft §3.6.1). */
export function isAtLeast(last: Position, own: Position): boolean {
  return last.term > own.term || (last.term === own.term && last.index >= own.index);
}
