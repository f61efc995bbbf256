/**
 * Opens a member's log, and gets past holes in it wherever that loses nothing (R65):
 *
 *   the state covers the holes ............. keep the log after them
 *   the end is intact, and it has peers .... keep the log before them; a leader resends the rest
 *   otherwise .............................. change nothing, and say what a repair would lose
 *
 * An earlier run, the state, or another member's run fills a hole only if it is certain to have the
 * entry before the later run. That holds if both have an entry with the same index and term, if one
 * leader created the two adjacent entries, or if both have committed that index. A member that has
 * been alone since its applied index never replaces entries, so all of its own count as committed.
 * An earlier run that is more up to date than the log's end is a tail that a leader has replaced,
 * and is never kept as the log.
 */
import { hasCode } from '../../base/error';
import type { SnapshotMeta } from '../core';
import { raftError, type RaftError } from '../errors';
import { assessLog, describeLoss, hardStateOf, type Assessment } from './assess';
import { writeLostEnd } from './lost-end';
import { acceptLossRemedy, REPLACE_MEMBER, waitingRemedy } from './remedy';
import { removeRetained } from './retained-log';
import { copyPath, keepCopy, rewriteLog } from './rewrite';
import { endOf } from './runs';
import { openWal, type Wal, type WalOptions } from './wal';

/** The member whose log it is. */
interface LogOwner {
  /** The member's directory, for the commands that messages suggest. */
  readonly location: string;
  /** The position and configuration of the member's state machine. */
  readonly applied: SnapshotMeta;
  /** Makes the state durable up to `applied`, if it is not yet. */
  readonly flush?: () => Promise<unknown>;
}

/** Logged at each start until the member has received the entries again. */
const WAITING_WARNING = 'the WAL had a hole: waiting for a leader to resend entries';

/** Like `openWal`. The damaged segments are kept beside the log. */
export async function openOrHealWal(options: WalOptions, owner: LogOwner): Promise<Wal> {
  const wal = await openWal(options).catch(async (error: unknown) => {
    if (!hasCode(error, 'RAFT_LOG_DAMAGED')) throw error;
    await heal(options, owner, error);
    return openWal(options);
  });
  const lastIndex = wal.log.lastIndex();
  if (owner.applied.index > lastIndex) {
    await wal.close();
    const what = `The WAL ends at index ${lastIndex}, but index ${owner.applied.index} is applied. `;
    throw refusal(what, await assessLog({ ...options, ...owner }), owner);
  }
  if (wal.lostEnd !== undefined) {
    options.logger.warn(WAITING_WARNING, {
      from: lastIndex + 1,
      to: wal.lostEnd.index,
      hint: waitingRemedy(owner.location),
    });
  }
  return wal;
}

async function heal(options: WalOptions, owner: LogOwner, error: Error): Promise<void> {
  const { disk, directory, logger, clusterId, memberId } = options;
  const found = await assessLog({ disk, directory, applied: owner.applied });
  if (found?.header.clusterId !== clusterId || found.header.memberId !== memberId) throw error;
  const damage = error.message.replace(REPLACE_MEMBER, '');
  // A damaged end may hide a vote or an acknowledgement.
  const isSafe = found.isComplete || (found.isEndIntact && found.hasPeers);
  if (!isSafe) throw refusal(damage, found, owner);
  await owner.flush?.();
  // The new log will not continue them, and the copy may need their space.
  await removeRetained(disk, directory);
  const copy = await keepCopy(options);
  if (!found.isComplete)
    await writeLostEnd(disk, directory, found.lostEnd ?? { ...found.end, copy });
  await rewriteLog(options, { ...found, hardState: hardStateOf(found, owner.applied) });
  logger.warn('rewrote a corrupt WAL, and kept a copy', {
    damage: damage.replace(/\. It may hold .*/s, ''),
    lastIndex: endOf(found.run).index,
    copy: copyPath(directory, copy),
  });
}

function refusal(damage: string, found: Assessment | undefined, owner: LogOwner): RaftError {
  const remedy =
    found === undefined || found.hasPeers
      ? `Its end is unreadable, and may have held a vote. ${REPLACE_MEMBER}`
      : `${describeLoss(found)}. ${acceptLossRemedy(owner.location)}`;
  return raftError('RAFT_LOG_DAMAGED', damage + remedy);
}
