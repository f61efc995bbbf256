/** Describes the deletions to choose from, and those whose keys are still missing. */
import { flagOf, isReaction, weightOf, type Deletion, type Removal } from './deletions';
import { senderOf, type KnownDelete } from './large-deletes';
import type { Span } from './past';
import type { Selection, Source } from './selection';

/** One row. `sample` has the ids of a few keys, and `flags` selects the deletion. */
export interface Listed extends Span {
  readonly flags: string;
  /** In a list to choose from: the `--since` that restores it and all later deletions. */
  readonly since?: number;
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

/** Deleted keys that no survey has, and the flags that select them. */
export interface Remedy extends Omit<Listed, 'keys' | 'sample'> {
  readonly ids: readonly string[];
}

/** Where deleted keys are known from. A key counts under the first of these that has it. */
export interface Records {
  /** The revision of each key that was deleted while the command ran, and is absent. */
  readonly meanwhile: Iterable<readonly [id: string, revision: number]>;
  readonly origins: readonly Origin[];
  readonly losses: readonly Remedy[];
  /** Keys that no flags are known for. */
  readonly unlisted: Iterable<string>;
  /** The keys that return only with `--lease-named`. */
  readonly leaseNamed: ReadonlySet<string>;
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
    .map((each) => ({ ...rowOf(origin, each, each.removals), since: each.from }));
}

/** Counts each key that is not back once, except locks and what a parent's end has created. */
export function listMissing(
  { meanwhile, origins, losses, unlisted, leaseNamed }: Records,
  isBack: (id: string) => boolean,
  show: number,
): Missing {
  const ids = new Set<string>();
  const isNew = (id: string): boolean => !isBack(id) && !ids.has(id);
  const rows: Listed[] = [];
  const push = (row: Listed, missing: readonly string[]): void => {
    for (const id of missing) ids.add(id);
    const isNamed = missing.some((id) => leaseNamed.has(id));
    rows.push(isNamed ? { ...row, flags: `${row.flags} --lease-named` } : row);
  };
  const add = (remedy: Remedy): void => {
    const missing = remedy.ids.filter(isNew);
    if (missing.length > 0) push(listedOf({ ...remedy, ids: missing }), missing);
  };
  remediesOf(meanwhile).forEach(add);
  for (const origin of origins) {
    const { found, isMissing } = origin.source;
    for (const deletion of found.deletions) {
      const mayReturn = (it: Removal): boolean => it.role !== 'lock' && !isReaction(deletion, it);
      const missing = deletion.removals.filter(
        (it) => isMissing(it) && isNew(it.id) && mayReturn(it),
      );
      const missingIds = missing.map(({ id }) => id);
      if (missing.length > 0) push(rowOf(origin, deletion, missing), missingIds);
    }
  }
  const exists = (id: string): boolean => origins.some(({ source }) => source.exists(id));
  for (const loss of losses) add({ ...loss, ids: loss.ids.filter((id) => !exists(id)) });
  for (const id of unlisted) if (!isBack(id)) ids.add(id);
  rows.sort((a, b) => b.weight - a.weight || b.keys - a.keys || b.to - a.to);
  return { count: ids.size, deletions: rows.slice(0, Math.max(LISTED_MIN, show)) };
}

export function listedOf({ ids, weight, ...row }: Remedy): Listed {
  const keys = ids.length;
  return { ...row, keys, weight: Math.min(weight, keys), sample: ids.slice(0, SAMPLE_KEYS) };
}

function remediesOf(deletes: Records['meanwhile']): Remedy[] {
  const byRevision = new Map<number, string[]>();
  for (const [id, revision] of deletes) {
    const ids = byRevision.get(revision) ?? [];
    ids.push(id);
    byRevision.set(revision, ids);
  }
  return [...byRevision].map(([revision, ids]) => {
    const span = { from: revision, to: revision };
    return { ...span, flags: flagOf(span), ids, weight: ids.length };
  });
}

/** A coarse time is late, so the exact time of a later delete can be closer. */
function coarseTime({ source, known }: Origin, revision: number): string | undefined {
  const timeMs = source.timeOf(revision);
  if (timeMs === undefined) return undefined;
  const later = known.filter((it) => it.revision >= revision).map(({ time }) => Date.parse(time));
  return new Date(Math.min(timeMs, ...later)).toISOString();
}

function rowOf(origin: Origin, deletion: Deletion, removals: readonly Removal[]): Listed {
  const { source, flags, known } = origin;
  const { from, to } = deletion;
  const sent = senderOf(known, source.past.scope, deletion);
  const time = sent?.time ?? coarseTime(origin, from);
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
