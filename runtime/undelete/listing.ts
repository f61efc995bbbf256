/** Describes the deletions to choose from, and those whose keys are still missing. */
import { flagOf, weightOf, type Deletion, type Removal } from './deletions';
import { senderOf, type KnownDelete } from './large-deletes';
import type { Span } from './past';
import type { Selection, Source } from './selection';

/** One row. `sample` has the ids of a few keys, and `flags` selects the deletion. */
export interface Listed extends Span {
  readonly flags: string;
  readonly keys: number;
  readonly weight: number;
  /** In ISO 8601. It is exact if there is a `sender`, and otherwise coarse. */
  readonly time?: string;
  readonly sender?: string;
  readonly sample: readonly string[];
}

/** A source, the flags that lead to it, and the members' large deletes in its history. */
export interface Origin {
  readonly source: Source;
  readonly flags: string;
  readonly known: readonly KnownDelete[];
}

/** The deleted keys that are not back. The rows may leave out the smallest deletions. */
export interface Missing {
  readonly count: number;
  readonly deletions: readonly Listed[];
}

const SAMPLE_KEYS = 3;
const LISTED_MIN = 4;

/** The largest and the latest deletions, and all that the choice depends on, in order. */
export function listChoice(
  origin: Origin,
  choice: NonNullable<Selection['choice']>,
  show: number,
): Listed[] {
  const { deletions } = origin.source.found;
  const count = Math.max(LISTED_MIN, Math.floor(show / 2));
  const largest = deletions
    .map((deletion) => ({ deletion, weight: weightOf(deletion.removals) }))
    .sort((a, b) => a.weight - b.weight)
    .slice(-count)
    .map(({ deletion }) => deletion);
  return [...new Set([choice.chosen, ...choice.rivals, ...largest, ...deletions.slice(-count)])]
    .sort((a, b) => a.to - b.to)
    .map((each) => rowOf(origin, each, each.removals));
}

/**
 * Counts each key once, under the first origin that has its delete. `unlisted` has further ids,
 * which count unless they are back.
 */
export function listMissing(
  origins: readonly Origin[],
  unlisted: Iterable<string>,
  isBack: (id: string) => boolean,
  show: number,
): Missing {
  const ids = new Set<string>();
  const rows: Listed[] = [];
  for (const origin of origins) {
    for (const deletion of origin.source.found.deletions) {
      const missing = deletion.removals.filter(
        (each) => origin.source.isMissing(each) && !isBack(each.id) && !ids.has(each.id),
      );
      for (const { id } of missing) ids.add(id);
      if (missing.length > 0) rows.push(rowOf(origin, deletion, missing));
    }
  }
  for (const id of unlisted) if (!isBack(id)) ids.add(id);
  rows.sort((a, b) => b.weight - a.weight || b.keys - a.keys || b.to - a.to);
  return { count: ids.size, deletions: rows.slice(0, Math.max(LISTED_MIN, show)) };
}

function rowOf(
  { source, flags, known }: Origin,
  deletion: Deletion,
  removals: readonly Removal[],
): Listed {
  const { from, to } = deletion;
  const sent = senderOf(known, source.past.scope, deletion);
  const timeMs = source.timeOf(from);
  const time = sent?.time ?? (timeMs === undefined ? undefined : new Date(timeMs).toISOString());
  const data = removals.filter(({ role }) => role === 'data');
  // The flag applies to the whole deletion, so it would also replace a key that was created again.
  const overwrites =
    removals.some(({ isHeld }) => isHeld) && !deletion.removals.some(({ id }) => source.exists(id));
  return {
    from,
    to,
    flags: `${flags}${flagOf(deletion)}${overwrites ? ' --overwrite' : ''}`,
    keys: removals.length,
    weight: data.length,
    ...(time !== undefined && { time }),
    ...(sent && { sender: sent.sender }),
    sample: (data.length > 0 ? data : removals).slice(0, SAMPLE_KEYS).map(({ id }) => id),
  };
}
