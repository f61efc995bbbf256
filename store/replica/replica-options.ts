/** Who a replica is, how it behaves, and what it is made of. */
import type { Clock } from '../../base/ports/clock';
import type { Disk } from '../../base/ports/disk';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { LogRetention, RaftSettings, SnapshotStreamSettings } from '../../raft';
import type { EngineHome } from '../engine';

/** A member of the cluster, this one included. */
export interface ReplicaPeer {
  readonly memberId: string;
  /** The DNS name that its certificate carries. */
  readonly name: string;
  readonly address: string;
}

/** Who this replica is and how it behaves. */
export interface ReplicaConfig {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** Where it listens, for peers and clients alike. */
  readonly address: string;
  /**
   * The voters of a new cluster, this one included, in the same order everywhere. Once there is a
   * state, its table says who the members are (R59), and these are further places to look.
   */
  readonly peers: readonly ReplicaPeer[];
  /** This member joins a cluster: it begins with nobody, and waits for a snapshot (R42). */
  readonly isJoining?: boolean;
  /** Whether peers prove their names by certificates (T1). Default false: a plain network. */
  readonly isMutuallyAuthenticated?: boolean;
  /** Default `RAFT_DEFAULTS`. */
  readonly raft?: RaftSettings;
  /** How much history the compactor keeps; 0 turns it off. Default 5 min. */
  readonly historyKeptMs?: number;
  /** In place of `historyKeptMs`: keeps so many revisions before the current one. */
  readonly historyKeptRevisions?: number;
  /** Above this size of its state a member has the cluster refuse what grows. Default 2 GiB. */
  readonly quotaBytes?: number;
  /** How often idle watches hear how far they are (S34). Default 10 min. */
  readonly watchProgressMs?: number;
  /** How often the log is told what long leases have left (S41). Default 5 min. */
  readonly leaseCheckpointMs?: number;
  /** How many new client sessions are kept, and as many established ones (S55). Default 2,048. */
  readonly sessionsMax?: number | undefined;
  /** Size of a log segment; default of `raft/limits`. */
  readonly walSegmentBytes?: number;
  /** How many entries the log writes at once; default of `raft/limits`. */
  readonly walBatchEntriesMax?: number;
  /** How much of the applied log is kept; default of `raft/node`. */
  readonly retention?: LogRetention;
  /** How snapshots travel; default of `raft/transport`. */
  readonly snapshotStream?: Partial<SnapshotStreamSettings>;
  /** So many entries make the state's next flush due; default of `store/state`. */
  readonly flushEntries?: number;
  /** False refuses an empty log directory: this member had a log once (R66). Default true. */
  readonly isLogCreationAllowed?: boolean;
}

/** Everything a replica is made of. It closes none of these but what it opens itself. */
export interface ReplicaOptions {
  readonly config: ReplicaConfig;
  readonly clock: Clock;
  readonly random: Random;
  /** The data directory; `wal/` in it belongs to the log. */
  readonly disk: Disk;
  readonly network: Network;
  /** Where the state lies; opened and closed by the replica. */
  readonly engines: EngineHome;
  /**
   * Whether `Replica.kv` is in use, as by the etcd API. A follower without any client applies
   * entries later, in batches (R16). Default: always.
   */
  readonly hasDirectClients?: () => boolean;
  readonly logger?: Logger;
  /** Steps of log, driver and state that tests interrupt. */
  readonly faults?: FaultPoint;
}
