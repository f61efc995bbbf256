/** A replica's configuration and injected dependencies. */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { Disk } from '../../base/ports/disk';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import type { Random } from '../../base/ports/random';
import type { LogRetention, RaftSettings, SnapshotStreamSettings } from '../../raft';
import type { EngineSet } from '../engine';
import type { RequestLimits } from '../limits';
import type { SlowThresholds } from '../load/request-log';
import type { MemoryBudget } from '../memory-budget';
import type { StateStore } from '../state';
import type { StoreTuning } from '../tuning';
import type { OriginOf, ServedStore, Taps } from '../wire';
import type { LeaseJournal } from './leases/lease-journal';
import type { SoleLog } from './recovery/sole-log';

/** The default quota, which is etcd's. */
export const QUOTA_BYTES = 2 * 1024 ** 3;

/** A member of the cluster, this one included. */
export interface ReplicaPeer {
  readonly memberId: string;
  /** The DNS name that its certificate carries. */
  readonly name: string;
  readonly address: string;
}

/** A replica's identity and settings. */
export interface ReplicaConfig {
  readonly clusterId: string;
  readonly memberId: string;
  readonly name: string;
  /** Member lists show this name instead. etcd's API adds a member before its name is known. */
  readonly announcedName?: string | undefined;
  /** See `MemberFounding.token`. */
  readonly token?: string | undefined;
  /** Where peers reach it, and clients too unless it has `clientUrls`. */
  readonly address: string;
  /**
   * The voters of a new cluster, this one included, in the same order everywhere. Once there is a
   * state, its table says who the members are (R59), and these only supply additional addresses to
   * dial.
   */
  readonly peers: readonly ReplicaPeer[];
  /** The members as this one last saw them. A corrupt state is rebuilt from these too (S7). */
  readonly rememberedPeers?: readonly ReplicaPeer[];
  /** This member joins a cluster: it starts without members, and waits for a snapshot (R42). */
  readonly isJoining?: boolean;
  /** Whether peers prove their names by certificates (N1). Default false: a plain network. */
  readonly isMutuallyAuthenticated?: boolean;
  /** Runs from a machine's bundle, so it rejects the machines of other clusters (S89). */
  readonly isOfBundle?: boolean;
  /** Whether the peer ports demand a certificate, though it need not name the member. */
  readonly hasCertifiedPeers?: boolean;
  /** Whether clients can get such a certificate too, so that it counts only without users. */
  readonly isPeerCaShared?: boolean;
  /** Whether the members heal themselves, so that a removal needs a record to last (S89). */
  readonly isSelfHealing?: boolean;
  /** A user with the root role, to join without a certificate if authentication is enabled. */
  readonly joinLogin?: { readonly user: string; readonly password: string } | undefined;
  /** With separate ports: it admits only members until it has seen authentication enabled. */
  readonly awaitsAuthentication?: boolean;
  /** Default `RAFT_DEFAULTS`. */
  readonly raft?: RaftSettings;
  /** How much history the compactor keeps; 0 turns it off. Default 5 min. */
  readonly historyKeptMs?: number;
  /** Instead of `historyKeptMs`: the number of revisions to keep before the current one. */
  readonly historyKeptRevisions?: number;
  /** The time between compactions, if history is to outlast its retention as in etcd. */
  readonly compactEveryMs?: number;
  /** How long a change stays readable for `undelete`, even if compacted (S71). Default 0. */
  readonly undeleteKeptMs?: number | undefined;
  /** Above this state size, a member makes the cluster reject growth. Default 2 GiB. */
  readonly quotaBytes?: number;
  /** What this member accepts from its clients. Default: etcd's limits. */
  readonly limits?: Partial<RequestLimits> | undefined;
  /** Default: it logs neither slow requests nor large deletes. */
  readonly slowThresholds?: SlowThresholds;
  /** The sizes of its buffers. Default: those for a process without a memory limit. */
  readonly memory?: MemoryBudget;
  /** Interval between progress notifications to idle watches (S34). Default 10 min. */
  readonly watchProgressMs?: number;
  /** Interval between checkpoints of long leases (S41). Default 5 min. */
  readonly leaseCheckpointMs?: number;
  /** How many new client sessions are kept, and as many established ones (S55). Default 2,048. */
  readonly sessionsMax?: number | undefined;
  /** Fail to open a state of an earlier release, instead of converting it (S60). */
  readonly keepsOldFormat?: boolean | undefined;
  /** Size of a log segment; default of `raft/limits`. */
  readonly walSegmentBytes?: number;
  /** A smaller size for a new log's segments, and for the applied log that a start reads. */
  readonly smallWal?: { readonly firstSegmentBytes: number; readonly catchUpBytes: number };
  /** As a learner, it is promoted without an operator. It then takes no files of a sole voter. */
  readonly votesOnceCaughtUp?: boolean;
  /** A peer that fails at its stored address is also dialled at the one that it gives (N12). */
  readonly announcesAddress?: boolean;
  /** How many entries the log writes at once; default of `raft/limits`. */
  readonly walBatchEntriesMax?: number;
  /** How much of the applied log is kept; default of `raft/node`. */
  readonly retention?: LogRetention;
  /** Settings for snapshot transfers; default of `raft/transport`. */
  readonly snapshotStream?: Partial<SnapshotStreamSettings>;
  /** Replaces thresholds of the state. The engines must have the same ones. */
  readonly tuning?: Partial<StoreTuning>;
  /** False rejects an empty log directory, for a member that once had a log (R66). Default true. */
  readonly isLogCreationAllowed?: boolean;
}

/** A replica's configuration and dependencies. It closes only what it opens itself. */
export interface ReplicaOptions {
  readonly config: ReplicaConfig;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * For the log ID, which must be hard to guess (S51). A real member needs a stream
   * unrelated to `random`, whose seed is logged and whose values clients see, as in lease IDs.
   */
  readonly logRandom?: Random;
  /** The data directory; `wal/` in it belongs to the log. */
  readonly disk: Disk;
  /** The path of the data directory, for the commands that messages suggest. */
  readonly directory?: string;
  /** The paths of older copies of the member's data outside `disk`, which an erasure names. */
  readonly olderCopies?: () => Promise<readonly string[]>;
  /** The directories of peers that lie beside its own. They are only read. */
  readonly neighbours?: readonly (Pick<Disk, 'readFile'> & { readonly path: string })[];
  readonly network: Network;
  /** Checks clients' passwords. Without it, every client of the native protocol is trusted. */
  readonly credentials?: Credentials;
  /** Default: every link may be a peer's or a client's. */
  readonly originOf?: OriginOf;
  /** What it advertises, if it serves clients on ports of their own. */
  readonly clientUrls?: (() => readonly string[]) | undefined;
  /** With separate ports: the URLs at which `network` dials an address of the member table. */
  readonly peerUrlsOf?: ((address: string) => readonly string[]) | undefined;
  /** Where the state lies; opened and closed by the replica. */
  readonly engines: EngineSet;
  /**
   * Whether `Replica.kv` is in use, as by the etcd API. A follower without any client applies
   * entries later, in batches (R16). Default: always.
   */
  readonly hasDirectClients?: () => boolean;
  /** Lets faults reach the native protocol's clients. */
  readonly tapsOf?: ((store: ServedStore) => Taps) | undefined;
  /** Only for a member without peers. */
  readonly leaseJournal?: LeaseJournal | undefined;
  /** The clock of lease TTLs, if it differs from `clock`. */
  readonly leaseClock?: Clock | undefined;
  readonly logger?: Logger;
  /** Fails a start that rebuilds its state, which waits for a peer without limit. */
  readonly signal?: AbortSignal | undefined;
  /** Is told each step of the start that can take long. */
  readonly onStartStep?: (step: string) => void;
  /** Rejects if a sole voter's state does not belong to this log. */
  readonly checkLog?: (state: StateStore, logId: string) => Promise<void>;
  /** Rejects if a sole voter's backups show that it is on an old copy (S91). */
  readonly checkBackups?: ((log: SoleLog) => Promise<void>) | undefined;
  /** Steps of log, driver and state that tests interrupt. */
  readonly faults?: FaultPoint;
}
