/**
 * Detects a disk that cannot keep up. The member does what it still can, and gives up leadership:
 *
 *   no space (R67) ... appends with data are dropped, and proposals rejected; a leader transfers
 *                      leadership; votes and a leader's empty entries use reserved space
 *   stuck (R68) ...... a sync takes longer than an election timeout. If it also exceeds a second,
 *                      and another voter has synced more, a leader transfers leadership
 *
 * A slow disk is not a dead disk. The single-machine profile has an election timeout of 200 ms, and
 * a sync on a busy disk can take that long. Those members share the disk, so the next leader would
 * wait just as long: leadership would rotate, at two more syncs per round. So a leader transfers
 * only if another voter's disk is ahead.
 *
 * If no member has space, a transfer only moves the problem, so attempts back off exponentially.
 */
import { backoff } from '../../base/backoff';
import type { Logger } from '../../base/ports/logger';
import { mark } from '../../base/mark';
import { describeWithCauses } from '../../base/thrown';
import type { Index, Message, RaftStatus } from '../core';
import { raftError, type RaftError } from '../errors';
import type { Wal } from '../wal';

/** The health of a member's WAL disk. */
export type DiskState = 'ok' | 'noSpace' | 'stuck';

/** Initial and maximum pause between transfer attempts, in election timeouts. */
const PAUSE_TIMEOUTS = { first: 4, max: 1_024 };
/** A shorter sync only means a busy disk, however short the election timeout is. */
const HAND_OVER_STUCK_MS_MIN = 1_000;

/** The WAL that {@link DiskHealth} monitors, and the timing that it is judged by. */
export interface DiskHealthOptions {
  readonly wal: Pick<Wal, 'reserve' | 'syncStuckMs'>;
  readonly electionTimeoutTicks: number;
  readonly tickMs: number;
  readonly logger: Logger;
  /** Consulted only while a sync is stuck. */
  readonly core: { status(): Pick<RaftStatus, 'stableIndex' | 'progress'> };
}

/** Monitors the WAL's disk. */
export class DiskHealth {
  readonly #options: DiskHealthOptions;
  /** Ticks until the next transfer attempt is allowed. */
  #ticksLeft = 0;
  #attempts = 0;

  constructor(options: DiskHealthOptions) {
    this.#options = options;
  }

  get state(): DiskState {
    const { wal, electionTimeoutTicks, tickMs } = this.#options;
    if (wal.reserve === 'noSpace') return 'noSpace';
    return wal.syncStuckMs > electionTimeoutTicks * tickMs ? 'stuck' : 'ok';
  }

  /** Whether to pass a message to the core. Those that need space are dropped on a full disk. */
  admits(message: Message): boolean {
    if (this.#options.wal.reserve === 'ok') return true;
    if (message.kind === 'propose') return false;
    if (message.kind !== 'appendEntries') return true;
    return message.entries.every((entry) => entry.data.length === 0);
  }

  /** The error for proposals on a full disk. A follower could not apply one that it forwards. */
  refusal(isLeader: boolean): RaftError | undefined {
    if (this.#options.wal.reserve === 'ok') return undefined;
    const whose = isLeader ? "the leader's" : "this member's";
    return raftError(
      'RAFT_NO_SPACE',
      `Proposal rejected: no space left on ${whose} WAL disk; free some space`,
    );
  }

  /** Rejects a read index that this member cannot reach, because it drops appends. */
  reachable(index: Promise<Index>): Promise<Index> {
    const { wal, core } = this.#options;
    if (wal.reserve === 'ok') return index;
    return index.then((needed) => {
      if (wal.reserve === 'ok' || needed <= core.status().stableIndex) return needed;
      throw raftError('RAFT_NO_SPACE', 'Read rejected: this member is behind, on a full disk');
    });
  }

  /** Called on each tick; returns whether this member should transfer leadership now. */
  tick(isLeader: boolean): boolean {
    const { electionTimeoutTicks, logger } = this.#options;
    const { state } = this;
    this.#ticksLeft = Math.max(0, this.#ticksLeft - 1);
    if (state === 'ok') {
      if (this.#ticksLeft === 0) this.#attempts = 0;
      return false;
    }
    if (!isLeader || this.#ticksLeft > 0) return false;
    if (state === 'stuck' && !this.#isBetterElsewhere()) return false;
    this.#ticksLeft = backoff(PAUSE_TIMEOUTS, this.#attempts++) * electionTimeoutTicks;
    if (state === 'stuck') mark('stuck disk hands over');
    const problem = state === 'stuck' ? 'too slow' : 'full';
    logger.warn(`transferring leadership: the WAL disk is ${problem}`, { state });
    return true;
  }
  /** Whether an active voter has already synced the entries that this member is stuck on. */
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

/** The fatal error for a failed WAL write or sync (R61). */
export function syncFailure(cause: unknown): RaftError {
  mark('sync error ended the process');
  const message =
    `WAL write failed (${describeWithCauses(cause)}); ` +
    "stopping because the file's contents are now unknown";
  return raftError('RAFT_LOG_WRITE_FAILED', message, { cause });
}
