/**
 * For a command without a selection: picks the deletion that is likely the accident, and says why
 * it might not be. A deletion counts in full until it is undone, so a repeat makes the same pick.
 */
import {
  GAP_MAX,
  isNoise,
  isReaction,
  sizeOf,
  weightOf,
  type Deletion,
  type Removal,
} from './deletions';
import type { Span } from './past';

/** A deletion is routine if another is over this many times as large. */
export const ROUTINE_FACTOR = 10;
/** A script's deletes are this close, however many revisions other clients write meanwhile. */
export const CLOSE_MS = 20_000;
/** Twice the share of its age by which a revision's time can be late. */
const TIME_ERROR = 1 / 30;
/**
 * Sizes cannot tell an accident before a routine delete from a cleanup before an accident. Nor does
 * the history say whether a key expired or was deleted.
 */
const PASSED_OVER = 'A later deletion exists';

/** What is known besides the deletions. */
export interface Circumstances {
  /** Whether this is the key's last removal, and the key has not returned. */
  readonly isMissing: (removal: Removal) => boolean;
  readonly exists: (id: string) => boolean;
  /** A revision's coarse time, in milliseconds since 1970. */
  readonly timeOf: (revision: number) => number | undefined;
  /** The scope's Namespace or CRD does not exist. */
  readonly needsParent: boolean;
}

/** The choice is plain if there is no doubt. */
export interface Choice {
  readonly chosen: Deletion;
  readonly doubts: readonly Doubt[];
}

/** A reason not to write unasked, and the deletion that gives it. */
export interface Doubt {
  readonly text: string;
  readonly rival?: Deletion;
}

/** Cuts each run where its deletes have paused for longer than a script's do. */
export function splitAtPauses(
  deletions: readonly Deletion[],
  timeOf: Circumstances['timeOf'],
  nowMs: number,
): Deletion[] {
  const isPause = (before: number, after: number): boolean => {
    const startMs = timeOf(before);
    const endMs = timeOf(after);
    if (startMs === undefined || endMs === undefined) return false;
    return endMs - startMs > Math.max(CLOSE_MS, (nowMs - startMs) * TIME_ERROR);
  };
  return deletions.flatMap((deletion) => {
    if (deletion.kind !== 'run' || !isPause(deletion.from, deletion.to)) return deletion;
    const runs: (Deletion & { to: number; removals: Removal[] })[] = [];
    for (const removal of deletion.removals) {
      const { revision } = removal;
      const open = runs.at(-1);
      if (open === undefined || isPause(open.to, revision)) {
        runs.push({ kind: 'run', from: revision, to: revision, removals: [removal] });
      } else {
        open.removals.push(removal);
        open.to = revision;
      }
    }
    return runs;
  });
}

/** Leaves out the deletions that are undone, except the one that a repeated command has undone. */
function candidatesIn(deletions: readonly Deletion[]): Deletion[] {
  const open = deletions.filter((each) => !isUndone(each));
  const last = deletions.findLast(({ removals }) => sizeOf(removals) > 0);
  if (last === undefined || !isUndone(last)) return open;
  const limit = last.kind === 'termination' ? Infinity : weightOf(last.removals);
  const isRoutine = ({ removals }: Deletion): boolean =>
    sizeOf(removals) === 0 || weightOf(removals) * ROUTINE_FACTOR < limit;
  return open.every(isRoutine) ? [...open, last].sort((a, b) => a.to - b.to) : open;
}

/** Whether a deletion's keys have returned, apart from those that need not. */
function isUndone(deletion: Deletion): boolean {
  const isOpen = (it: Removal): boolean =>
    !it.isUndone && it.role !== 'routine' && !isNoise(it) && !isReaction(deletion, it);
  return deletion.removals.some((it) => it.isUndone) && !deletion.removals.some(isOpen);
}

/** Chooses a missing parent's deletion, or else the latest that is not routine. */
export function choose(all: readonly Deletion[], known: Circumstances): Choice | undefined {
  const deletions = candidatesIn(all);
  const missing = ({ removals }: Deletion): Removal[] => removals.filter(known.isMissing);
  const doubt = (rival: Deletion | undefined, text: string): Doubt[] =>
    rival === undefined ? [] : [{ rival, text: `${text} (--since ${rival.from}).` }];
  const terminations = deletions.filter(({ kind }) => kind === 'termination');
  const parent = terminations.at(-1);
  const isLast = (deletion: Deletion): boolean =>
    !deletions.some((each) => each.to > deletion.to && sizeOf(each.removals) > 0);
  if (parent !== undefined && (known.needsParent || isLast(parent))) {
    const rival = terminations.findLast((each) => each !== parent && weightOf(missing(each)) > 0);
    const later = deletions.findLast((it) => it.to > parent.to && sizeOf(missing(it)) > 0);
    const doubts = [...doubt(later, PASSED_OVER), ...doubt(rival, 'It was also deleted earlier')];
    return { chosen: parent, doubts };
  }
  const largest = deletions.reduce((most, each) => Math.max(most, weightOf(each.removals)), 0);
  const large = deletions.filter((each) => weightOf(each.removals) * ROUTINE_FACTOR >= largest);
  const chosen = large.at(-1);
  if (chosen === undefined) return undefined;
  const size = sizeOf(chosen.removals);
  const later = laterThan(chosen.to, deletions);
  const earlier =
    large.at(-2) ?? deletions.findLast((each) => each !== chosen && sizeOf(missing(each)) > size);
  const doubts = [
    ...doubt(later, PASSED_OVER),
    ...doubt(
      earlier === later ? undefined : earlier,
      'Another deletion is too large to be routine',
    ),
  ];
  return { chosen, doubts };
}

/**
 * The largest deletion after a revision that may be an accident, even if its keys exist again: a
 * program may have written its defaults. Locks are released one at a time.
 */
export function laterThan(revision: number, deletions: readonly Deletion[]): Deletion | undefined {
  const isSuspect = ({ kind, removals }: Deletion): boolean =>
    sizeOf(removals) > 0 ||
    (kind === 'batch' && removals.filter(({ role }) => role === 'lock').length > 1);
  return deletions
    .filter((each) => each.to > revision && isSuspect(each))
    .sort((a, b) => a.removals.length - b.removals.length)
    .at(-1);
}

/** Whether one script may have written both the revision `end` and the later `start`. */
function isClose(end: number, start: number, timeOf: Circumstances['timeOf']): boolean {
  return start - end <= GAP_MAX || (timeOf(start) ?? Infinity) - (timeOf(end) ?? 0) <= CLOSE_MS;
}

/**
 * The missing keys that may belong to the same accident, and the revisions that cover both. Another
 * client's write splits a loop of deletes, and a script may delete in several requests.
 */
export function closeBy(
  deletions: readonly Deletion[],
  chosen: Deletion,
  { isMissing, timeOf }: Circumstances,
): (Span & { readonly keys: number }) | undefined {
  const at = deletions.indexOf(chosen);
  let { from, to } = chosen;
  let keys = 0;
  for (const each of [...deletions.slice(0, at).reverse(), ...deletions.slice(at + 1)]) {
    const isAlike = chosen.kind === 'termination' || each.kind === chosen.kind;
    if (!isAlike && each.removals.length === 1) continue;
    if (!(each.to < from ? isClose(each.to, from, timeOf) : isClose(to, each.from, timeOf)))
      continue;
    // A key that was created meanwhile was not on the script's list.
    const listed = each.removals.filter((it) => isMissing(it) && it.createRevision < from);
    // A parent takes its owned objects itself, but a loop of deletes takes them like any other.
    const owned = chosen.kind === 'termination' ? [] : listed.filter((it) => it.role === 'owned');
    const count = weightOf(listed) + owned.length;
    if (count === 0) continue;
    keys += count;
    from = Math.min(from, each.from);
    to = Math.max(to, each.to);
  }
  return keys > 0 ? { from, to, keys } : undefined;
}

/**
 * The deletes at the end of a backup that may be the start of a script's work: several keys that
 * existed together, and are missing. `bornAt` is when the oldest key that was lost since was made.
 */
export function unfinishedAt(
  lastRevision: number,
  deletions: readonly Deletion[],
  bornAt: number,
  { isMissing }: Circumstances,
): Span | undefined {
  let from = lastRevision;
  let to = 0;
  let oldest = Infinity;
  let isSeveral = false;
  for (const each of deletions.toReversed()) {
    if (from - each.to > GAP_MAX || each.to < bornAt) break;
    for (const removal of each.removals.toReversed()) {
      if (removal.role !== 'data' || removal.isHeld || !isMissing(removal)) continue;
      isSeveral ||= oldest < removal.revision;
      oldest = Math.min(oldest, removal.createRevision);
      from = each.from;
      to ||= each.to;
    }
  }
  return isSeveral ? { from, to } : undefined;
}
