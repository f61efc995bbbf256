/** One run of `keelson undelete`: a restore if the flags select something, and otherwise a list. */
import { hasCode } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import { isBackupDirectory } from '../../../backup/read/ordered-backups';
import { isSingleKey, type Scope } from '../../../admin/undelete/kubernetes';
import { LaterDeletes } from '../../../admin/undelete/later-deletes';
import { list, type ListReport } from './list';
import type { Parts, UndeleteFlags } from './parts';
import { restore, type Report } from './restore';
import { surveyStore } from './surveyed-store';

/** The whole command, on a given store and terminal. */
export async function undelete(
  scope: Scope,
  flags: UndeleteFlags,
  parts: Parts,
): Promise<Report | ListReport> {
  const { since, deleted, revision, backup } = flags;
  if (since === undefined && backup !== undefined && isBackupDirectory(backup)) {
    throw new CommandError(
      `${backup} is a directory. Pass --since with a time before the accident, or name one file ` +
        'as --backup.',
    );
  }
  const hasSelection = isSingleKey(scope) || (since ?? deleted ?? revision ?? backup) !== undefined;
  const to = await parts.kv.currentRevision();
  const deletes = new LaterDeletes(parts.kv, scope.range, to);
  try {
    const store = await surveyStore(scope, to, flags, parts);
    if (!hasSelection) return await list(store, flags, parts);
    return await restore({ flags, parts, store, deletes });
  } catch (error) {
    if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    throw new CommandError(`${error.message}. Nothing was changed. Restore from a --backup.`);
  } finally {
    deletes.close();
  }
}
