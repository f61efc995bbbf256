/**
 * What a replica tells Prometheus: under the names that etcd's users have in their dashboards and
 * alerts where the meaning is the same, and under keelson's own otherwise. Two durations are
 * observed as they happen, once for each batch; all else is read at each scrape.
 */
import type { Clock } from '../../base/ports/clock';
import { MetricsRegistry, type Histogram } from '../../base/metrics';
import type { Traffic } from '../../base/node';
import type { AlarmKind } from '../../store';
import type { Replica, ReplicaFigures } from '../../store/replica';
import type { RequestCount } from '../../store/wire';

/** What is read at a scrape. */
export interface MeteredReplica {
  readonly replica: Pick<Replica, 'figures' | 'status'>;
  /** To clients of etcd; the replica itself counts its own. */
  readonly etcdAnswers: () => readonly RequestCount[];
  readonly traffic: () => readonly Traffic[];
  readonly residentBytes: () => number;
}

/** From 1 ms to 8 s, each bound twice the one before, as etcd has them. */
const SYNC_BUCKETS = Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i);

/** What `read` does not know yet is not told. */
type Row = readonly [
  name: string,
  help: string,
  read: (figures: ReplicaFigures) => number | undefined,
];

const GAUGES: readonly Row[] = [
  ['etcd_server_has_leader', '1 if a leader is known.', (f) => Number(f.hasLeader)],
  ['etcd_server_is_leader', '1 if this member leads.', (f) => Number(f.isLeader)],
  ['etcd_server_is_learner', '1 if this member has no vote.', (f) => Number(f.isLearner)],
  [
    'etcd_server_proposals_committed_total',
    'Index of the last entry known to be committed.',
    (f) => f.commitIndex,
  ],
  [
    'etcd_server_proposals_applied_total',
    'Index of the last entry that is applied.',
    (f) => f.appliedIndex,
  ],
  ['etcd_server_proposals_pending', 'Pending proposals of this member.', (f) => f.proposalsPending],
  ['etcd_debugging_mvcc_current_revision', 'Revision of the store.', (f) => f.revision],
  [
    'etcd_debugging_mvcc_compact_revision',
    'Revision of the last compaction.',
    (f) => f.compactRevision,
  ],
  ['etcd_debugging_mvcc_keys_total', 'Keys of the store.', (f) => f.keys],
  ['etcd_debugging_mvcc_watcher_total', 'Open watches.', (f) => f.watchers],
  [
    'etcd_debugging_mvcc_slow_watcher_total',
    'Watchers that are behind the current revision.',
    (f) => f.slowWatchers,
  ],
  ['etcd_server_quota_backend_bytes', 'Storage quota in bytes.', (f) => f.quotaBytes],
  ['keelson_raft_term', 'Current Raft term.', (f) => f.term],
  [
    'keelson_wal_disk_is_healthy',
    '0 while the disk of the log has no space or a sync takes too long.',
    (f) => Number(f.disk === 'ok'),
  ],
];

const ALARM_KINDS: readonly AlarmKind[] = ['noSpace', 'corrupt'];

const COUNTERS: readonly Row[] = [
  [
    'etcd_server_leader_changes_seen_total',
    'Leader changes seen by this member.',
    (f) => f.leaderChanges,
  ],
  [
    'etcd_server_proposals_failed_total',
    'Failed proposals of this member.',
    (f) => f.proposalsFailed,
  ],
];

const TRAFFIC = [
  {
    name: 'etcd_network_peer_sent_bytes_total',
    help: 'Bytes of frames sent to other members, by member name.',
    label: 'To',
    isOfMembers: true,
    read: (traffic: Traffic) => traffic.sentBytes,
  },
  {
    name: 'etcd_network_peer_received_bytes_total',
    help: 'Bytes of frames received from other members, by member name.',
    label: 'From',
    isOfMembers: true,
    read: (traffic: Traffic) => traffic.receivedBytes,
  },
  {
    name: 'keelson_network_client_sent_bytes_total',
    help: 'Bytes of frames sent to clients, by certificate common name.',
    label: 'client',
    isOfMembers: false,
    read: (traffic: Traffic) => traffic.sentBytes,
  },
  {
    name: 'keelson_network_client_received_bytes_total',
    help: 'Bytes of frames received from clients, by certificate common name.',
    label: 'client',
    isOfMembers: false,
    read: (traffic: Traffic) => traffic.receivedBytes,
  },
] as const;

/** The metrics of one replica. Made before it, as it is told some of them. */
export class ReplicaMetrics {
  readonly #clock: Clock;
  readonly #registry = new MetricsRegistry();
  readonly #syncs: Histogram;
  readonly #commits: Histogram;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#syncs = this.#registry.histogram({
      name: 'etcd_disk_wal_fsync_duration_seconds',
      help: 'Time to write and sync a batch of the log.',
      buckets: SYNC_BUCKETS,
    });
    this.#commits = this.#registry.histogram({
      name: 'etcd_disk_backend_commit_duration_seconds',
      help: 'Time to write a batch of applied entries to LevelDB.',
      buckets: SYNC_BUCKETS,
    });
  }

  /** For `RealDisk`. */
  readonly onLogSync = (seconds: number): void => this.#syncs.observe([], seconds);

  /** For `LevelHome`. */
  readonly onWrite = (): (() => void) => {
    const startMs = this.#clock.monotonicMs();
    return () => this.#commits.observe([], (this.#clock.monotonicMs() - startMs) / 1_000);
  };

  /** Declares all that is read of a replica; the function it returns answers a scrape. */
  attach(metered: MeteredReplica): () => Promise<string> {
    const { replica, etcdAnswers, traffic, residentBytes } = metered;
    const registry = this.#registry;
    const gauges = GAUGES.map(([name, help, read]) => ({
      read,
      metric: registry.gauge({ name, help }),
    }));
    const counters = COUNTERS.map(([name, help, read]) => ({
      read,
      metric: registry.counter({ name, help }),
    }));
    const size = registry.gauge({
      name: 'etcd_mvcc_db_total_size_in_bytes',
      help: 'Approximate database size on disk.',
    });
    const alarms = registry.gauge({
      name: 'keelson_store_alarms',
      help: 'Members with an active alarm: noSpace rejects writes that add data, corrupt all writes.',
      labelNames: ['kind'],
    });
    const answers = registry.counter({
      name: 'keelson_store_requests_total',
      help: 'Completed requests by kind; outcome is ok or the error code.',
      labelNames: ['kind', 'outcome'],
    });
    const rebuilt = registry.gauge({
      name: 'keelson_store_rebuilt_timestamp_seconds',
      help: 'When the database was last rebuilt after corruption; 0 if never.',
    });
    const memory = registry.gauge({
      name: 'process_resident_memory_bytes',
      help: 'Resident memory of this process.',
    });
    const bytes = TRAFFIC.map(({ name, help, label, isOfMembers, read }) => ({
      isOfMembers,
      read,
      metric: registry.counter({ name, help, labelNames: [label] }),
    }));
    return async () => {
      const figures = replica.figures();
      for (const { metric, read } of [...gauges, ...counters]) {
        const value = read(figures);
        if (value !== undefined) metric.set([], value);
      }
      for (const { metric, isOfMembers, read } of bytes) {
        for (const [peer, total] of totalsOf(traffic(), isOfMembers, read)) {
          metric.set([peer], total);
        }
      }
      for (const { kind, outcome, count } of [...figures.answers, ...etcdAnswers()]) {
        answers.set([kind, outcome], count);
      }
      const status = await replica.status();
      size.set([], status.databaseBytes);
      for (const kind of ALARM_KINDS) {
        alarms.set([kind], status.alarms.filter((alarm) => alarm.kind === kind).length);
      }
      rebuilt.set([], status.rebuiltMs / 1_000);
      memory.set([], residentBytes());
      return registry.scrape();
    };
  }
}

/** Members talk by several protocols, and snapshots count like the rest. */
function totalsOf(
  traffic: readonly Traffic[],
  isOfMembers: boolean,
  read: (traffic: Traffic) => number,
): ReadonlyMap<string, number> {
  const totals = new Map<string, number>();
  for (const each of traffic) {
    if ((each.protocol !== 'kv') !== isOfMembers) continue;
    totals.set(each.peer, (totals.get(each.peer) ?? 0) + read(each));
  }
  return totals;
}
