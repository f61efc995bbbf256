/** The options and status types of `RaftNode`. */
import type { Clock } from '../../base/ports/clock';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { Index, MemberId, RaftSettings, RaftStatus } from '../core';
import type { Transport } from '../transport';
import type { Wal } from '../wal';
import type { DiskState } from './disk-health';
import type { LogRetention } from './log-retention';
import type { AnyStateMachine } from './state-machine';

/** The identity, settings and injected dependencies of a `RaftNode`. */
export interface RaftNodeOptions {
  readonly memberId: MemberId;
  /**
   * The voters of a new cluster: used while the state machine knows no configuration. Empty for a
   * member that joins one: it waits for a snapshot (R42).
   */
  readonly initialVoters: readonly MemberId[];
  readonly settings: RaftSettings;
  /** Opened for this member; the node closes it. */
  readonly wal: Wal;
  /** The node starts and closes it. */
  readonly transport: Transport;
  readonly stateMachine: AnyStateMachine;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Default {@link DEFAULT_LOG_RETENTION}. */
  readonly retention?: LogRetention;
  /** Limit on concurrent snapshot transfers; further ones are queued. Default 2. */
  readonly snapshotsAtOnceMax?: number;
  /** Whether this id belongs to a removed member, and so cannot be reused (R56). */
  readonly isRemovedMember?: (id: MemberId) => boolean;
  /** Whether this member is a learner only until it has caught up. `maxLearners` omits it (R58). */
  readonly isMeantToVote?: (id: MemberId) => boolean;
  /**
   * Whether this member has no clients now. Such a follower learns of commits later and applies
   * them in batches, which saves CPU (R16). Default: never.
   */
  readonly isPassive?: () => boolean;
  /** Called with a peer's log id when first seen or changed, for the members table (R66). */
  readonly onFirstContact?: (id: MemberId, logId: string, incarnation: number) => void;
  /** Called with `raftBeforeTurn`; must not wait. */
  readonly faultPoint?: FaultPoint;
}

/** The core's status, plus the state of the WAL and of snapshot transfers. */
export interface RaftNodeStatus extends RaftStatus {
  /** The oldest entry in memory. Lagging members may get older ones from disk. */
  readonly firstIndex: Index;
  /** The WAL disk's health. If it is full or stuck, a leader steps aside (R67, R68). */
  readonly disk: DiskState;
  /** Members that a snapshot is being sent to. */
  readonly sendingSnapshotTo: readonly MemberId[];
}
