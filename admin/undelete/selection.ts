/** Turns a named key, `--deleted`, `--revision` or a backup file into the versions to put back. */
import { assert } from '../../base/assert';
import { CommandError } from '../../base/failure';
import type { Removal, Termination } from './deletions';
import { isSingleKey, parentOf } from './kubernetes';
import { describeDelete, type KnownDelete } from './large-deletes';
import type { Past, Span } from './past';
import type { Survey } from './survey';
import { versionsAt, versionsDeletedIn, type Version } from './versions';

/** A store's or a backup's past, with its survey. */
export interface Source {
  readonly past: Past;
  readonly found: Survey;
  /** Whether this is the key's last removal, and the key has not returned. */
  readonly isMissing: (removal: Removal) => boolean;
  /** Whether the running store has the key. */
  readonly exists: (id: string) => boolean;
  /** A revision's coarse time, in milliseconds since 1970. */
  readonly timeOf: (revision: number) => number | undefined;
  /** The members' large deletes beyond this history, largest first. */
  readonly compacted: readonly KnownDelete[];
  /** The history's start. A user with a younger permission sees it only from `found.from`. */
  readonly eventsRevision: number;
}

/** The revisions that the user has named. */
export interface Wish {
  readonly deleted?: Span | undefined;
  readonly revision?: number | undefined;
}

export interface Selection extends Wish {
  readonly versions: AsyncIterable<Version>;
  /** Reasons why the versions may be only a part of what is meant. */
  readonly gaps: readonly string[];
}

/** The advice for a key that was not deleted. */
export const EARLIER_VALUE = 'To return to an earlier value, pass --revision and --overwrite.';

const BEGAN_EARLIER =
  'The namespace or CRD began to terminate earlier, so this plan may lack objects or hold late ' +
  'versions. Try an earlier --revision, or a --backup.';
const ENDED_LATER = 'The namespace or CRD went on to terminate after these revisions.';

/** Selects from a history. Without a wish, the scope must be one key. */
export function selectFromHistory(source: Source, { deleted, revision }: Wish): Selection {
  if (revision !== undefined) return atRevision(source, revision);
  return deleted === undefined ? lastValue(source) : deletedIn(source, deleted);
}

/**
 * Without a wish, it selects the backup's last keys. A named key, Namespace or CRD that the backup
 * has only in its history is selected as it last was.
 */
export function selectFromBackup(source: Source, wish: Wish): Selection {
  const { past, found } = source;
  if ((wish.deleted ?? wish.revision) !== undefined) return selectFromHistory(source, wish);
  const isOnlyInHistory = found.present.size === 0 && found.last.size > 0;
  if (isSingleKey(past.scope) && isOnlyInHistory) return lastValue(source);
  const end = found.terminations.at(-1);
  const hasParent = found.present.has(parentOf(past.scope)?.key ?? '');
  if (end === undefined || hasParent) return atRevision(source, found.to);
  refuseEncrypted([end]);
  const hasStart = end.from > found.from;
  return atRevision(source, hasStart ? end.from - 1 : found.to);
}

/** What the last delete of the scope's one key took. */
function lastValue(source: Source): Selection {
  assert(isSingleKey(source.past.scope), 'only a named key is restored without a selection');
  const [last] = source.found.last.values();
  if (last === undefined) throw nothingFound(source);
  return deletedIn(source, { from: last.revision, to: last.revision });
}

function atRevision({ past, found }: Source, revision: number): Selection {
  const isLate = found.terminations.some(({ from, to }) => from <= revision && revision <= to);
  const versions = versionsAt(past, revision);
  return { revision, versions, gaps: isLate ? [BEGAN_EARLIER] : [] };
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
  return { deleted, versions: versionsDeletedIn(past, found, deleted), gaps };
}

/** The error for a selection that begins before the history. */
export function compactedError(source: Source, advice: string): CommandError {
  return new CommandError(`${describeStart(source)} Nothing was changed. ${advice}`);
}

/** Says where a compacted history begins, and why. */
export function describeStart({ found, eventsRevision }: Source): string {
  const isHidden = found.from > Math.max(eventsRevision, 2);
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
      'of its termination cannot be seen. Pass a --revision from before that, or an earlier --backup.',
  );
}

/** The error for a history without a deletion. */
export function nothingFound(source: Source): CommandError {
  const { past, found, compacted } = source;
  if (isSingleKey(past.scope) && found.present.size > 0) {
    return new CommandError(`The key exists, and no deletion of it was found. ${EARLIER_VALUE}`);
  }
  const parts = ['No deletion of such a key was found.'];
  if (found.from > 1) parts.push(`${describeStart(source)} Try a --backup.`);
  if (compacted[0]) parts.push(`A member remembers ${describeDelete(compacted[0])}.`);
  return new CommandError(parts.join(' '));
}
