/**
 * Groups a history's deletes into deletions, and picks the likely accident. History has no times,
 * so a deletion is one revision that deletes several keys, a run of single deletes with no write
 * between them, or all that happens while the scope's Namespace terminates. The choice ignores
 * which keys exist now, so that a repeat after an interruption makes the same one.
 */

/** Revisions, both inclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** `weight` leaves out the keys that go by themselves: expired ones, locks and owned objects. */
export interface Deletion extends Span {
  readonly keys: number;
  readonly weight: number;
}

/** What one revision did in the scope. `mark` sets a `deletionTimestamp`. */
export interface Step extends Deletion {
  readonly kind: 'write' | 'mark' | 'delete' | 'namespaceMark' | 'namespaceDelete';
}

/** Single deletes that are more revisions apart are unrelated. */
const GAP_MAX = 100;
/** A deletion is routine if another is over this many times as large. */
const ROUTINE_FACTOR = 10;
const LISTED = 4;

/** The likely accident, among the largest and the latest deletions, which are in order. */
export interface Choice {
  readonly chosen: Deletion | undefined;
  readonly deletions: readonly Deletion[];
  /** Whether more than one deletion is too large to be routine. */
  readonly isAmbiguous: boolean;
}

/** Chooses the latest deletion that is not routine. */
export async function chooseDeletion(steps: AsyncIterable<Step>): Promise<Choice> {
  let largest: Deletion[] = [];
  let latest: Deletion[] = [];
  let chosen: Deletion[] = [];
  const isLarge = ({ weight }: Deletion): boolean =>
    weight * ROUTINE_FACTOR >= (largest[0]?.weight ?? 0);
  for await (const deletion of grouped(steps)) {
    if (deletion.keys === 0) continue;
    largest = [deletion, ...largest].sort((a, b) => b.weight - a.weight).slice(0, LISTED);
    latest = [deletion, ...latest].slice(0, LISTED);
    if (isLarge(deletion)) chosen = [deletion];
  }
  const deletions = [...new Set([...chosen, ...largest, ...latest])].sort((a, b) => a.to - b.to);
  return { chosen: chosen[0], deletions, isAmbiguous: largest.filter(isLarge).length > 1 };
}

/** Whether a deletion may be the end of a run whose start is compacted. */
export function mayBeCutOff({ from, to, keys }: Deletion, oldestRevision: number): boolean {
  return oldestRevision > 1 && from - oldestRevision < GAP_MAX && (from < to || keys === 1);
}

async function* grouped(steps: AsyncIterable<Step>): AsyncGenerator<Deletion> {
  let run: Deletion = { from: 0, to: 0, keys: 0, weight: 0 };
  let state = 'ended' as 'ended' | 'open' | 'terminating';
  for await (const { kind, ...step } of steps) {
    const isSingle = (kind === 'delete' || kind === 'mark') && step.keys <= 1;
    if (state === 'terminating' || (state === 'open' && isSingle && step.to - run.to <= GAP_MAX)) {
      run = { ...run, to: step.to, keys: run.keys + step.keys, weight: run.weight + step.weight };
      if (kind === 'namespaceDelete') state = 'ended';
    } else {
      yield run;
      run = step;
      state = kind === 'namespaceMark' ? 'terminating' : isSingle ? 'open' : 'ended';
    }
  }
  yield run;
}
