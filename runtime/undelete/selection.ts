/** Turns the flags into the versions to put back, and says what is uncertain about them. */
import { CommandError } from '../../base/failure';
import { choose, CLOSE_MS, closeBy, laterThan, unfinishedAt } from './choice';
import type { Circumstances } from './choice';
import { flagOf, GAP_MAX, sizeOf, weightOf, type Deletion, type Removal } from './deletions';
import type { Termination } from './deletions';
import { isSingleKey } from './kubernetes';
import { describeDelete, type KnownDelete } from './large-deletes';
import type { Past, Span } from './past';
import type { Survey } from './survey';
import type { HistoryStart } from './times';
import { versionsAt, versionsDeletedIn, type Version } from './versions';

/** A store's or a backup's past, with its survey. */
export interface Source extends Circumstances {
  readonly past: Past;
  readonly found: Survey;
  /** The members' large deletes beyond this history, largest first. Undefined if none responded. */
  readonly compacted: readonly KnownDelete[] | undefined;
  /** The history's start. A user with a younger permission sees it only from `found.from`. */
  readonly start: HistoryStart;
}

/** What the user has named. With neither, the command chooses. */
export interface Wish {
  readonly deleted?: Span | undefined;
  readonly revision?: number | undefined;
  readonly overwrite?: boolean | undefined;
  /** The user means a backup's last keys, wherever the accident began. */
  readonly isLastKeys?: boolean;
}

export interface Selection extends Pick<Wish, 'deleted' | 'revision'> {
  readonly versions: AsyncIterable<Version>;
  /** Set if the command chose, with the deletions that speak against its choice. */
  readonly choice?: {
    readonly chosen: Deletion;
    readonly rivals: readonly Deletion[];
    /** Where the chosen deletion begins, with the deletes that are close to it. */
    readonly since: number;
  };
  /** Reasons why something else may be meant, so that `--yes` must not write. */
  readonly doubts: readonly string[];
  /** Reasons why the versions may be only a part of what is meant. */
  readonly gaps: readonly string[];
  /** What the user should know, although it is no reason to fail. */
  readonly warnings?: readonly string[];
}

const BEGAN_EARLIER =
  'The namespace or CRD began to terminate earlier, so this plan may lack objects or hold late ' +
  'versions. Try an earlier --revision, or a --backup.';
const ENDED_LATER = 'The namespace or CRD went on to terminate after these revisions.';
const DURING = 'This backup may be from during the deletion.';
const AFTER = 'More keys were deleted before this backup was taken than since.';
const CUT_OFF = 'This deletion may have begun in compacted history.';

/** Selects from the running store's history. */
export function selectFromHistory(source: Source, { deleted, revision }: Wish): Selection {
  if (revision !== undefined) return atRevision(source, revision);
  return deleted === undefined ? likeliest(source) : deletedIn(source, deleted);
}

/** Selects a backup's last keys. If it has none of the scope, it was taken after the deletion. */
export function selectFromBackup(source: Source, wish: Wish, store: Source): Selection {
  const { found } = source;
  if ((wish.deleted ?? wish.revision) !== undefined) return selectFromHistory(source, wish);
  const termination = found.terminations.at(-1);
  const hasEnded = termination !== undefined && found.deletions.at(-1)?.kind === 'termination';
  if (hasEnded && !termination.isCutOff && termination.from > found.from) {
    const isUnfinished = found.deletions.at(-1)?.removals.some(({ isHeld }) => isHeld);
    if (isUnfinished === true) return atRevision(source, termination.from - 1);
  }
  const hasDeletes = found.deletions.some(({ removals }) => removals.some((it) => !it.isHeld));
  if (found.present.size === 0 && hasDeletes) {
    const guess = likeliest(source);
    return { ...guess, doubts: [...guess.doubts, ...doubtsSince(found.to, store)] };
  }
  return wish.isLastKeys === true ? atRevision(source, found.to) : lastKeys(source, wish, store);
}

/** Why the accident may be later than a backup that ends at `revision`. */
function doubtsSince(revision: number, { past, found, needsParent }: Source): string[] {
  const later = laterThan(revision, found.deletions);
  if (later !== undefined) return [`A later deletion exists (${inStore(later)}).`];
  const isSeen = found.from <= revision + 1 || needsParent || isSingleKey(past.scope);
  return isSeen ? [] : [unseenDoubt({ from: revision + 1, to: found.from - 1 })];
}

/** The doubt about keys that were gone before revisions that no history has. */
export function unseenDoubt({ from, to }: Span): string {
  return (
    `These keys were gone by revision ${from - 1}. A later deletion, of keys that no backup has, ` +
    `cannot be ruled out: no history has the revisions ${from}-${to}.`
  );
}

/** A backup's last keys, with the signs that it was taken during or after the accident. */
function lastKeys(source: Source, { overwrite }: Wish, store: Source): Selection {
  const { found } = source;
  const live = store.found;
  const last = atRevision(source, found.to);
  const withGap = (text: string): Selection => ({
    ...last,
    gaps: [...last.gaps, `${text} For only its last keys, add --revision ${found.to}.`],
  });
  // A restored key has a new `createRevision`, so a repeat judges alike.
  const lost = [...found.present].filter(([id, created]) => live.present.get(id) !== created);
  const bornAt = lost.reduce((least, [, created]) => Math.min(least, created), Infinity);
  const isUnsaved = (it: Removal): boolean =>
    it.revision <= found.to && it.role === 'data' && store.isMissing(it);
  const split = live.deletions.find(
    ({ to, removals }) => to > found.to && removals.some(isUnsaved),
  );
  if (split !== undefined) return withGap(`${DURING} Also restore ${inStore(split)}.`);
  // The store's own history would show a batch as a deletion apart from the later ones.
  const candidates = found.deletions.filter(({ kind }) => kind === 'run' || live.from > found.to);
  const begun = unfinishedAt(found.to, candidates, bornAt, source);
  if (begun !== undefined) return withGap(`${DURING} Also restore ${flagOf(begun)}.`);

  const bringsNothing = lost.length === 0 && overwrite !== true;
  const largerIn = (of: Source, until: number): Deletion | undefined =>
    of.found.deletions.findLast(
      ({ to, removals }) =>
        to <= until &&
        weightOf(removals.filter((it) => !it.isHeld && of.isMissing(it))) > lost.length,
    );
  const own = largerIn(source, found.to);
  if (own !== undefined) {
    const text = `${AFTER} For those, add ${flagOf(own)}.`;
    const leftNoKey = [...found.present.values()].every((created) => created > own.to);
    return leftNoKey || bringsNothing ? withGap(text) : { ...last, warnings: [text] };
  }
  const until = bringsNothing ? Infinity : found.to;
  const kept = largerIn(store, until);
  const known = store.compacted?.find((it) => it.revision <= until && it.keys > lost.length);
  const advice = kept
    ? `For the missing keys, pass ${inStore(kept)}.`
    : known && `Another backup may have the ${describeDelete(known)}.`;
  if (advice === undefined) return last;
  if (bringsNothing) return withGap(`This backup has no key that was deleted since. ${advice}`);
  return { ...last, warnings: [`${AFTER} ${advice}`] };
}

function inStore(deletion: Deletion): string {
  return `${flagOf(deletion)} without --backup`;
}

function atRevision({ past, found }: Source, revision: number): Selection {
  const isLate = found.terminations.some(({ from, to }) => from <= revision && revision <= to);
  const versions = versionsAt(past, revision);
  return { revision, versions, doubts: [], gaps: isLate ? [BEGAN_EARLIER] : [] };
}

function deletedIn(source: Source, { from, to }: Span): Selection {
  const { past, found } = source;
  if (to > found.to) {
    throw new CommandError(`Revision ${to} is in the future: the last is ${found.to}.`);
  }
  if (from < found.from) throw compactedError(source, 'Restore from a --backup that has it.');
  const ends = found.terminations.filter((each) => each.from <= to && from <= each.to);
  const gaps = [
    ...(ends.some((it) => it.isCutOff || it.from < from) ? [BEGAN_EARLIER] : []),
    ...(ends.some((it) => it.to > to) ? [ENDED_LATER] : []),
  ];
  const deleted = { from, to };
  return { deleted, versions: versionsDeletedIn(past, found, deleted), doubts: [], gaps };
}

/** The error for a selection that begins before the history. */
export function compactedError(source: Source, advice: string): CommandError {
  return new CommandError(`${describeStart(source)} Nothing was changed. ${advice}`);
}

function describeStart({ found, start }: Source): string {
  const isHidden = found.from > Math.max(start.revision ?? Infinity, 2);
  const reason = isHidden
    ? ', and only root or a user with a permission of that time may read it'
    : '';
  return `History before revision ${found.from} is compacted${reason}.`;
}

/** Throws for a parent whose `deletionTimestamp` cannot be seen. */
export function refuseEncrypted(terminations: readonly Termination[]): void {
  const encrypted = terminations.findLast(({ isEncrypted }) => isEncrypted);
  if (encrypted === undefined) return;
  throw new CommandError(
    `The Namespace or CRD was removed at revision ${encrypted.to}. It is encrypted, so the start ` +
      'of its termination cannot be seen. Pass a --revision from before that, or --backup.',
  );
}

function likeliest(source: Source): Selection {
  const { past, found } = source;
  refuseEncrypted(found.terminations);
  const last = found.deletions.at(-1);
  if (last !== undefined && isSingleKey(past.scope)) {
    return { ...deletedIn(source, last), choice: { chosen: last, rivals: [], since: last.from } };
  }
  const choice = choose(found.deletions, source);
  if (choice === undefined) throw nothingFound(source);
  const { chosen } = choice;
  const rivals = choice.doubts.flatMap(({ rival }) => rival ?? []);
  const since = closeBy(found.deletions, chosen, source)?.from ?? chosen.from;
  const partial = partialDoubts(source, chosen);
  const named = deletedIn(source, chosen);
  return {
    ...named,
    choice: { chosen, rivals, since },
    doubts: [...choice.doubts.map(({ text }) => text), ...unseenDoubts(source, chosen), ...partial],
    gaps: [...named.gaps, ...partial],
  };
}

/** Why a deletion that the user has not named may be only a part of the accident. */
export function partialDoubts(source: Source, chosen: Deletion): string[] {
  if (isSingleKey(source.past.scope)) return [];
  const doubts = mayBeCutOff(source, chosen) ? [CUT_OFF] : [];
  const near = closeBy(source.found.deletions, chosen, source);
  if (near === undefined) return doubts;
  return [
    ...doubts,
    `Deletes close to this one may be part of it (${near.keys} more missing). For all of them, ` +
      `pass --since ${near.from}.`,
  ];
}

/** The oldest revision that any user can see; undefined if the history is whole. */
function cutOf({ found, start }: Source): number | undefined {
  const oldest = Math.min(found.from, start.revision ?? Infinity);
  return oldest > 2 ? oldest : undefined;
}

/** Whether a deletion of older keys follows the start of the history as closely as a script's. */
function mayBeCutOff(source: Source, { kind, from, removals }: Deletion): boolean {
  const oldest = cutOf(source);
  if (oldest === undefined || kind === 'termination') return false;
  const sinceStartMs = (source.timeOf(from) ?? NaN) - (source.start.timeMs ?? NaN);
  const isNear = Number.isNaN(sinceStartMs) ? from - oldest < GAP_MAX : sinceStartMs <= CLOSE_MS;
  return isNear && removals.some((each) => each.createRevision < oldest);
}

/** After a compaction, a prefix that is in use still has deletes: the routine ones. */
function unseenDoubts(source: Source, chosen: Deletion): string[] {
  const { found, compacted } = source;
  if (cutOf(source) === undefined || chosen.kind === 'termination') return [];
  const [largest] = compacted ?? [];
  const size = sizeOf(chosen.removals);
  if (largest !== undefined && largest.keys > size) {
    return [`A larger deletion is compacted, and needs a --backup: ${describeDelete(largest)}.`];
  }
  if (source.start.isShort) {
    return ['The history is shorter than the members are set to keep, and may lack the accident.'];
  }
  // A member's list is for root only, and does not outlast a restart.
  const isShortLived = chosen.removals.every((each) => each.createRevision >= found.from);
  if (size > 1 || (compacted !== undefined && !isShortLived)) return [];
  return ['A delete of one key may be routine, and earlier history is compacted.'];
}

function nothingFound(source: Source): CommandError {
  const { found, compacted = [] } = source;
  const parts = ['No deletion of such a key was found.'];
  if (found.from > 1) parts.push(`${describeStart(source)} Try a --backup.`);
  if (compacted[0]) parts.push(`A member remembers ${describeDelete(compacted[0])}.`);
  return new CommandError(parts.join(' '));
}
