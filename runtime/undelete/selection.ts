/** Turns the flags into the versions to put back, and says what is uncertain about them. */
import { CommandError } from '../../base/failure';
import { choose, closeBy, isClose, laterThan, mayBeCutOff, unfinishedAt } from './choice';
import type { Circumstances } from './choice';
import { flagOf, sizeOf, weightOf, type Deletion, type Removal } from './deletions';
import { isSingleKey } from './kubernetes';
import { describeDelete, type KnownDelete } from './large-deletes';
import type { Past, Span } from './past';
import type { Survey } from './survey';
import { versionsAt, versionsDeletedIn, type Version } from './versions';

/** A store's or a backup's past, with its survey. */
export interface Source extends Circumstances {
  readonly past: Past;
  readonly found: Survey;
  /** The members' large deletes beyond this history, largest first. Undefined if none responded. */
  readonly compacted: readonly KnownDelete[] | undefined;
  /** Whether a member that could not be asked is likely to have more of this history. */
  readonly mayReachFurther: boolean;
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
  readonly choice?: { readonly chosen: Deletion; readonly rivals: readonly Deletion[] };
  /** Reasons why something else may be meant, so that `--yes` must not write. */
  readonly doubts: readonly string[];
  /** Reasons why the versions may be only a part of what is meant. */
  readonly gaps: readonly string[];
  /** What the user should know, although it is no reason to fail. */
  readonly warnings?: readonly string[];
}

const BEGAN_EARLIER =
  'The namespace began to terminate earlier, so this plan may lack objects or hold late ' +
  'versions. Try an earlier --revision, or a --backup.';
const ENDED_LATER = 'The namespace went on to terminate after these revisions.';
const DURING = 'This backup may be from during the deletion.';
const AFTER = 'More keys were deleted before this backup was taken than since.';
const CUT_OFF = 'This deletion may have begun in compacted history. Check a --backup.';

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
  const hasEnded = termination !== undefined && found.deletions.at(-1)?.kind === 'namespace';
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
function doubtsSince(revision: number, { past, found, needsNamespace }: Source): string[] {
  const later = laterThan(revision, found.deletions);
  if (later !== undefined) return [`A later deletion exists (${inStore(later)}).`];
  const isSeen = found.from <= revision + 1 || needsNamespace || isSingleKey(past.scope);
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

function deletedIn({ past, found }: Source, { from, to }: Span): Selection {
  if (to > found.to) {
    throw new CommandError(`Revision ${to} is in the future: the last is ${found.to}.`);
  }
  if (from < found.from) {
    throw new CommandError(
      `History before revision ${found.from} is compacted. Nothing was changed. Restore from a ` +
        '--backup that has it.',
    );
  }
  const touched = (each: Span): boolean => each.from <= to && from <= each.to;
  const ends = found.terminations.filter(touched);
  const first = found.deletions.find(touched);
  const isCutOff = from < to && first?.from === from && isRunCutOff(past, found, first);
  const gaps = [
    ...(ends.some((it) => it.isCutOff || it.from < from) ? [BEGAN_EARLIER] : []),
    ...(ends.some((it) => it.to > to) ? [ENDED_LATER] : []),
    ...(isCutOff ? [CUT_OFF] : []),
  ];
  const deleted = { from, to };
  return { deleted, versions: versionsDeletedIn(past, found, deleted), doubts: [], gaps };
}

function likeliest(source: Source): Selection {
  const { found } = source;
  const encrypted = found.terminations.findLast(({ isEncrypted }) => isEncrypted);
  if (encrypted !== undefined) {
    throw new CommandError(
      `The Namespace was removed at revision ${encrypted.to}. It is encrypted, so the start ` +
        'of its termination cannot be seen. Pass a --revision from before that, or --backup.',
    );
  }
  const choice = choose(found.deletions, source);
  if (choice === undefined) throw nothingFound(source);
  const { chosen } = choice;
  const named = deletedIn(source, chosen);
  return {
    ...named,
    choice: { chosen, rivals: choice.doubts.flatMap(({ rival }) => rival ?? []) },
    doubts: [...choice.doubts.map(({ text }) => text), ...compactedDoubts(source, chosen)],
    gaps: [...new Set([...named.gaps, ...gapsOfGuess(source, chosen)])],
  };
}

/** Why a deletion that the user has not named may be only a part of the accident. */
export function gapsOfGuess(source: Source, chosen: Deletion): string[] {
  const gaps = isRunCutOff(source.past, source.found, chosen) ? [CUT_OFF] : [];
  const timeOf = (revision: number): number | undefined => {
    const known = source.compacted?.find((it) => it.revision === revision);
    return known === undefined ? source.timeOf(revision) : Date.parse(known.time);
  };
  const before = source.compacted?.find(({ revision }) => isClose(revision, chosen.from, timeOf));
  if (before !== undefined && chosen.kind !== 'namespace' && !isSingleKey(source.past.scope)) {
    gaps.push(
      `A delete just before is compacted, and needs a --backup: ${describeDelete(before)}.`,
    );
  }
  const near = closeBy(source.found.deletions, chosen, source);
  if (near === undefined) return gaps;
  return [
    ...gaps,
    `Deletes close to this one may be part of it (${near.keys} more missing). For all of them, ` +
      `pass ${flagOf(near)}.`,
  ];
}

function isRunCutOff({ scope }: Past, found: Survey, deletion: Deletion): boolean {
  return !isSingleKey(scope) && mayBeCutOff(deletion, found.from);
}

/** After a compaction, a prefix that is in use still has deletes: the routine ones. */
function compactedDoubts(source: Source, chosen: Deletion): string[] {
  const { past, found, compacted } = source;
  if (found.from <= 1 || chosen.kind === 'namespace' || isSingleKey(past.scope)) return [];
  const [largest] = compacted ?? [];
  const size = sizeOf(chosen.removals);
  if (largest !== undefined && largest.keys > size) {
    return [`A larger deletion is compacted, and needs a --backup: ${describeDelete(largest)}.`];
  }
  if (source.mayReachFurther) return ['The accident may be in the history of an absent member.'];
  // A member's list is for root only, and does not outlast a restart.
  const isShortLived = chosen.removals.every((each) => each.createRevision >= found.from);
  if (size > 1 || (compacted !== undefined && !isShortLived)) return [];
  return ['A delete of one key may be routine, and earlier history is compacted.'];
}

function nothingFound({ found, compacted = [] }: Source): CommandError {
  const parts = ['No deletion of such a key was found.'];
  if (found.from > 1)
    parts.push(`History before revision ${found.from} is compacted: try a --backup.`);
  if (compacted[0]) parts.push(`A member remembers ${describeDelete(compacted[0])}.`);
  return new CommandError(parts.join(' '));
}
