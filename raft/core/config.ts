/** Settings of the core: each with its unit, its default (spec: raft 6) and its bounds. */
import { raftError } from '../errors';
import type { MemberId } from './types';

/** How time passes. A tick is `tickMs` of the driver's monotonic clock (R11). */
export interface RaftTiming {
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** The timeout of each election is drawn from [this, twice this). */
  readonly electionTimeoutTicks: number;
}

/** What one member's core is given at its start; see {@link RAFT_DEFAULTS}. */
export interface RaftConfig extends RaftTiming {
  readonly id: MemberId;
  /** Starts of this member so far, this one included: makes its read keys unique (R82). */
  readonly incarnation: number;
  /**
   * The heartbeat interval while the log is idle (R15); no effect unless above `heartbeatTicks`.
   * It needs an election timeout of at least four heartbeats. With that, `RaftNode` defaults it to
   * 250 ms if its transport reports disconnects.
   */
  readonly quietHeartbeatTicks?: number;
  /** Ask before campaigning (Raft §9.6). Off only in tests. */
  readonly isPreVoteOn: boolean;
  /** A leader without a quorum steps down; members that hear a leader refuse votes (R6). */
  readonly isCheckQuorumOn: boolean;
  /** Changes after which a quorum is out of reach, or lacks the log, are refused (R57, R58). */
  readonly isStrictReconfigOn: boolean;
  /** Share of the leader's log that a learner has when it may be promoted (R58). */
  readonly learnerReadyPercent: number;
  /** Learners that may be in the configuration at once. */
  readonly maxLearners: number;
  /** A follower passes proposals on to the leader; else it refuses them. */
  readonly isForwardingOn: boolean;
  /** A member that just started does not wait for a whole timeout before it asks for votes. */
  readonly isFirstCampaignAtOnce: boolean;
  /** Entry data of one append; at least one entry always. */
  readonly maxMessageBytes: number;
  /** Appends without an answer, per follower. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /** Beyond it a leader refuses proposals (R30). */
  readonly maxUncommittedBytes: number;
  /** Bounds what one Ready hands to apply, and what apply may owe before it gets more. */
  readonly maxCommittedBytesPerReady: number;
  /**
   * After this long a member that needs a snapshot, and says that it is still behind, is named to
   * the driver again: the report of how its snapshot ended may be lost (R45).
   */
  readonly snapshotRetryTicks: number;
  /**
   * 'safe': each read is confirmed by a quorum. 'lease': a leader may answer reads of its own for
   * as long as no other can be elected, see `lease.ts` (R84). All members must have the same.
   */
  readonly readMode: ReadMode;
}

/** How reads are confirmed (Raft §6.4, §6.4.1). */
export type ReadMode = 'safe' | 'lease';

const READ_MODES: readonly string[] = ['safe', 'lease'] satisfies ReadMode[];

/** Everything that has a default. */
export type RaftSettings = Omit<RaftConfig, 'id' | 'incarnation'>;

const MIB = 1024 * 1024;

/** The default profile. */
export const RAFT_DEFAULTS: RaftSettings = {
  tickMs: 10,
  heartbeatTicks: 5,
  electionTimeoutTicks: 50,
  isPreVoteOn: true,
  isCheckQuorumOn: true,
  isStrictReconfigOn: true,
  learnerReadyPercent: 90,
  maxLearners: 1,
  isForwardingOn: true,
  isFirstCampaignAtOnce: true,
  maxMessageBytes: MIB,
  maxInflightMessages: 256,
  maxInflightBytes: 8 * MIB,
  maxUncommittedBytes: 64 * MIB,
  maxCommittedBytesPerReady: 4 * MIB,
  // Ten election timeouts: a second snapshot for a lost word is the dearest way to repeat it.
  snapshotRetryTicks: 500,
  readMode: 'safe',
};

/** Profile `up`: members on one machine, by `keelson up`. */
export const RAFT_UP: RaftSettings = {
  ...RAFT_DEFAULTS,
  heartbeatTicks: 3,
  electionTimeoutTicks: 20,
};

/** Profile `fast`: members in one rack, on quiet hosts. */
export const RAFT_FAST: RaftSettings = {
  ...RAFT_DEFAULTS,
  heartbeatTicks: 2,
  electionTimeoutTicks: 10,
};

/** The profiles by name. */
export const RAFT_PROFILES = { up: RAFT_UP, default: RAFT_DEFAULTS, fast: RAFT_FAST } as const;

/** Checks a configuration; throws `RAFT_CONFIG_INVALID` naming the first setting that is wrong. */
export function checkConfig(config: RaftConfig): void {
  const counts = {
    tickMs: config.tickMs,
    incarnation: config.incarnation,
    heartbeatTicks: config.heartbeatTicks,
    quietHeartbeatTicks: config.quietHeartbeatTicks ?? 1,
    electionTimeoutTicks: config.electionTimeoutTicks,
    learnerReadyPercent: config.learnerReadyPercent,
    maxLearners: config.maxLearners,
    maxMessageBytes: config.maxMessageBytes,
    maxInflightMessages: config.maxInflightMessages,
    maxInflightBytes: config.maxInflightBytes,
    maxUncommittedBytes: config.maxUncommittedBytes,
    maxCommittedBytesPerReady: config.maxCommittedBytesPerReady,
    snapshotRetryTicks: config.snapshotRetryTicks,
  };
  for (const [name, value] of Object.entries(counts)) {
    if (!Number.isSafeInteger(value) || value < 1)
      refuse(`${name} must be a positive integer`, value);
  }
  // Equal, a single late heartbeat would start an election (Raft §3.9).
  if (config.electionTimeoutTicks <= config.heartbeatTicks) {
    refuse('electionTimeoutTicks must exceed heartbeatTicks', config.electionTimeoutTicks);
  }
  if (!READ_MODES.includes(config.readMode)) {
    refuse('readMode must be safe or lease', config.readMode);
  }
  // Without the check nobody refuses a vote, so nothing keeps a lease (Raft §6.4.1).
  if (config.readMode === 'lease' && !config.isCheckQuorumOn) {
    refuse('readMode lease requires isCheckQuorumOn', 'false');
  }
  if (config.readMode === 'lease' && leaseTicks(config) < 1) {
    refuse('electionTimeoutTicks is too short for lease reads', config.electionTimeoutTicks);
  }
}

/** The clock of a leader may run slower than that of a follower by so much (R84). */
const CLOCK_DRIFT_MAX = 0.1;

/**
 * How long a lease lasts, in ticks of the leader since the heartbeat that won it was sent (R84).
 * Followers refuse votes for an election timeout of *their* ticks after they heard it. That may be
 * shorter than it seems: the first tick may come at once, a late one is followed early by the next,
 * and their clock may be faster. Half of it is left for drivers that make up late ticks.
 */
export function leaseTicks(timing: Pick<RaftTiming, 'electionTimeoutTicks'>): number {
  const { electionTimeoutTicks } = timing;
  const certain = electionTimeoutTicks - Math.floor(electionTimeoutTicks / 2) - 1;
  return Math.floor(certain * (1 - CLOCK_DRIFT_MAX));
}

function refuse(condition: string, value: number | string): never {
  throw raftError(
    'RAFT_CONFIG_INVALID',
    `Invalid Raft configuration: ${condition}, got ${String(value)}`,
  );
}
