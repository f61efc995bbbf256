/** Opens the source that the flags name, and reads what they select from it. */
import { NO_ID } from '../../../base/encoding/hex-id';
import { quoteForShell } from '../../../base/encoding/shell';
import type { BackupVersions } from '../../../backup/read/backup-versions';
import { BackupPast, spanOf } from '../../../admin/undelete/backup';
import type { Removal } from '../../../admin/undelete/deletions';
import type { LeaseObstacle } from '../../../admin/undelete/leases';
import type { Origin } from '../../../admin/undelete/listing';
import {
  selectFromBackup,
  selectFromHistory,
  type Selection,
  type Source,
} from '../../../admin/undelete/selection';
import { SinceSearch, type Start } from '../../../admin/undelete/since';
import { survey } from '../../../admin/undelete/survey';
import type { Parts, UndeleteFlags } from './parts';
import type { Since } from './since-flag';

/** A selection, and where it comes from. */
export interface Proposal extends Selection {
  /** The running store first. */
  readonly origins: readonly Origin[];
  /** The one file that the versions come from. */
  readonly backup?: { readonly file: string; readonly madeMs: number; readonly isForeign: boolean };
  /** Set for `--since`. It and the lists of reasons are final once the versions have been read. */
  readonly search?: SinceSearch;
  readonly warnings: readonly string[];
}

/** What a proposal is made with. */
export interface Setting extends Pick<
  Parts,
  'revisionBefore' | 'enteredMs' | 'pastKv' | 'openBackup' | 'clusterId'
> {
  readonly store: Origin;
  readonly flags: UndeleteFlags;
  readonly obstacleOf: LeaseObstacle;
}

/** A backup stays open until `use` has settled. */
export async function withProposal<T>(
  setting: Setting,
  use: (proposal: Proposal) => Promise<T>,
): Promise<T> {
  const { store, flags, openBackup } = setting;
  const { since, backup: file } = flags;
  if (since !== undefined) return use(sinceProposal(since, setting));
  if (file === undefined) {
    return use({ ...selectFromHistory(store.source, flags), origins: [store], warnings: [] });
  }
  return openBackup(file, async (backup) => use(await backupProposal(file, backup, setting)));
}

function sinceProposal(since: Since, setting: Setting): Proposal {
  const { store, flags, clusterId, pastKv, obstacleOf, openBackup: open } = setting;
  const { past, found } = store.source;
  const { backup: path } = flags;
  const search = new SinceSearch(store.source, startOf(since, setting));
  const backups =
    path === undefined
      ? undefined
      : { path, open, scope: past.scope, found, obstacleOf, clusterId, pastKv };
  const versions = search.versions(backups);
  return { search, versions, gaps: search.gaps, warnings: search.warnings, origins: [store] };
}

function startOf(since: Since, { revisionBefore, enteredMs }: Setting): Start {
  if ('revision' in since) return since;
  const isOwnClock = 'ageMs' in since;
  const moment = { timeMs: isOwnClock ? enteredMs - since.ageMs : since.timeMs, isOwnClock };
  return { revision: revisionBefore(moment) + 1, moment };
}

async function backupProposal(
  file: string,
  backup: BackupVersions,
  { store, flags, obstacleOf, clusterId }: Setting,
): Promise<Proposal> {
  const source = await sourceOf(backup, store.source, obstacleOf);
  const isForeign = backup.clusterId !== NO_ID && backup.clusterId !== clusterId;
  const foreign =
    `${file} is of cluster ${backup.clusterId}, and the store of ${clusterId}. It is another ` +
    "cluster's backup, or from before a restore.";
  return {
    ...selectFromBackup(source, flags),
    origins: [store, { source, flags: `--backup ${quoteForShell(file)} `, known: [] }],
    backup: { file, madeMs: backup.madeMs, isForeign },
    warnings: [...backup.warnings, ...(isForeign ? [foreign] : [])],
  };
}

async function sourceOf(
  backup: BackupVersions,
  store: Source,
  obstacleOf: LeaseObstacle,
): Promise<Source> {
  const past = new BackupPast(backup, store.past.scope);
  const found = await survey(past, spanOf(backup), obstacleOf);
  const isMissing = (removal: Removal): boolean =>
    found.last.get(removal.id) === removal &&
    !found.present.has(removal.id) &&
    !store.exists(removal.id);
  return {
    past,
    found,
    isMissing,
    exists: store.exists,
    // The backup may be another cluster's, whose revisions have other times.
    timeOf: () => undefined,
    compacted: store.compacted.filter(({ revision }) => revision < found.from),
    eventsRevision: found.from,
  };
}
