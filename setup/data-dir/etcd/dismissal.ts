/** Keeps the members of a replaced cluster from forming a quorum again (S62). */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '../../../base/error';
import { systemCode } from '../../../base/node';
import type { Logger } from '../../../base/ports/logger';
import { storeError } from '../../../store';
import type { ReplicaConfig } from '../../../store/replica';
import { writePrivateFile } from '../data-directory';
import { updateMemberFile, type MemberFile } from '../member-file';

const MARKER = 'removed';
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
    writePrivateFile(join(directory, MARKER), `${REASON}.\n`),
  );
}

/** Throws if the member was ever dismissed. */
export function rejectDismissed(directory: string): void {
  const path = join(directory, MARKER);
  if (!existsSync(path)) return;
  throw storeError(
    'STORE_MEMBER_REMOVED',
    `${REASON}. Move its data directory aside, and add it again. To undo a mistaken recovery, ` +
      `stop the new cluster and delete ${path}`,
  );
}

/** The clusters that this one has replaced. An added member learns them from its peers. */
export function formerClustersOf(
  directory: string,
  identity: MemberFile,
  logger: Logger,
): ReplicaConfig['formerClusters'] {
  let { formerClusterIds = [] } = identity;
  let isRecorded = true;
  return {
    ids: () => formerClusterIds,
    learn: (ids) => {
      const added = ids.filter((id) => id !== identity.clusterId && !formerClusterIds.includes(id));
      if (added.length === 0 && isRecorded) return;
      formerClusterIds = [...formerClusterIds, ...added];
      isRecorded = tryToRecord('the replaced clusters', logger, () =>
        updateMemberFile(directory, { formerClusterIds }),
      );
    },
  };
}
