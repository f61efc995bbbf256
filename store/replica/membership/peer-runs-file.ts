/**
 * `peer-runs.json`: how far this member had seen its peers' logs when it last stopped (R71).
 *
 * It is written only at a stop. Otherwise copies of all members that were taken while they ran, a
 * moment apart, would reject each other.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { quoteForShell } from '../../../base/encoding/shell';
import type { Disk } from '../../../base/ports/disk';
import { raftError, type Wal } from '../../../raft';
import { describeFallback, oldCopyError, reachOf } from '../../../raft/transport/peer-runs';
import type { PeerRun } from '../../../raft/transport/peer-runs';
import type { ReplicaOptions } from '../replica-options';

const FILE = 'peer-runs.json';
const RECORD =
  /\{"memberId":"(\w+)","logId":"(\w+)","run":"([\d/]+)","term":(\d+),"index":(\d+)\}/g;

type Options = Pick<ReplicaOptions, 'disk' | 'logger'>;

/** What is missing or unreadable rejects no peer. */
export async function readPeerRuns({
  disk,
}: {
  readonly disk: Pick<Disk, 'readFile'>;
}): Promise<readonly PeerRun[]> {
  const text = fromUtf8((await disk.readFile(FILE)) ?? new Uint8Array());
  return [...text.matchAll(RECORD)].map(([, memberId = '', logId = '', run = '', term, index]) => ({
    memberId,
    logId,
    run,
    term: Number(term),
    index: Number(index),
  }));
}

/**
 * Throws if a peer's directory shows that this member is an old copy. Over the network, two old
 * copies could elect a leader before they meet that peer.
 */
export async function rejectOldCopy(
  { neighbours = [] }: Pick<ReplicaOptions, 'neighbours'>,
  { identity, log }: Wal,
): Promise<void> {
  for (const disk of neighbours) {
    const seen = (await readPeerRuns({ disk })).find(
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

/** A failure, as on a full disk, leaves the older records, which are still true. */
export async function writePeerRuns(
  { disk, logger }: Options,
  peers: readonly PeerRun[],
): Promise<void> {
  if (peers.length === 0) return;
  const text = JSON.stringify(peers, ['memberId', 'logId', 'run', 'term', 'index']);
  await disk
    .replaceFile(FILE, utf8(`${text}\n`))
    .catch((error: unknown) => logger?.warn(`failed to write ${FILE}`, { error: String(error) }));
}
