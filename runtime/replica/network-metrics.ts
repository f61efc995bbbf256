/** The metrics of a replica's links to its peers and to native clients. */
import type { MetricsRegistry } from '../../base/metrics';
import type { Traffic } from '../../base/node';
import type { Replica } from '../../store/replica';

type PeerStatuses = ReturnType<Replica['peers']>;

/** From 0.1 ms to 3.3 s, each bound twice the one before, as in etcd. */
const ROUND_TRIP_BUCKETS = Array.from({ length: 16 }, (_, i) => 0.0001 * 2 ** i);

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

/** etcd prints an ID without leading zeros. */
export function asEtcdId(memberId: string): string {
  return memberId.replace(/^0+(?=.)/, '');
}

/** Declares the metrics, and returns the function that updates them before a scrape. */
export function networkMetrics(
  registry: MetricsRegistry,
  memberId: string,
): (traffic: readonly Traffic[], peers: PeerStatuses) => void {
  const bytes = TRAFFIC.map(({ name, help, label, isOfMembers, read }) => ({
    isOfMembers,
    read,
    metric: registry.counter({ name, help, labelNames: [label] }),
  }));
  const roundTrips = registry.histogram({
    name: 'etcd_network_peer_round_trip_time_seconds',
    help: 'Round trip time of pings to other members, by member name.',
    labelNames: ['To'],
    buckets: ROUND_TRIP_BUCKETS,
  });
  const failures = registry.counter({
    name: 'etcd_network_peer_sent_failures_total',
    help: 'Raft messages that could not be sent, by member ID.',
    labelNames: ['To'],
  });
  const active = registry.gauge({
    name: 'etcd_network_active_peers',
    help: '1 if this member is connected to another, by member ID.',
    labelNames: ['Local', 'Remote'],
  });
  const members = registry.gauge({
    name: 'keelson_raft_members',
    help: 'Members of the cluster as this one knows it, including learners.',
  });
  const dropped = new Map<string, number>();
  return (traffic, peers) => {
    for (const { metric, isOfMembers, read } of bytes) {
      for (const [peer, total] of totalsOf(traffic, isOfMembers, read)) metric.set([peer], total);
    }
    for (const { peer, roundTripsMs } of traffic) {
      for (const ms of roundTripsMs.splice(0)) roundTrips.observe([peer], ms / 1_000);
    }
    members.set([], peers.length + 1);
    // A removed member must not look unreachable.
    registry.removeSeries((name) => name === 'etcd_network_active_peers');
    for (const { id, droppedMessages, isConnected } of peers) {
      active.set([asEtcdId(memberId), asEtcdId(id)], Number(isConnected));
      // The transport counts from zero again when a member's address changes.
      failures.increment([id], Math.max(0, droppedMessages - (dropped.get(id) ?? 0)));
      dropped.set(id, droppedMessages);
    }
  };
}

/** Sums either the clients' traffic, or the members' over all protocols, including snapshots. */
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
