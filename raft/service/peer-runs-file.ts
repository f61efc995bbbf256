/**
 * `peer-runs.json`: how far this member had seen its peers' logs when it last stopped (R71).
 *
 * It is written only at a stop. Otherwise copies of all members that were taken while they ran, a
 * moment apart, would reject each other.
 */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { Logger } from '../../base/ports/logger';
import type { PeerRun } from '../transport/peer-runs';

const FILE = 'peer-runs.json';
const RECORD =
  /\{"memberId":"(\w+)","logId":"(\w+)","run":"([\d/]+)","term":(\d+),"index":(\d+)\}/g;

interface Options {
  readonly disk: Disk;
  readonly logger?: Logger | undefined;
}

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
