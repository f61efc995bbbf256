/**
 * A member whose disk does not keep up. It goes on as far as it can, and leaves leading to others:
 *
 *   no space (R67) ... appends with data are not taken in, a leader refuses proposals and hands
 *                      over; votes and a leader's empty entries have space of their own
 *   stuck (R68) ...... a sync takes longer than an election timeout: a leader must not renew leases
 *                      meanwhile. Longer than a second too, and another voter has on its disk what
 *                      this one has not: it hands over
 *
 * A slow disk is not a dead disk. Under the settings for one machine an election timeout is 200 ms,
 * and a disk that somebody else keeps busy may take as long for a sync. There the members share the
 * disk, so whoever leads next waits just as long: leadership would go round, and each round costs
 * two syncs more. So a leader looks for somebody who is better off before it goes.
 *
 * Where nobody has space, handing over only moves the problem: it is tried less and less often.
 */
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import type { Message, RaftStatus } from '../core';
import { raftError, type RaftError } from '../errors';
import type { Wal } from '../wal';

/** How a member's disk does. */
export type DiskState = 'ok' | 'noSpace' | 'stuck';

/** In election timeouts: after an attempt to hand over, and at most. */
const PAUSE_MIN = 4;
const PAUSE_MAX = 1_024;
/** A sync that takes less is that of a busy disk, however short the election timeout is. */
const HAND_OVER_STUCK_MS_MIN = 1_000;

/** What is watched, and by which time. */
export interface DiskHealthOptions {
  readonly wal: Pick<Wal, 'reserve' | 'syncStuckMs'>;
  readonly electionTimeoutTicks: number;
  readonly tickMs: number;
  readonly logger: Logger;
  /** Asked only while a sync is stuck. */
  readonly core: { status(): Pick<RaftStatus, 'stableIndex' | 'progress'> };
}

/** Watches the disk of the log. */
export class DiskHealth {
  readonly #options: DiskHealthOptions;
  /** Ticks until a leader may try to hand over again, and how many the next pause has. */
  #ticksLeft = 0;
  #pauseTicks: number;

  constructor(options: DiskHealthOptions) {
    this.#options = options;
    this.#pauseTicks = PAUSE_MIN * options.electionTimeoutTicks;
  }

  get state(): DiskState {
    const { wal, electionTimeoutTicks, tickMs } = this.#options;
    if (wal.reserve === 'noSpace') return 'noSpace';
    return wal.syncStuckMs > electionTimeoutTicks * tickMs ? 'stuck' : 'ok';
  }

  /** Whether the core may hear of a message: what asks for space is lost while there is none. */
  admits(message: Message): boolean {
    if (this.#options.wal.reserve === 'ok') return true;
    if (message.kind === 'propose') return false;
    if (message.kind !== 'appendEntries') return true;
    return message.entries.every((entry) => entry.data.length === 0);
  }

  /** Why a leader refuses proposals, if it does. */
  refusal(isLeader: boolean): RaftError | undefined {
    if (!isLeader || this.#options.wal.reserve === 'ok') return undefined;
    return raftError(
      'RAFT_NO_SPACE',
      "Proposal rejected: no space left on the leader's WAL disk; free some space",
    );
  }

  /** A tick has passed; true if this member leads and should hand over now. */
  tick(isLeader: boolean): boolean {
    const { electionTimeoutTicks, logger } = this.#options;
    const { state } = this;
    this.#ticksLeft = Math.max(0, this.#ticksLeft - 1);
    if (state === 'ok') {
      if (this.#ticksLeft === 0) this.#pauseTicks = PAUSE_MIN * electionTimeoutTicks;
      return false;
    }
    if (!isLeader || this.#ticksLeft > 0) return false;
    if (state === 'stuck' && !this.#isBetterElsewhere()) return false;
    this.#ticksLeft = this.#pauseTicks;
    this.#pauseTicks = Math.min(2 * this.#pauseTicks, PAUSE_MAX * electionTimeoutTicks);
    if (state === 'stuck') mark('stuck disk hands over');
    logger.warn('transferring leadership: the WAL disk is too slow', { state });
    return true;
  }
  /** Whether a voter that is there has synced what this member has been syncing for too long. */
  #isBetterElsewhere(): boolean {
    const { wal, core } = this.#options;
    if (wal.syncStuckMs < HAND_OVER_STUCK_MS_MIN) return false;
    const { stableIndex, progress } = core.status();
    return progress.some(
      ({ isLearner, isRecentlyActive, match }) =>
        !isLearner && isRecentlyActive && match > stableIndex,
    );
  }
}

/** Why a member ends whose log could not be written or synced (R61). */
export function syncFailure(cause: unknown): RaftError {
  mark('sync error ended the process');
  const message = "WAL write failed; stopping because the file's contents are now unknown";
  return raftError('RAFT_LOG_WRITE_FAILED', message, { cause });
}
