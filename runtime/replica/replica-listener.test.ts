/** Health and metrics of a replica, by what the replica says of itself; when its port serves. */
import t from 'tap';
import { RealClock, WsNetwork } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import type { MemberStatus, Revision } from '../../store';
import type { Replica, ReplicaFigures } from '../../store/replica';
import { EtcdFace } from './etcd-api';
import { packageVersion } from '../../base/node/package-info';
import { startReplicaListener } from './replica-listener';
import { ReplicaMetrics } from './replica-metrics';

const HEALTHY: ReplicaFigures = {
  term: 7,
  hasLeader: true,
  isLeader: false,
  isLearner: false,
  leaderChanges: 2,
  commitIndex: 41,
  appliedIndex: 40,
  proposalsPending: 3,
  proposalsFailed: 1,
  revision: 30 as Revision,
  compactRevision: 20 as Revision,
  keys: 6,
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

const none = (): Promise<string> => Promise.resolve('');

t.test('health has named checks; only what a restart mends is asked by /livez', async (t) => {
  let figures = HEALTHY;
  const listener = await startReplicaListener('127.0.0.1:0', {
    figures: () => figures,
    scrape: none,
  });
  t.teardown(() => listener.close());
  const ask = async (path: string): Promise<string> => {
    const response = await fetch(`http://${listener.address}${path}`);
    return `${response.status} ${(await response.text()).trim()}`;
  };
  for (const path of ['/healthz', '/livez', '/readyz']) t.equal(await ask(path), '200 ok');
  t.equal(
    await ask('/healthz?verbose'),
    '200 [+]ping ok\n[+]leader ok\n[+]disk ok\n[+]state ok\nhealthz check passed',
  );
  t.equal(await ask('/version'), `200 {"keelson":"${packageVersion()}"}`);
  t.equal(await ask('/readyz/nonsense'), '404 not found');
  const cases = [
    ['leader', { hasLeader: false }, 'no leader is known'],
    ['disk', { disk: 'stuck' }, 'WAL disk state is stuck'],
    ['state', { hasState: false }, 'waiting for the initial snapshot'],
  ] as const;
  for (const [name, change, problem] of cases) {
    figures = { ...HEALTHY, ...change };
    t.match(await ask('/readyz'), `[-]${name} failed`);
    t.equal(await ask(`/readyz/${name}`), `500 internal server error: ${problem}`);
    t.equal(await ask(`/readyz?exclude=${name}`), '200 ok');
    t.equal(await ask('/livez'), '200 ok', name);
  }
});

t.test('metrics have the names that etcd’s users know', async (t) => {
  const metrics = new ReplicaMetrics(new RealClock());
  const peer = { protocol: 'raft', peer: 'replica-2', sentBytes: 10, receivedBytes: 20 } as const;
  const scrape = metrics.attach({
    replica: {
      figures: () => HEALTHY,
      status: () =>
        Promise.resolve({
          databaseBytes: 4_096,
          alarms: [{ kind: 'noSpace', memberId: '0000000000000001' }],
          rebuiltMs: 5_500,
        } as Partial<MemberStatus> as MemberStatus),
    },
    etcdAnswers: () => [{ kind: 'KV/Put', outcome: 'ok', count: 3 }],
    traffic: () => [
      peer,
      { ...peer, protocol: 'snapshot' },
      { ...peer, protocol: 'kv', peer: 'apiserver' },
    ],
    residentBytes: () => 99,
  });
  metrics.onLogSync(0.003);
  metrics.onWrite()();
  const text = await scrape();
  for (const line of [
    'etcd_server_has_leader 1',
    'etcd_server_is_leader 0',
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
    'keelson_raft_term 7',
    'process_resident_memory_bytes 99',
  ]) {
    t.ok(text.split('\n').includes(line), line);
  }
  t.equal(await scrape(), text, 'a second scrape adds nothing to totals');
});

t.test('clients of etcd wait as all others do for a rebuilt state (R85)', async (t) => {
  // Who asks for a page asks nothing of the store.
  const kv = { as: () => kv };
  const replica = { mayServe: false, figures: () => HEALTHY, kv };
  const face = new EtcdFace();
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
  });
  const ask = async (): Promise<number> =>
    (await fetch(`http://${listener.address}/version`)).status;
  t.equal(await ask(), 503);
  replica.mayServe = true;
  t.equal(await ask(), 200);
});
