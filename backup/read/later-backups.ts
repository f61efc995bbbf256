/** Keeps a sole member from serving an old copy beside its own newer backup (S91). */
import { quoteForShell } from '../../base/encoding/shell';
import { CommandError } from '../../base/failure';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { describeThrown } from '../../base/thrown';
import type { SoleLog } from '../../store/replica';
import { backupFiles, readBackup } from './backup-files';
import { isAheadOf } from './own-backups';

/** A member with scheduled backups. */
export interface BackupCheck {
  readonly backupDir: string;
  /** With which the names of its backups begin. */
  readonly ownerId: string;
  /** The member's directory. */
  readonly location: string;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

/** A volume that hangs returns no error, and must not keep an intact store from serving. */
export const SEARCH_MS = 10_000;
/** A member's name may follow the ID. Another ID marks the backups of a copy. */
const AFTER_ID = /^(-(?![0-9a-f]{16}(-|$)).*)?$/;

/** The file that `find` gives. A search that fails or hangs gives a warning instead. */
export function searchBackups(
  { backupDir, clock, logger }: Pick<BackupCheck, 'backupDir' | 'clock' | 'logger'>,
  find: (signal: AbortSignal) => Promise<string | undefined>,
): Promise<string | undefined> {
  const ended = new AbortController();
  const timeout = delay(clock, SEARCH_MS, ended.signal).then(() => {
    throw new Error(`it has not responded for ${SEARCH_MS / 1000} s`);
  });
  return Promise.race([find(ended.signal), timeout])
    .catch((error: unknown) => {
      const fields = { backupDir, cause: describeThrown(error) };
      logger.warn('cannot read the backups, so an old copy would start unnoticed', fields);
      return undefined;
    })
    .finally(() => ended.abort());
}

/** Throws if a backup has writes that the member lacks. */
export async function rejectOldCopy(
  check: BackupCheck,
  member: SoleLog,
  find = findLaterBackup,
): Promise<void> {
  const { location } = check;
  const file = await searchBackups(check, (signal) => find(check, member, signal));
  if (file === undefined) return;
  throw new CommandError(
    `${location} is an old copy: its backup ${file} has later writes. If its latest directory ` +
      'exists, put that back. Otherwise choose. To go on with the backup, run ' +
      `\`keelson snapshot restore ${quoteForShell(file)}\` with the flags for your kind of cluster ` +
      '(docs/store/recovery.md#when-all-disks-are-lost). To go ' +
      `on with this copy, and lose those writes, run \`keelson repair ${quoteForShell(location)}\`. ` +
      'If this is a second store on purpose, start it with another --backup-dir.',
  );
}

async function findLaterBackup(
  { backupDir, ownerId }: BackupCheck,
  member: SoleLog,
  signal: AbortSignal,
): Promise<string | undefined> {
  const failures: unknown[] = [];
  for (const { path, owner, isPartial } of (await backupFiles(backupDir)).toReversed()) {
    signal.throwIfAborted();
    const isOwn = owner.startsWith(ownerId) && AFTER_ID.test(owner.slice(ownerId.length));
    if (!isOwn || isPartial) continue;
    // An older file may still prove it.
    const backup = await readBackup(path).catch((error: unknown) => void failures.push(error));
    if (backup?.logs.includes(member.logMark) === true && isAheadOf(backup, member)) return path;
  }
  if (failures.length > 0) throw failures[0];
  return undefined;
}
