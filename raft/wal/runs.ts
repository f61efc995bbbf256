/** Joins the readable runs of a log with holes, and finds out which entries are missing (R65). */
import { equalBytes } from '../../base/encoding/bytes';
import type { Entry, Index, Term } from '../core';
import { isAtLeast, type Position } from '../core/position';

/** Consecutive entries that a member's log held at some time. */
export interface Run {
  /** The index before the first entry. */
  readonly base: Index;
  /** Undefined if that entry is in a hole. */
  readonly baseTerm: Term | undefined;
  readonly entries: readonly Entry[];
  readonly commitIndex: number;
}

/** The position of the last entry. */
export function endOf({ base, baseTerm = 0 as Term, entries }: Run): Position {
  const { index, term } = entries.at(-1) ?? { index: base, term: baseTerm };
  return { index, term };
}

/**
 * The most up-to-date log that continues the applied state and that one of `own` ended with. Holes
 * are filled from the state, `own` and `foreign`. Its base term is known.
 */
export function bestRun(own: readonly Run[], foreign: readonly Run[], applied: Position): Run {
  const { index, term } = applied;
  const state: Run = { base: index, baseTerm: term, entries: [], commitIndex: index };
  const sources = [...own, ...foreign, state];
  let best = state;
  for (const each of own.toReversed()) {
    if (best !== state && isAtLeast(endOf(best), endOf(each))) continue;
    const run = extend(each, sources, index);
    if (termAt(run, index) === term && isAtLeast(endOf(run), endOf(best))) best = run;
  }
  const [first, ...entries] = best.entries;
  if (best.baseTerm !== undefined || first === undefined) return best;
  return { ...best, base: first.index, baseTerm: first.term, entries };
}

/** The ranges of indexes in (after, last] that no run has. */
export function missingRanges(
  runs: readonly Run[],
  after: number,
  last: number,
): [first: number, last: number][] {
  const ranges: [number, number][] = [];
  let held = after;
  for (const run of runs.toSorted((a, b) => a.base - b.base)) {
    if (held < Math.min(run.base, last)) ranges.push([held + 1, Math.min(run.base, last)]);
    held = Math.max(held, endOf(run).index);
  }
  return held < last ? [...ranges, [held + 1, last]] : ranges;
}

/** Whether they have different entries under one index and term, as no logs of one cluster do. */
export function contradicts(run: Run, other: Run): boolean {
  return run.entries.some(({ index, term, data }) => {
    const twin = other.entries[index - other.base - 1];
    return twin?.term === term && !equalBytes(twin.data, data);
  });
}

/** Prepends other runs until it reaches back to `index`, or none fits. */
function extend(start: Run, sources: readonly Run[], index: Index): Run {
  let run = start;
  while (run.base >= index && termAt(run, index) === undefined) {
    const { base, baseTerm } = run;
    const later = run;
    const source = sources.find(
      (each) => (each.base < base || baseTerm === undefined) && precedes(each, later),
    );
    if (source === undefined) break;
    const entries = [...source.entries.slice(0, base - source.base), ...run.entries];
    run = { ...run, base: source.base, baseTerm: source.baseTerm, entries };
  }
  return run;
}

/** Whether `source` is certain to have the very entry that came before the first of `run`. */
function precedes(source: Run, run: Run): boolean {
  const term = termAt(source, run.base);
  if (term === undefined) return false;
  // Logs that share an entry are equal up to it (Raft §3.5).
  if (run.baseTerm !== undefined) return term === run.baseTerm;
  const nextTerm = termAt(run, run.base + 1);
  if (termAt(source, run.base + 1) === nextTerm) return true;
  // One leader created both entries, or both logs had the committed entry.
  return term === nextTerm || run.base <= Math.min(source.commitIndex, run.commitIndex);
}

function termAt({ base, baseTerm, entries }: Run, index: number): Term | undefined {
  return index === base ? baseTerm : entries[index - base - 1]?.term;
}
