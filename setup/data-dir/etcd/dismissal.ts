/** Keeps the members of a replaced cluster from forming a quorum again (S62). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../../base/error';
import { systemCode } from '../../../base/node';
import type { Logger } from '../../../base/ports/logger';
import { REJECTED_FILE } from '../../../raft/service/rejected-file';
import { storeError } from '../../../store';
import { readOptionalFile, writePrivateFile } from '../data-directory';

const REASON = 'This member was removed, or a recovery has replaced its cluster';

/** Runs a write whose failure, as on a full disk, must not end the member. True if it succeeded. */
export function tryToRecord(what: string, logger: Logger, write: () => void): boolean {
  try {
    write();
    return true;
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    logger.warn(`cannot record ${what}`, { cause: String(error) });
    return false;
  }
}

/** Records it if `error` says the member was removed: that peer may be down at the next start. */
export function recordDismissal(directory: string, error: unknown, logger: Logger): void {
  if (!hasCode(error, 'STORE_MEMBER_REMOVED')) return;
  tryToRecord('that this member was removed; do not start it again', logger, () =>
    writePrivateFile(join(directory, REJECTED_FILE), `${REASON}.\n`),
  );
}

/** Throws if the member was ever dismissed. */
export function rejectDismissed(directory: string): void {
  // Up to 0.10.0, this verdict had a file of its own.
  const older = join(directory, 'removed');
  const path = existsSync(older) ? older : join(directory, REJECTED_FILE);
  if (!existsSync(path) || (path !== older && !readOptionalFile(path)?.startsWith(REASON))) return;
  throw storeError(
    'STORE_MEMBER_REMOVED',
    `${REASON}. Move its data directory aside, and add it again. To undo a mistaken recovery, ` +
      `stop the new cluster and delete ${path}`,
  );
}
