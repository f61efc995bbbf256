/** Picks the loss in a directory that is likely the accident, and says why it might not be. */
import type { Directory, Loss } from './backup-directory';
import { laterThan, ROUTINE_FACTOR } from './choice';
import { flagOf, GAP_MAX, weightOf, type Removal } from './deletions';
import { isSingleKey } from './kubernetes';
import { describeDelete, isWithin } from './large-deletes';
import type { Span } from './past';
import { partialDoubts, unseenDoubt, type Source } from './selection';

/** A chosen loss, the backup that has it, and the running store. */
export interface Guess {
  readonly directory: Directory;
  readonly chosen: Loss;
  readonly backup: Source;
  readonly store: Source;
}

/** A missing parent's loss, or else the latest that is not routine. */
export function chooseLoss(losses: readonly Loss[], needsParent: boolean): Loss | undefined {
  return needsParent ? losses.find((each) => each.hasParent) : largeOf(losses)[0];
}

function largeOf(losses: readonly Loss[]): Loss[] {
  const largest = losses.reduce((most, { weight }) => Math.max(most, weight), 0);
  return losses.filter(({ weight }) => weight * ROUTINE_FACTOR >= largest);
}

/** Why something else may be meant, so that `--yes` must not write. */
export function doubtsOfLoss(guess: Guess): string[] {
  const { directory, chosen, store } = guess;
  const { losses } = directory;
  const doubts = [...passedOver(guess), ...mixedDeletions(guess)];
  if (store.needsParent) return doubts;
  const at = losses.indexOf(chosen);
  if (at > 0) doubts.push('Other keys were lost later.');
  const isAsLarge = ({ ids }: Loss): boolean => ids.length >= chosen.ids.length;
  // A backup from during the accident splits it into two losses.
  if (largeOf(losses).length > 1 || losses.slice(at + 1).some(isAsLarge)) {
    doubts.push('Too many keys to be routine were lost earlier.');
  }
  const unseen = isSingleKey(store.past.scope) ? undefined : unseenAfter(guess);
  return unseen === undefined ? doubts : [...doubts, unseenDoubt(unseen)];
}

/** The accident may be a later deletion, of keys that are younger than the backup. */
function passedOver({ backup: { found: saved }, store }: Guess): string[] {
  const unsaved = store.found.deletions.filter(
    ({ removals }) => !removals.some(({ id }) => saved.present.has(id)),
  );
  const later = laterThan(saved.to, unsaved);
  return later ? [`A later deletion in the store exists (${flagOf(later)}).`] : [];
}

/** A loss has all that went between two backups, which may be a cleanup and an accident. */
function mixedDeletions({ chosen, store }: Guess): string[] {
  const { deletions, last } = store.found;
  const ids = new Set(chosen.ids.filter((id) => !store.exists(id)));
  const isOwn = (each: Removal): boolean =>
    each.role === 'data' && ids.has(each.id) && store.isMissing(each);
  const known = deletions.filter(({ removals }) => removals.some(isOwn));
  const hasCompacted = chosen.ids.some((id) => ids.has(id) && !last.has(id));
  const latest = known.at(-1);
  if (latest === undefined || (known.length === 1 && !hasCompacted)) return [];
  return [`These keys went in several deletions. The store has the last as ${flagOf(latest)}.`];
}

/** Revisions that no history has, after a backup that already lacks the chosen keys. */
function unseenAfter({ directory: { files }, chosen, store }: Guess): Span | undefined {
  const at = files.findIndex(({ path }) => path === chosen.file);
  let known = store.found.from;
  for (const { from, to } of files.slice(0, chosen.deleted ? at + 1 : at)) {
    if (to + 1 < known) return { from: to + 1, to: known - 1 };
    known = Math.min(known, from);
  }
  return undefined;
}

/** Why a loss may be only a part of the accident. `flagsOf` gives the flags that select a loss. */
export function gapsOfLoss(guess: Guess, flagsOf: (loss: Loss) => string): string[] {
  const near = closeBefore(guess);
  const gaps = lackedBy(guess);
  if (near === undefined) return gaps;
  return [...gaps, `Keys that went just before may be part of this deletion: ${flagsOf(near)}.`];
}

/** A file's last keys may have gone as late as the start of the next file's history. */
function closeBefore({ directory, chosen, backup, store }: Guess): Loss | undefined {
  if (store.needsParent) return undefined;
  const { files, losses } = directory;
  const start = chosen.deleted?.from ?? backup.found.to;
  const endOf = ({ file, deleted }: Loss): number =>
    deleted?.to ?? files[files.findIndex(({ path }) => path === file) - 1]?.from ?? start;
  return losses
    .slice(losses.indexOf(chosen) + 1)
    .find((each) => each.isMissing && each.weight > 0 && start - endOf(each) <= GAP_MAX);
}

/** What other sources know of the deletion, such as keys that are younger than the backup. */
function lackedBy({ chosen, backup, store }: Guess): string[] {
  const saved = backup.found;
  const own = saved.deletions.find(({ to }) => to === chosen.deleted?.to);
  if (own !== undefined) return partialDoubts(backup, own);
  const isSaved = ({ id }: Removal): boolean => saved.present.has(id);
  const deletion = store.found.deletions.findLast(({ removals }) => {
    const missing = removals.filter(store.isMissing);
    return weightOf(missing.filter((each) => !isSaved(each))) > (missing.some(isSaved) ? 0 : 1);
  });
  if (deletion) return [`The store's history has keys that the backup lacks: ${flagOf(deletion)}.`];
  const larger = store.compacted?.find(
    (each) =>
      each.revision > saved.to && each.keys > chosen.ids.length && isWithin(each, store.past.scope),
  );
  return larger ? [`The backup lacks some of the ${describeDelete(larger)}.`] : [];
}
