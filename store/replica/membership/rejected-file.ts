/**
 * `rejected`: why the peers have rejected this directory as an old copy (R71).
 *
 * Each further start would raise the copy's incarnation. A peer that cannot tell that it is old
 * would remember that, and then reject the member's latest directory.
 */
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import { raftError } from '../../../raft';
import type { ReplicaOptions } from '../replica-options';

/** The libraries keep their peers' verdict in this file too. */
const REJECTED_FILE = 'rejected';

type Options = Pick<ReplicaOptions, 'disk' | 'logger'>;

/** Throws if the peers have rejected the directory at an earlier start. */
export async function requireNotRejected({ disk }: Options): Promise<void> {
  const saved = await disk.readFile(REJECTED_FILE);
  if (saved === undefined) return;
  throw raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `${fromUtf8(saved).trim()}. If all members are to go back to copies of that time, delete ` +
      `the file "${REJECTED_FILE}" from this directory`,
  );
}

/** Keeps an earlier verdict. A failure is only logged, since the member stops anyway. */
export async function saveRejection({ disk, logger }: Options, verdict: Error): Promise<void> {
  try {
    if ((await disk.readFile(REJECTED_FILE)) !== undefined) return;
    await disk.replaceFile(REJECTED_FILE, utf8(`${verdict.message}\n`));
  } catch (error) {
    logger?.warn(`failed to write the file "${REJECTED_FILE}"`, { error: String(error) });
  }
}
