/** Reads a scope's keys from a backup. */
import { CommandError } from '../../base/failure';
import type { KeyValue } from '../../store';
import type { BackupVersions } from '../admin/backup-versions';
import { isInScope, type Scope } from './kubernetes';

/** The keys at a revision of the backup's history, by default its last. */
export async function* keysInBackup(
  backup: BackupVersions,
  scope: Scope,
  revision: number = backup.revision,
): AsyncGenerator<KeyValue> {
  const oldest = Math.min(Math.max(backup.compactRevision, 1), backup.revision);
  if (revision < oldest || revision > backup.revision) {
    throw new CommandError(`The backup has only the revisions ${oldest} to ${backup.revision}.`);
  }
  for (const part of ['current', 'history'] as const) {
    for await (const chunk of backup.versions(part, scope.range)) {
      for (const { keyValue, supersededMain = Infinity } of chunk) {
        const isVisible = keyValue.modRevision <= revision && revision < supersededMain;
        if (isVisible && isInScope(scope, keyValue)) yield keyValue;
      }
    }
  }
}
