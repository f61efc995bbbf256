/** Settings of the core, with their units, defaults and bounds. */
import { raftError } from '../errors';
import type { Index, MemberId, Term } from './types';

/** Timing settings. A tick is `tickMs` on the driver's monotonic clock (R11). */
export interface RaftTiming {
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** The timeout of each election is drawn from [this, twice this). */
  readonly electionTimeoutTicks: number;
}

/** The configuration of one member's core; see {@link RAFT_DEFAULTS}. */
export interface RaftConfig extends RaftTiming {
  readonly id: MemberId;
  /** How often this member has started, including now. Makes read keys unique (R82). */
  readonly incarnation: number;
  /**
   * Where the log ended before it was cut at a hole. The member may have acknowledged entries up to
   * there, so it votes as if it still had them, and does not campaign until it has caught up (R65).
   */
  readonly lostEnd?: { readonly index: Index; readonly term: Term } | undefined;
  /**
   * The heartbeat interval while the log is idle (R15); no effect unless above `heartbeatTicks`.
   * It needs an election timeout of at least four heartbeats. With that, `RaftNode` defaults it to
   * 250 ms if its transport reports disconnects.
   */
  readonly quietHeartbeatTicks?: number;
  /** Enables PreVote (Raft §9.6). Off only in tests. */
  readonly isPreVoteOn: boolean;
  /** A leader without a quorum steps down; members with a live leader ignore vote requests (R6). */
  readonly isCheckQuorumOn: boolean;
  /** Rejects changes that would leave the quorum unreachable or far behind the log (R57, R58). */
  readonly isStrictReconfigOn: boolean;
  /** How much of the leader's log a learner needs before it can be promoted (R58). */
  readonly learnerReadyPercent: number;
  /** Learners that may be in the configuration at once. */
  readonly maxLearners: number;
  /** Whether a follower forwards proposals to the leader or drops them. */
  readonly isForwardingOn: boolean;
  /** A member that just started campaigns without waiting for a full election timeout. */
  readonly isFirstCampaignAtOnce: boolean;
  /** Limit on the entry data of one append. A larger entry is sent alone. */
  readonly maxMessageBytes: number;
  /** Limit on unacknowledged appends per follower. */
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
  /**
   * A leader drops proposals while this much is uncommitted (R30). Without a quorum it would
   * otherwise run out of memory.
   */
  readonly maxUncommittedBytes: number;
  /** Limits the committed entries of one Ready, and the backlog of the apply pipeline. */
  readonly maxCommittedBytesPerReady: number;
  /**
   * How long the leader waits before it requests another snapshot for a member that is still
   * behind, in case the report on the previous transfer was lost (R45).
   */
  readonly snapshotRetryTicks: number;
}

/** Everything that has a default. */
export type RaftSettings = Omit<RaftConfig, 'id' | 'incarnation' | 'lostEnd'>;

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
  // Ten election timeouts, because resending a snapshot is expensive.
  snapshotRetryTicks: 500,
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

/** Throws `RAFT_CONFIG_INVALID` naming the first invalid setting. */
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
  // If they were equal, a single late heartbeat would start an election (Raft §3.9).
  if (config.electionTimeoutTicks <= config.heartbeatTicks) {
    refuse('electionTimeoutTicks must exceed heartbeatTicks', config.electionTimeoutTicks);
  }
}

function refuse(condition: string, value: number | string): never {
  throw raftError(
    'RAFT_CONFIG_INVALID',
    `Invalid Raft configuration: ${condition}, got ${String(value)}`,
  );
}
