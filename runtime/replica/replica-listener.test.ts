/** Health and metrics of a replica, by what the replica says of itself; when its port serves. */
import { closeSync, openSync } from 'node:fs';
import t, { type Test } from 'tap';
import { MetricsRegistry } from '../../base/metrics';
import { openFilesLimit, RealClock, startHttpListener, WsNetwork } from '../../base/node';
import { addProcessMetrics } from '../../base/node/process/process-metrics';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import type { MemberId } from '../../raft';
import { ClientMemory } from '../../store/client-memory';
import { storeError, type Alarms, type MemberStatus, type Revision } from '../../store';
import { KV, Watch } from '../../store/etcd/proto';
import type { Replica, ReplicaFigures } from '../../store/replica';
import { EtcdFace } from './etcd-api';
import { packageVersion } from '../../base/node/package-info';
import { replicaPages } from './replica-listener';
import { ReplicaMetrics } from './replica-metrics';

const HEALTHY: ReplicaFigures = {
  term: 7,
  hasLeader: true,
  isLeader: false,
  isLearner: false,
  isReceivingSnapshot: false,
  leaderChanges: 2,
  commitIndex: 41,
  uncommittedMs: 0,
  lags: [['00000000000000b2', 7]],
  retainedLogBytes: 9,
  indexBytes: 131,
  indexBudgetBytes: 1_000,
  syncStuckMs: 0,
  appliedIndex: 40,
  proposalsPending: 3,
  proposalsFailed: 1,
  revision: 30 as Revision,
  compactRevision: 20 as Revision,
  keys: 6,
  changedKeys: { put: 12, delete: 4 },
  quotaBytes: 8_192,
  watchers: 5,
  slowWatchers: 2,
  answers: [
    { kind: 'get', outcome: 'ok', count: 8 },
    { kind: 'txn', outcome: 'STORE_NO_SPACE', count: 1 },
  ],
  hasState: true,
  disk: 'ok',
};

/** What the replica behind a listener reports. */
interface Condition {
  figures: ReplicaFigures;
  alarms: Alarms;
  readError?: Error;
  isEtcdMember?: boolean;
  mayServe?: boolean;
  results?: boolean[];
}

/** Starts a listener, and returns a function that gives a page's status and text. */
async function withListener(t: Test, now: Condition): Promise<(path: string) => Promise<string>> {
  const currentRevision = (): Promise<Revision> =>
    now.readError ? Promise.reject(now.readError) : Promise.resolve(HEALTHY.revision);
  const listener = await startHttpListener(
    '127.0.0.1:0',
    replicaPages({
      replica: {
        figures: () => now.figures,
        status: () => Promise.resolve({ alarms: now.alarms } as MemberStatus),
        kv: { currentRevision },
        mayServe: now.mayServe ?? true,
      },
      scrape: () => Promise.resolve(''),
      isEtcdMember: now.isEtcdMember === true,
      onHealth: (isHealthy) => now.results?.push(isHealthy),
    }),
  );
  t.teardown(() => listener.close());
  return async (path) => {
    const response = await fetch(`http://${listener.address}${path}`);
    return `${response.status} ${(await response.text()).trim()}`;
  };
}

t.test('probes that are written for etcd work', async (t) => {
  const now: Condition = { figures: HEALTHY, alarms: [], results: [] };
  const ask = await withListener(t, now);
  const healthy = '200 {"health":"true","reason":""}';
  t.equal(await ask('/health'), healthy);
  for (const name of ['serializable_read', 'linearizable_read', 'data_corruption', 'non_learner']) {
    t.equal(await ask(`/readyz/${name}`), '200 ok', name);
  }
  now.readError = storeError('STORE_TIMEOUT', 'no quorum');
  t.equal(await ask('/health'), '503 {"health":"false","reason":"RANGE ERROR:no quorum"}');
  t.match(await ask('/readyz/linearizable_read'), /^503 .*no quorum/);
  now.figures = { ...HEALTHY, hasLeader: false, isLearner: true };
  t.match(await ask('/health?serializable=false'), /^503 .*RAFT NO LEADER/);
  t.equal(await ask('/livez/serializable_read'), '200 ok');
  t.equal(await ask('/readyz?exclude=linearizable_read'), '200 ok');
  t.match(await ask('/readyz/non_learner'), /^503 /);
  now.alarms = [{ kind: 'noSpace', memberId: '0000000000000001' }];
  t.match(await ask('/health?serializable=true'), /^503 .*ALARM NOSPACE/);
  t.equal(await ask('/health?exclude=NOSPACE&serializable=true'), healthy);
  t.equal(await ask('/readyz/data_corruption'), '200 ok');
  now.alarms = [{ kind: 'corrupt', memberId: '0000000000000001' }];
  t.match(await ask('/readyz/data_corruption'), /^503 .*ALARM CORRUPT/);
  t.strictSame(now.results, [true, false, false, false, true], 'only /health is counted');
  t.equal(await ask('/health?exclude=NOSPACE&exclude=CORRUPT&serializable=true'), healthy);
});

t.test('/health fails while no write can succeed, but liveness probes pass', async (t) => {
  for (const [reason, change] of [
    ['DISK NOSPACE', { disk: 'noSpace' }],
    ['DISK STUCK', { disk: 'stuck', syncStuckMs: 5_000 }],
    ['RAFT NO COMMIT', { uncommittedMs: 5_000 }],
  ] as const) {
    const ask = await withListener(t, { figures: { ...HEALTHY, ...change }, alarms: [] });
    t.equal(await ask('/health'), `503 {"health":"false","reason":"${reason}"}`);
    t.match(await ask('/health?exclude=NOSPACE'), reason === 'DISK STUCK' ? /^503/ : /^200/);
    for (const path of ['/health?serializable=true', '/livez']) t.match(await ask(path), /^200/);
  }
});

t.test('/health passes while a slow disk still completes writes in time', async (t) => {
  const figures = { ...HEALTHY, disk: 'stuck', syncStuckMs: 1_500, uncommittedMs: 1_500 } as const;
  const ask = await withListener(t, { figures, alarms: [] });
  t.match(await ask('/health'), /^200/);
});

t.test('/readyz of keelson etcd responds with 503 wherever etcd does', async (t) => {
  const cases = [
    ['non_learner', { figures: { ...HEALTHY, isLearner: true } }],
    ['data_corruption', { alarms: [{ kind: 'corrupt', memberId: '0000000000000001' }] }],
    ['linearizable_read', { readError: storeError('STORE_TIMEOUT', 'no quorum') }],
    ['linearizable_read', { figures: { ...HEALTHY, hasLeader: false } }],
  ] as const;
  for (const [name, change] of cases) {
    const ask = await withListener(t, {
      figures: HEALTHY,
      alarms: [],
      isEtcdMember: true,
      ...change,
    });
    t.match(await ask('/readyz'), new RegExp(`^503 .*\\[-]${name} failed`, 's'));
    t.equal(await ask(`/readyz?exclude=${name}`), '200 ok');
    t.equal((await ask('/readyz?exclude=leader')) === '200 ok', name === 'linearizable_read');
    t.equal(await ask('/livez'), '200 ok');
  }
  const alarms = [{ kind: 'noSpace', memberId: '0000000000000001' }] as const;
  const full = await withListener(t, { figures: HEALTHY, alarms, isEtcdMember: true });
  t.equal(await full('/readyz'), '200 ok');
  const learner = await withListener(t, { figures: cases[0][1].figures, alarms: [] });
  t.equal(
    await learner('/readyz'),
    '200 ok',
    'scripts wait for this before they promote a replica',
  );
});

t.test('a member with an incomplete state is alive, but not ready', async (t) => {
  for (const isEtcdMember of [false, true]) {
    const now = { figures: HEALTHY, alarms: [], isEtcdMember, mayServe: false };
    const ask = await withListener(t, now);
    t.match(await ask('/readyz'), /^503 .*\[-]state failed/s);
    for (const name of ['state', 'serializable_read', 'linearizable_read']) {
      t.match(await ask(`/readyz/${name}`), /^503 .*NOT SERVING CLIENTS YET/s, name);
    }
    t.match(await ask('/healthz'), /^500 /);
    t.match(await ask('/health'), /^503 /);
    for (const path of ['/livez', '/livez/serializable_read']) t.equal(await ask(path), '200 ok');
  }
});

t.test('health has named checks; only what a restart mends is asked by /livez', async (t) => {
  const now: Condition = { figures: HEALTHY, alarms: [] };
  const ask = await withListener(t, now);
  for (const path of ['/healthz', '/livez', '/readyz']) t.equal(await ask(path), '200 ok');
  t.equal(
    await ask('/healthz?verbose'),
    '200 [+]ping ok\n[+]leader ok\n[+]disk ok\n[+]state ok\nhealthz check passed',
  );
  t.equal(await ask('/version'), `200 {"keelson":"${packageVersion()}"}`);
  t.equal(await ask('/readyz/nonsense'), '404 404 page not found');
  const cases = [
    ['leader', { hasLeader: false }, 'no leader is known'],
    ['disk', { disk: 'stuck' }, 'WAL disk state is stuck'],
    ['state', { hasState: false }, 'waiting for the initial snapshot'],
  ] as const;
  for (const [name, change, problem] of cases) {
    now.figures = { ...HEALTHY, ...change };
    t.match(await ask('/readyz'), `[-]${name} failed`);
    t.equal(await ask(`/readyz/${name}`), `503 ${problem}`);
    t.equal(await ask(`/healthz/${name}`), `500 internal server error: ${problem}`);
    t.equal(await ask(`/readyz?exclude=${name}`), '200 ok');
    t.equal(await ask('/livez'), '200 ok', name);
  }
});

t.test('metrics have the names that etcd’s users know', async (t) => {
  const metrics = new ReplicaMetrics(new RealClock());
  const peer = { protocol: 'raft', peer: 'replica-2', sentBytes: 10, receivedBytes: 20 } as const;
  const roundTripsMs = [0.3];
  const link = {
    id: '00000000000000b2' as MemberId,
    address: '',
    isConnected: false,
    reason: '',
    queuedBytes: 0,
  };
  let droppedMessages = 4;
  const scrape = metrics.attach({
    replica: {
      figures: () => HEALTHY,
      peers: () => [{ ...link, droppedMessages }],
      status: () =>
        Promise.resolve({
          databaseBytes: 4_096,
          alarms: [{ kind: 'noSpace', memberId: '0000000000000001' }],
          rebuiltMs: 5_500,
        } as Partial<MemberStatus> as MemberStatus),
    },
    traffic: () => [
      { ...peer, roundTripsMs },
      { ...peer, protocol: 'snapshot', roundTripsMs: [] },
      { ...peer, protocol: 'kv', peer: 'apiserver', roundTripsMs: [] },
    ],
    memberId: '00000000000000a1',
  });
  metrics.onLogSync(0.003);
  metrics.onWrite()();
  for (const isHealthy of [true, false, true]) metrics.onHealth(isHealthy);
  for (const outcome of ['ok', 'ok', 'ok', 'deadlineExceeded'] as const) {
    const meter = metrics.etcdCalls.meterCall(KV.put, { 'client-api-version': '3.5' });
    meter.received(10);
    if (outcome === 'ok') meter.sent(7);
    meter.ended(outcome);
  }
  metrics.etcdCalls.meterCall(Watch.watch, {});
  metrics.etcdCalls.meterCall(Watch.watch, { 'client-api-version': '3.5.x' }).ended('cancelled');
  const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
  const watch = 'grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",grpc_method="Watch"';
  const withoutProcess = async (): Promise<string> =>
    (await scrape()).replace(/^process_.*\n/gm, '');
  const text = await withoutProcess();
  for (const line of [
    'etcd_server_has_leader 1',
    'etcd_server_is_leader 0',
    'keelson_raft_member_lag_entries{To="b2"} 7',
    'keelson_wal_retained_bytes 9',
    'keelson_store_index_bytes 131',
    'keelson_store_index_budget_bytes 1000',
    'etcd_server_leader_changes_seen_total 2',
    'etcd_server_proposals_committed_total 41',
    'etcd_server_proposals_applied_total 40',
    'etcd_server_proposals_pending 3',
    'etcd_server_proposals_failed_total 1',
    'etcd_mvcc_db_total_size_in_bytes 4096',
    'etcd_debugging_mvcc_current_revision 30',
    'etcd_debugging_mvcc_compact_revision 20',
    'etcd_debugging_mvcc_keys_total 6',
    'etcd_debugging_mvcc_watcher_total 5',
    'etcd_debugging_mvcc_slow_watcher_total 2',
    'etcd_server_quota_backend_bytes 8192',
    'etcd_server_health_success 2',
    'etcd_server_health_failures 1',
    'keelson_store_requests_total{kind="get",outcome="ok"} 8',
    'keelson_store_requests_total{kind="KV/Put",outcome="ok"} 3',
    'keelson_store_requests_total{kind="txn",outcome="STORE_NO_SPACE"} 1',
    'keelson_store_alarms{kind="noSpace"} 1',
    'keelson_store_alarms{kind="corrupt"} 0',
    'keelson_store_rebuilt_timestamp_seconds 5.5',
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0',
    'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1',
    'etcd_disk_backend_commit_duration_seconds_count 1',
    'etcd_network_peer_sent_bytes_total{To="replica-2"} 20',
    'etcd_network_peer_received_bytes_total{From="replica-2"} 40',
    'keelson_network_client_sent_bytes_total{client="apiserver"} 10',
    `grpc_server_started_total{${put}} 4`,
    `grpc_server_handled_total{${put},grpc_code="OK"} 3`,
    `grpc_server_handled_total{${put},grpc_code="DeadlineExceeded"} 1`,
    `grpc_server_handling_seconds_bucket{le="+Inf",${put}} 4`,
    `grpc_server_msg_sent_total{${put}} 3`,
    `grpc_server_started_total{${watch}} 2`,
    `grpc_server_handled_total{${watch},grpc_code="Canceled"} 1`,
    'etcd_server_client_requests_total{type="unary",client_api_version="3.5"} 4',
    'etcd_server_client_requests_total{type="stream",client_api_version="unknown"} 2',
    'etcd_network_client_grpc_received_bytes_total 40',
    'etcd_network_client_grpc_sent_bytes_total 21',
    'etcd_network_peer_round_trip_time_seconds_bucket{le="0.0002",To="replica-2"} 0',
    'etcd_network_peer_round_trip_time_seconds_bucket{le="0.0004",To="replica-2"} 1',
    'etcd_network_peer_sent_failures_total{To="00000000000000b2"} 4',
    'etcd_mvcc_db_total_size_in_use_in_bytes 4096',
    'keelson_raft_term 7',
    'etcd_debugging_mvcc_db_total_size_in_bytes 4096',
    'etcd_mvcc_put_total 12',
    'etcd_mvcc_delete_total 4',
    'etcd_server_version{server_version="3.6.0"} 1',
    'etcd_cluster_version{cluster_version="3.6"} 1',
    'etcd_server_id{server_id="a1"} 1',
    'etcd_network_active_peers{Local="a1",Remote="b2"} 0',
    `grpc_server_handled_total{${put},grpc_code="Unavailable"} 0`,
    'grpc_server_started_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Lease",grpc_method="LeaseKeepAlive"} 0',
  ]) {
    t.ok(text.split('\n').includes(line), line);
  }
  t.equal(await withoutProcess(), text, 'a second scrape adds nothing to totals');
  droppedMessages = 0;
  t.equal(await withoutProcess(), text, 'a total never falls');
});

t.test('the process metrics follow the process', { skip: process.platform !== 'linux' }, (t) => {
  const registry = new MetricsRegistry();
  addProcessMetrics(registry);
  const read = (name: string): number =>
    Number(new RegExp(`^process_${name} (.*)`, 'm').exec(registry.expose())?.[1]);
  const cpuSeconds = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1e6;
  const before = cpuSeconds();
  const shown = read('cpu_seconds_total');
  const after = cpuSeconds();
  t.ok(before - 0.01 <= shown && shown <= after + 0.01, `${before} <= ${shown} <= ${after}`);
  const open = read('open_fds');
  const files = Array.from({ length: 5 }, () => openSync('/dev/null', 'r'));
  t.equal(read('open_fds'), open + 5);
  for (const file of files) closeSync(file);
  t.equal(read('max_fds'), openFilesLimit());
  t.ok(Math.abs(Date.now() / 1_000 - process.uptime() - read('start_time_seconds')) < 5);
  t.ok(read('virtual_memory_bytes') > read('resident_memory_bytes'));
  t.end();
});

t.test('clients of etcd wait as all others do for a rebuilt state (R85)', async (t) => {
  // Who asks for a page asks nothing of the store.
  const kv = {};
  const replica = { gap: 'rebuilt', figures: () => HEALTHY, kv, clientMemory: new ClientMemory() };
  const face = new EtcdFace(new RealClock());
  const network = new WsNetwork({ security: { kind: 'plaintext' }, web: face });
  const listener = await network.listen('127.0.0.1:0', () => undefined);
  t.teardown(() => listener.close());
  face.begin({
    replica: replica as unknown as Replica,
    config: { clusterId: '00000000000000c1', memberId: '0000000000000001' },
    scheme: 'http',
    pages: () => Promise.resolve(undefined),
    clock: new RealClock(),
    random: new SeededRandom('face'),
    disk: undefined as never,
    logger: nullLogger,
  });
  const ask = async (): Promise<number> =>
    (await fetch(`http://${listener.address}/version`)).status;
  t.equal(await ask(), 503);
  replica.gap = 'awaitsAuthentication';
  t.equal(await ask(), 503);
  replica.gap = 'joining';
  t.equal(await ask(), 200, 'probes need the pages during a long transfer');
});
