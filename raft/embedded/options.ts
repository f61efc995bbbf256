/** The parts and settings of an embedded member. */
import type { Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import type { Logger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { MemberId, RaftSettings } from '../core';
import type { SnapshotStreamSettings } from '../transport';
import type { RaftStateMachine } from './contract';

/** The caller has validated all values, and holds the lock of the directory. */
export interface EmbeddedOptions {
  readonly clusterId: string;
  readonly name: string;
  /** Addresses by name, this member's included. They take precedence over the member table's. */
  readonly members: ReadonlyMap<string, string>;
  /** Derives a member's id from its name. */
  readonly idOf: (name: string) => MemberId;
  /** On an empty directory: wait to be added, instead of founding a cluster with `members`. */
  readonly isJoining: boolean;
  /** Rejects an empty directory. */
  readonly mustExist?: boolean;
  readonly machine: RaftStateMachine;
  readonly settings: RaftSettings;
  readonly requestTimeoutMs: number;
  readonly snapshotEveryEntries: number;
  /** Default: that of `raft/limits`. */
  readonly walSegmentBytes?: number;
  /** Default: that of `DEFAULT_LOG_RETENTION`. */
  readonly retainedLogBytes?: number | 'auto';
  /** Default: `releaseEveryBytes` of `DEFAULT_LOG_RETENTION`. */
  readonly memoryLogBytes?: number;
  readonly snapshotStream?: Partial<SnapshotStreamSettings>;
  readonly isMutuallyAuthenticated: boolean;
  /** Names the root of `disk` in messages. */
  readonly directory: string;
  readonly disk: Disk;
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}
