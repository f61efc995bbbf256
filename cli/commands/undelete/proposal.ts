/** Opens the source that the flags name, and proposes what to restore from it. */
import { basename } from 'node:path';
import { NO_ID } from '../../../base/encoding/hex-id';
import { quoteForShell } from '../../../base/encoding/shell';
import { CommandError } from '../../../base/failure';
import type { BackupVersions } from '../../../runtime/admin/backup-versions';
import { BackupPast, spanOf } from '../../../runtime/undelete/backup';
import { chooseLoss, doubtsOfLoss, gapsOfLoss } from '../../../runtime/undelete/backup-choice';
import {
  isBackupDirectory,
  readDirectory,
  type BackupFile,
  type Directory,
  type DirectorySearch,
  type Loss,
} from '../../../runtime/undelete/backup-directory';
import { flagOf, type Removal } from '../../../runtime/undelete/deletions';
import type { LeaseObstacle } from '../../../runtime/undelete/leases';
import { listChoice, listedOf, type Origin, type Remedy } from '../../../runtime/undelete/listing';
import { checkedAgainst, without } from '../../../runtime/undelete/newer-backups';
import {
  selectFromBackup,
  selectFromHistory,
  type Selection,
  type Wish,
} from '../../../runtime/undelete/selection';
import { SinceSearch, type Start } from '../../../runtime/undelete/since';
import { survey } from '../../../runtime/undelete/survey';
import type { Parts, UndeleteFlags } from './parts';
import type { Row } from './report';
import type { Since } from './since-flag';

/** A selection, and how to present it. */
export interface Proposal extends Selection {
  /** The running store first. */
  readonly origins: readonly Origin[];
  /** The file that the versions come from. */
  readonly backup?: { readonly file: string; readonly madeMs: number; readonly isForeign: boolean };
  /** Set for `--since`. It and the lists of reasons are final once the versions have been read. */
  readonly search?: SinceSearch;
  /** For a directory, what each of its files is the last to have. */
  readonly losses?: readonly Remedy[];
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
export interface Setting extends Pick<Parts, 'revisionBefore' | 'enteredMs' | 'pastKv'> {
  readonly store: Origin;
  readonly flags: UndeleteFlags;
  readonly openBackup: Parts['openBackup'];
  readonly obstacleOf: LeaseObstacle;
  readonly clusterId: string;
}

/** A directory that has been read. */
interface Searched extends Directory {
  readonly path: string;
  readonly search: DirectorySearch;
  /** The user has named a point in time. */
  readonly isAtRevision: boolean;
}

/** A backup stays open until `use` has settled. */
export async function withProposal<T>(
  setting: Setting,
  use: (proposal: Proposal) => Promise<T>,
): Promise<T> {
  const { store, flags, openBackup } = setting;
  const { backup: path } = flags;
  const isDirectory = path !== undefined && isBackupDirectory(path);
  if (flags.file !== undefined && !isDirectory) {
    throw new CommandError('--file needs a directory as --backup.');
  }
  if (flags.since !== undefined) return use(sinceProposal(flags.since, setting));
  if (path === undefined) {
    return use(proposalOf([store], selectFromHistory(store.source, flags), flags));
  }
  const fromFile = (file: string, wish: Wish, adjust = (it: Proposal) => it): Promise<T> =>
    openBackup(file, async (backup) => use(adjust(await ofBackup(file, backup, wish, setting))));
  if (!isDirectory) return fromFile(path, flags);

  const { needsParent } = store.source;
  const search = searchOf(setting);
  const isNamed = namedBy(flags);
  const isLast = (file: BackupFile, losses: readonly Loss[]): boolean =>
    needsParent && (isNamed?.(file) ?? losses.some((each) => each.hasParent));
  const isAtRevision = flags.revision !== undefined;
  const directory = { ...(await readDirectory(path, search, isLast)), path, search, isAtRevision };
  const { files, losses, doubts } = directory;
  const lacks = (what: string): CommandError =>
    new CommandError([`No backup in ${path} has ${what}.`, ...doubts].join(' '));
  if (isNamed === undefined) {
    const chosen = chooseLoss(losses, needsParent);
    if (chosen === undefined) throw lacks('such a deleted key');
    return fromFile(chosen.file, { deleted: chosen.deleted }, (proposal) =>
      guessed(within(directory, chosen.file, proposal), directory, chosen, setting),
    );
  }
  if (flags.file === undefined && doubts.length > 0) {
    throw new CommandError(`${doubts.join(' ')} Name a backup with --file.`);
  }
  const file = files.find(isNamed)?.path;
  if (file === undefined) throw lacks(flags.file === undefined ? 'these revisions' : 'that name');
  return fromFile(file, { ...flags, isLastKeys: true }, (proposal) => ({
    ...within(directory, file, proposal),
    warnings: [...doubts, ...proposal.warnings],
  }));
}

function searchOf({ store, obstacleOf, openBackup }: Setting): DirectorySearch {
  const { past, found, needsParent } = store.source;
  return { scope: past.scope, found, needsParent, obstacleOf, open: openBackup };
}

function sinceProposal(since: Since, setting: Setting): Proposal {
  const { store, flags, clusterId, pastKv } = setting;
  const { backup: path } = flags;
  const search = new SinceSearch(store.source, startOf(since, setting));
  const backups =
    path === undefined ? undefined : { ...searchOf(setting), path, clusterId, pastKv };
  const versions = search.versions(backups);
  const { doubts, gaps, warnings } = search;
  return {
    search,
    versions,
    doubts,
    gaps,
    warnings,
    origins: [store],
    pin: '',
    allowsOlder: false,
  };
}

function startOf(since: Since, { revisionBefore, enteredMs }: Setting): Start {
  if ('revision' in since) return since;
  const isOwnClock = 'ageMs' in since;
  const moment = { timeMs: isOwnClock ? enteredMs - since.ageMs : since.timeMs, isOwnClock };
  const revision = revisionBefore(moment);
  if (revision !== undefined) return { revision: revision + 1, moment };
  throw new CommandError(
    'Members of keelson 0.7.0 or older keep no times. Pass a revision as --since: the command ' +
      'lists them without that flag.',
  );
}

/** Tells the files of a directory that the flags accept. Undefined if the command is to choose. */
function namedBy(flags: UndeleteFlags): ((file: BackupFile) => boolean) | undefined {
  const { file, revision, deleted } = flags;
  if (file !== undefined) return ({ path }) => basename(path) === basename(file);
  const span = revision === undefined ? deleted : { from: revision, to: revision };
  return span && (({ from, to }) => from <= span.from && span.to <= to);
}

/** Lets a file's proposal give way to the newer files of its directory. */
function within(directory: Searched, file: string, proposal: Proposal): Proposal {
  const { files, losses, search } = directory;
  const paths = files.map(({ path }) => path);
  const newer = paths.slice(0, paths.indexOf(file));
  const allowsOlder = directory.isAtRevision;
  // A namespace returns whole, whatever a newer file has of it.
  const isRow = !allowsOlder && proposal.deleted === undefined && !search.needsParent;
  const later = isRow ? losses.filter((each) => newer.includes(each.file)) : [];
  return {
    ...proposal,
    versions: checkedAgainst(newer, without(later, proposal.versions), search),
    losses: losses.map((each) => remedyOf(directory, each)),
    allowsOlder,
  };
}

/** Adds what the command chose from, and what speaks against its choice. */
function guessed(proposal: Proposal, directory: Searched, chosen: Loss, from: Setting): Proposal {
  const store = from.store.source;
  const guess = { directory, chosen, store, backup: proposal.origins.at(-1)?.source ?? store };
  const flagsOf = (loss: Loss): string => remedyOf(directory, loss).flags;
  const rows = directory.losses
    .filter((each, i) => i < Math.max(4, from.flags.show) || each === chosen)
    .map((each) => listedOf(remedyOf(directory, each)))
    .reverse();
  const pin = flagsOf(chosen);
  const foreign = proposal.backup?.isForeign ? ['To use it anyway, name it with --file.'] : [];
  return {
    ...proposal,
    menu: { title: 'The backups, with the keys that no newer one has', rows, chosen: pin },
    pin,
    doubts: [...foreign, ...directory.doubts, ...proposal.doubts, ...doubtsOfLoss(guess)],
    gaps: [...new Set([...proposal.gaps, ...gapsOfLoss(guess, flagsOf)])],
  };
}

function remedyOf({ path, files }: Searched, { file, deleted, madeMs, ids, weight }: Loss): Remedy {
  const to = files.find((each) => each.path === file)?.to ?? 0;
  const flags = `--backup ${quoteForShell(path)} --file ${quoteForShell(basename(file))}`;
  return {
    ...(deleted ?? { from: to, to }),
    flags: deleted ? `${flags} ${flagOf(deleted)}` : flags,
    ids,
    weight,
    ...(madeMs > 0 && { time: new Date(madeMs).toISOString() }),
  };
}

async function ofBackup(
  file: string,
  backup: BackupVersions,
  wish: Wish,
  { store, flags, obstacleOf, clusterId }: Setting,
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
  const timeOf = (): undefined => undefined;
  const own = { past, found, isMissing, compacted, timeOf, start: { isShort: false } };
  const source = { ...store.source, ...own };
  const origin = { source, flags: `--backup ${quoteForShell(file)} `, known: [] };
  const proposal = proposalOf([store, origin], selectFromBackup(source, wish, store.source), flags);
  const isForeign = backup.clusterId !== NO_ID && backup.clusterId !== clusterId;
  const foreign =
    `${file} is of cluster ${backup.clusterId}, and the store of ${clusterId}. It is another ` +
    "cluster's backup, or from before a restore.";
  return {
    ...proposal,
    backup: { file, madeMs: backup.madeMs, isForeign },
    warnings: [...backup.warnings, ...proposal.warnings, ...(isForeign ? [foreign] : [])],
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
  const menu = { title: `When keys disappeared${note}`, rows, chosen };
  return { ...base, menu, pin: flagOf(choice.chosen) };
}
