/**
 * `rejected`: why the peers have rejected this directory as an old copy (R71), or as one of two
 * histories (R72).
 *
 * Each further start would raise the copy's incarnation. A peer that cannot tell that it is old
 * would remember that, and then reject the member's latest directory. A member of two histories
 * could serve again as soon as the other side is down.
 */
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { Logger } from '../../base/ports/logger';
import { raftError } from '../errors';
import { isSplitError } from '../node/history-guard';
import { isOldCopyError } from '../transport/peer-runs';

/** The libraries keep their peers' verdict in this file too. */
export const REJECTED_FILE = 'rejected';

interface Options {
  readonly disk: Disk;
  /** The disk's path, for messages. */
  readonly directory?: string | undefined;
  readonly logger?: Logger | undefined;
}

/** Throws if the peers have rejected the directory at an earlier start. */
export async function requireNotRejected({ disk, directory = 'DIR' }: Options): Promise<void> {
  const saved = await disk.readFile(REJECTED_FILE);
  if (saved === undefined) return;
  const verdict = fromUtf8(saved).trim();
  const path = `${directory}/${REJECTED_FILE}`;
  if (verdict.includes(path)) throw raftError('RAFT_DIRECTORY_UNUSABLE', verdict);
  // A verdict on two histories or a stale incarnation says itself when the file may go.
  const remedy = verdict.includes(`"${REJECTED_FILE}"`)
    ? `This member's file is ${path}`
    : `If all members are to go back to copies of that time, delete the file ${path}`;
  throw raftError('RAFT_DIRECTORY_UNUSABLE', `${verdict}. ${remedy}`);
}

/** Whether the error must also prevent further starts. */
export function isRejection(error: unknown): error is Error {
  return isOldCopyError(error) || isSplitError(error);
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
