/** Finds an old copy by the records in the directories of its neighbours (R71). */
import { quoteForShell } from '../../../base/encoding/shell';
import { raftError, type Wal } from '../../../raft';
import { HINTS } from '../../../raft/identity/hints';
import { readRecord } from '../../../raft/identity/record';
import { describeFallback, oldCopyError, reachOf } from '../../../raft/transport/peer-runs';
import type { ReplicaOptions } from '../replica-options';

/**
 * Throws if a peer's directory shows that this member is an old copy. Over the network, two old
 * copies could elect a leader before they meet that peer.
 */
export async function rejectOldCopy(
  { neighbours = [] }: Pick<ReplicaOptions, 'neighbours'>,
  { identity, log }: Wal,
): Promise<void> {
  for (const disk of neighbours) {
    const { peerRuns = [] } = await readRecord(HINTS, disk);
    const seen = peerRuns.find(
      ({ memberId, logId }) => memberId === identity.memberId && logId === identity.logId,
    );
    const fallback = seen && describeFallback(reachOf(log), seen);
    if (fallback === undefined) continue;
    const { message } = oldCopyError(`the member in ${disk.path} has seen it further: ${fallback}`);
    throw raftError(
      'RAFT_DIRECTORY_UNUSABLE',
      `${message}. That needs a quorum. Without one, run keelson snapshot restore ` +
        `${quoteForShell(disk.path)} --data-dir with a new directory`,
    );
  }
}
