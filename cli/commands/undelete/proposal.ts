/** Opens the source that the flags name, and proposes what to restore from it. */
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import type { BackupVersions } from '../../../runtime/admin/backup-versions';
import { BackupPast, spanOf } from '../../../runtime/undelete/backup';
import {
  backupWith,
  isBackupDirectory,
  searchDirectory,
  type Loss,
} from '../../../runtime/undelete/backup-directory';
import { flagOf, weightOf, type Removal } from '../../../runtime/undelete/deletions';
import { describeDelete, isWithin } from '../../../runtime/undelete/large-deletes';
import type { LeaseObstacle } from '../../../runtime/undelete/leases';
import { listChoice, type Origin } from '../../../runtime/undelete/listing';
import { checkedAgainst } from '../../../runtime/undelete/newer-backups';
import {
  gapsOfGuess,
  selectFromBackup,
  selectFromHistory,
  type Selection,
  type Wish,
} from '../../../runtime/undelete/selection';
import { survey } from '../../../runtime/undelete/survey';
import type { Parts, UndeleteFlags } from './parts';
import type { Row } from './report';

/** A selection, and how to present it. */
export interface Proposal extends Selection {
  /** The running store first. */
  readonly origins: readonly Origin[];
  /** The file that the versions come from. */
  readonly backup?: { readonly file: string; readonly madeMs: number };
  /** What the command chose from. */
  readonly menu?: {
    readonly title: string;
    readonly rows: readonly Row[];
    readonly chosen: string;
  };
  /** The flags that make a later command choose the same; empty if the user has chosen. */
  readonly pin: string;
  readonly warnings: readonly string[];
  /** The user has named a point in time, and so asked for the values of that time. */
  readonly allowsOlder: boolean;
}

/** What a proposal is made with. */
export interface Setting {
  readonly store: Origin;
  readonly flags: UndeleteFlags;
  readonly openBackup: Parts['openBackup'];
  readonly obstacleOf: LeaseObstacle;
}

/** A backup stays open until `use` has settled. */
export async function withProposal<T>(
  setting: Setting,
  use: (proposal: Proposal) => Promise<T>,
): Promise<T> {
  const { store, flags, openBackup } = setting;
  const { backup: path, revision, deleted } = flags;
  if (path === undefined) {
    return use(proposalOf([store], selectFromHistory(store.source, flags), flags));
  }
  const fromFile = (file: string, wish: Wish, adjust = (it: Proposal) => it): Promise<T> =>
    openBackup(file, async (backup) => use(adjust(await ofBackup(file, backup, wish, setting))));
  if (!isBackupDirectory(path)) return fromFile(path, flags);
  const { past, found, needsNamespace } = store.source;
  const search = { ...setting, scope: past.scope, found, needsNamespace, open: openBackup };
  const checked = (proposal: Proposal, newer: readonly string[]): Proposal => ({
    ...proposal,
    versions: checkedAgainst(newer, proposal.versions, search),
  });
  const span = revision === undefined ? deleted : { from: revision, to: revision };
  if (span !== undefined) {
    const { file, newer } = await backupWith(path, span, search);
    return fromFile(file, flags, (proposal) => checked(proposal, newer));
  }

  const { losses, chosen, files, doubts } = await searchDirectory(path, search);
  if (chosen === undefined) {
    throw new CommandError([`No backup in ${path} has such a deleted key.`, ...doubts].join(' '));
  }
  const pin = flagsOf(chosen);
  const shown = losses.filter((each, i) => i < Math.max(4, flags.show) || each === chosen);
  const rows = shown.toReversed().map((each) => ({
    flags: flagsOf(each),
    keys: each.keys,
    sample: each.sample,
    ...(each.madeMs > 0 && { time: new Date(each.madeMs).toISOString() }),
  }));
  return fromFile(chosen.file, chosen, (proposal) => ({
    ...checked(proposal, files.slice(0, files.indexOf(chosen.file))),
    menu: { title: 'The backups, with the keys that no newer one has', rows, chosen: pin },
    pin,
    doubts: [...doubts, ...proposal.doubts, ...passedOverBy(proposal, store)],
    gaps: [...new Set([...proposal.gaps, ...lackedBy(proposal, chosen, store)])],
    allowsOlder: false,
  }));
}

function flagsOf({ file, deleted }: Loss): string {
  return `--backup ${quoteForShell(file)}${deleted ? ` ${flagOf(deleted)}` : ''}`;
}

/** The accident may be a later deletion, of keys that are younger than the backup. */
function passedOverBy({ origins }: Proposal, { source }: Origin): string[] {
  const saved = (origins.at(-1)?.source ?? source).found;
  const later = source.found.deletions.findLast(
    ({ to, removals }) =>
      to > saved.to &&
      weightOf(removals.filter(source.isMissing)) > 0 &&
      !removals.some(({ id }) => saved.present.has(id)),
  );
  return later ? [`A key of a later deletion in the store is missing (${flagOf(later)}).`] : [];
}

/** Why a loss may be only a part of the accident, such as keys that are younger than its backup. */
function lackedBy({ origins }: Proposal, chosen: Loss, { source }: Origin): string[] {
  const backup = origins.at(-1)?.source ?? source;
  const saved = backup.found;
  const own = saved.deletions.find(({ to }) => to === chosen.deleted?.to);
  if (own !== undefined) return gapsOfGuess(backup, own);
  const isSaved = ({ id }: Removal): boolean => saved.present.has(id);
  const deletion = source.found.deletions.findLast(({ removals }) => {
    const missing = removals.filter(source.isMissing);
    return weightOf(missing.filter((each) => !isSaved(each))) > (missing.some(isSaved) ? 0 : 1);
  });
  if (deletion) return [`The store's history has keys that the backup lacks: ${flagOf(deletion)}.`];
  const larger = source.compacted?.find(
    (each) =>
      each.revision > saved.to && each.keys > chosen.keys && isWithin(each, source.past.scope),
  );
  return larger ? [`The backup lacks some of the ${describeDelete(larger)}.`] : [];
}

async function ofBackup(
  file: string,
  backup: BackupVersions,
  wish: Wish,
  { store, flags, obstacleOf }: Setting,
): Promise<Proposal> {
  const live = store.source.found;
  const past = new BackupPast(backup, store.source.past.scope);
  const found = await survey(past, spanOf(backup), obstacleOf);
  const isMissing = (removal: Removal): boolean =>
    found.last.get(removal.id) === removal &&
    !found.present.has(removal.id) &&
    !live.present.has(removal.id);
  const compacted = store.source.compacted?.filter(({ revision }) => revision < found.from);
  // The backup may be another cluster's, whose revisions have other times.
  const source = { ...store.source, past, found, isMissing, compacted, timeOf: () => undefined };
  const origin = { source, flags: `--backup ${quoteForShell(file)} `, known: [] };
  const proposal = proposalOf([store, origin], selectFromBackup(source, wish, live), flags);
  return {
    ...proposal,
    backup: { file, madeMs: backup.madeMs },
    warnings: [...backup.warnings, ...proposal.warnings],
  };
}

function proposalOf(
  origins: readonly Origin[],
  selection: Selection,
  { show }: UndeleteFlags,
): Proposal {
  const { choice, revision } = selection;
  const base = {
    ...selection,
    origins,
    pin: '',
    warnings: selection.warnings ?? [],
    allowsOlder: revision !== undefined,
  };
  const origin = origins.at(-1);
  if (choice === undefined || origin === undefined) return base;
  const rows = listChoice({ ...origin, flags: '' }, choice, show);
  const oldest = origin.source.found.from;
  const note = oldest > 1 ? ` (history before revision ${oldest} is compacted)` : '';
  const chosen = rows.find(({ to }) => to === choice.chosen.to)?.flags ?? '';
  const menu = { title: `The largest and latest deletions${note}`, rows, chosen };
  const later = rows.findLast(({ to, weight }) => to > choice.chosen.to && weight > 0);
  const isPassedOver = later !== undefined && selection.doubts.length === 0;
  const warnings = isPassedOver ? [`The key of a later delete exists again (${later.flags}).`] : [];
  return { ...base, menu, warnings, pin: flagOf(choice.chosen) };
}
