/**
 * What a replica tells Prometheus: under the names that etcd's users have in their dashboards and
 * alerts where the meaning is the same, and under keelson's own otherwise. Two durations are
 * observed as they happen, once for each batch; all else is read at each scrape.
 */
import type { Clock } from '../../base/ports/clock';
import { MetricsRegistry, type CounterSeries, type HistogramSeries } from '../../base/metrics';
import type { ConnectionLimit, Traffic } from '../../base/node';
import { addProcessMetrics } from '../../base/node/process/process-metrics';
import type { AlarmKind } from '../../store';
import { ETCD_VERSION } from '../../store/etcd/served-member';
import type { Replica, ReplicaFigures } from '../../store/replica';
import { EtcdCallMetrics } from './etcd-call-metrics';
import { asEtcdId, networkMetrics } from './network-metrics';

export interface MeteredReplica {
  readonly replica: Pick<Replica, 'figures' | 'status' | 'peers'>;
  readonly traffic: () => readonly Traffic[];
  readonly memberId: string;
  readonly connections?: ConnectionLimit;
}

/** From 1 ms to 8 s, each bound twice the one before, as etcd has them. */
const SYNC_BUCKETS = Array.from({ length: 14 }, (_, i) => 0.001 * 2 ** i);

/** A metric that is read at each scrape. */
type Row = readonly [name: string, help: string, read: (figures: ReplicaFigures) => number];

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
  [
    'keelson_store_index_bytes',
    'Memory of keys, leases, users and sessions, with room for deleting all keys.',
    (f) => f.indexBytes,
  ],
  [
    'keelson_store_index_budget_bytes',
    'Memory of the index at which this member raises the noSpace alarm.',
    (f) => f.indexBudgetBytes,
  ],
  ['keelson_raft_term', 'Current Raft term.', (f) => f.term],
  [
    'keelson_wal_disk_is_healthy',
    '0 while the disk of the log has no space or a sync takes too long.',
    (f) => Number(f.disk === 'ok'),
  ],
  [
    'keelson_wal_retained_bytes',
    'Size of the released log that is kept for lagging members.',
    (f) => f.retainedLogBytes,
  ],
];

/** etcd's size metrics. All are equal, since space is reclaimed without defragmentation. */
const SIZES = [
  ['etcd_mvcc_db_total_size_in_bytes', 'Size that counts against the quota.'],
  ['etcd_mvcc_db_total_size_in_use_in_bytes', 'Equals etcd_mvcc_db_total_size_in_bytes.'],
  ['etcd_debugging_mvcc_db_total_size_in_bytes', 'Old name of etcd_mvcc_db_total_size_in_bytes.'],
] as const;

const LAG = 'keelson_raft_member_lag_entries';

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
  ['etcd_mvcc_put_total', 'Keys that this member has put.', (f) => f.changedKeys.put],
  ['etcd_mvcc_delete_total', 'Keys that this member has deleted.', (f) => f.changedKeys.delete],
];

/** The metrics of one replica. They exist before it, since its disk and engines report to them. */
export class ReplicaMetrics {
  readonly registry = new MetricsRegistry();
  readonly etcdCalls: EtcdCallMetrics;
  readonly #clock: Clock;
  readonly #syncs: HistogramSeries;
  readonly #commits: HistogramSeries;
  readonly #healthy: CounterSeries;
  readonly #unhealthy: CounterSeries;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.etcdCalls = new EtcdCallMetrics(this.registry, clock);
    const durations = (name: string, help: string): HistogramSeries =>
      this.registry.histogram({ name, help, buckets: SYNC_BUCKETS }).series();
    this.#syncs = durations(
      'etcd_disk_wal_fsync_duration_seconds',
      'Time to write and sync a batch of the log.',
    );
    this.#commits = durations(
      'etcd_disk_backend_commit_duration_seconds',
      'Time to write a batch of applied entries to LevelDB.',
    );
    const count = (name: string, help: string): CounterSeries =>
      this.registry.counter({ name, help }).series();
    this.#healthy = count('etcd_server_health_success', 'Requests for /health that passed.');
    this.#unhealthy = count('etcd_server_health_failures', 'Requests for /health that failed.');
  }

  /** For `replicaPages`. */
  readonly onHealth = (isHealthy: boolean): void =>
    (isHealthy ? this.#healthy : this.#unhealthy).increment();

  /** For `RealDisk`. */
  readonly onLogSync = (seconds: number): void => this.#syncs.observe(seconds);

  /** For `LevelEngineSet`. */
  readonly onWrite = (): (() => void) => {
    const startMs = this.#clock.monotonicMs();
    return () => this.#commits.observe((this.#clock.monotonicMs() - startMs) / 1_000);
  };

  /** Declares all that is read of a replica; the function it returns answers a scrape. */
  attach(metered: MeteredReplica): () => Promise<string> {
    const { replica, traffic, memberId } = metered;
    const { registry } = this;
    const gauges = GAUGES.map(([name, help, read]) => ({
      read,
      metric: registry.gauge({ name, help }),
    }));
    const counters = COUNTERS.map(([name, help, read]) => ({
      read,
      metric: registry.counter({ name, help }),
    }));
    const sizes = SIZES.map(([name, help]) => registry.gauge({ name, help }));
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
    const lags = registry.gauge({
      name: LAG,
      help: 'On the leader: committed entries that another member has not applied, by member ID.',
      labelNames: ['To'],
    });
    addProcessMetrics(registry);
    addIdentity(registry, memberId);
    metered.connections?.countIn(registry);
    const publishNetwork = networkMetrics(registry, memberId);
    return async () => {
      const figures = replica.figures();
      for (const { metric, read } of [...gauges, ...counters]) metric.set([], read(figures));
      registry.removeSeries((name) => name === LAG);
      for (const [id, entries] of figures.lags) lags.set([asEtcdId(id)], entries);
      publishNetwork(traffic(), replica.peers());
      this.etcdCalls.publish();
      for (const { kind, outcome, count } of [...figures.answers, ...this.etcdCalls.answers]) {
        answers.set([kind, outcome], count);
      }
      const status = await replica.status();
      for (const size of sizes) size.set([], status.databaseBytes);
      for (const kind of ALARM_KINDS) {
        alarms.set([kind], status.alarms.filter((alarm) => alarm.kind === kind).length);
      }
      rebuilt.set([], status.rebuiltMs / 1_000);
      return registry.scrape();
    };
  }
}

/** Constant series whose label has the information. The version is that of the etcd API. */
function addIdentity(registry: MetricsRegistry, memberId: string): void {
  const rows = [
    ['etcd_server_version', 'server_version', ETCD_VERSION],
    ['etcd_cluster_version', 'cluster_version', ETCD_VERSION.replace(/\.\d+$/, '')],
    ['etcd_server_id', 'server_id', asEtcdId(memberId)],
  ] as const;
  for (const [name, label, value] of rows) {
    registry.gauge({ name, help: `1, with the ${label}.`, labelNames: [label] }).set([value], 1);
  }
}
