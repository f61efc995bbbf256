/** Describes a deletion as a row, and lists those whose keys are still missing. */
import { flagOf, isReaction, type Deletion, type Removal } from './deletions';
import { senderOf, type KnownDelete } from './large-deletes';
import type { Span } from './past';
import type { Source } from './selection';

/** One row. `sample` has the ids of a few keys, and `flags` selects the deletion. */
export interface Listed extends Span {
  readonly flags: string;
  readonly keys: number;
  /** Without the keys that go by themselves. */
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

/** Where deleted keys are known from. A key counts under the first of these that has it. */
export interface Records {
  /** The revision of each key that was deleted while the command ran, and is absent. */
  readonly meanwhile: Iterable<readonly [id: string, revision: number]>;
  readonly origins: readonly Origin[];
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

/** Counts each key that is not back once, except locks and what a parent's end has created. */
export function listMissing(
  { meanwhile, origins, unlisted, leaseNamed }: Records,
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
  for (const [revision, deleted] of byRevision(meanwhile)) {
    const missing = deleted.filter(isNew);
    if (missing.length > 0) push(revisionRow(revision, missing), missing);
  }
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
  for (const id of unlisted) if (!isBack(id)) ids.add(id);
  rows.sort((a, b) => b.weight - a.weight || b.keys - a.keys || b.to - a.to);
  return { count: ids.size, deletions: rows.slice(0, Math.max(LISTED_MIN, show)) };
}

function byRevision(deletes: Records['meanwhile']): Map<number, string[]> {
  const groups = new Map<number, string[]>();
  for (const [id, revision] of deletes) groups.getOrInsert(revision, []).push(id);
  return groups;
}

function revisionRow(revision: number, ids: readonly string[]): Listed {
  const span = { from: revision, to: revision };
  const keys = ids.length;
  return { ...span, flags: flagOf(span), keys, weight: keys, sample: ids.slice(0, SAMPLE_KEYS) };
}

/** A coarse time is late, so the exact time of a later delete can be closer. */
function coarseTime({ source, known }: Origin, revision: number): string | undefined {
  const timeMs = source.timeOf(revision);
  if (timeMs === undefined) return undefined;
  const later = known.filter((it) => it.revision >= revision).map(({ time }) => Date.parse(time));
  return new Date(Math.min(timeMs, ...later)).toISOString();
}

/** The row of a deletion, which counts only `removals`. */
export function rowOf(origin: Origin, deletion: Deletion, removals: readonly Removal[]): Listed {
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
