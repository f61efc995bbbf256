/**
 * Storage and watch cache metrics (K23, K65). A list increments the counters of whichever served
 * it, the cache or the store.
 */
import type { Counter, Gauge, Histogram, MetricsRegistry } from '../../base/metrics';
import type { GroupResource } from '../machinery/object';

/** The counters of one API server. The first labels are those of {@link resourceLabels}. */
export interface StorageMetrics {
  /** Lists served by a range read of the store. */
  readonly storeLists: Counter;
  readonly storeFetched: Counter;
  readonly storeEvaluated: Counter;
  readonly storeReturned: Counter;
  /** Lists served by the watch cache; the last label is the index used, empty for none. */
  readonly cacheLists: Counter;
  readonly cacheFetched: Counter;
  readonly cacheReturned: Counter;
  readonly eventsReceived: Counter;
  readonly eventsDispatched: Counter;
  readonly initializations: Counter;
  /** Consistent reads by outcome (`success`: the cache was fresh in time) and fallback (K7). */
  readonly consistentReads: Counter;
  /** Watchers that were too slow (K20). */
  readonly terminatedWatchers: Counter;
  readonly initialEvents: Counter;
  /** Time until a cache was fresh enough for a read (K7, K8). */
  readonly freshnessWaits: Histogram;
  readonly objects: Gauge;
  readonly undecodable: Gauge;
  readonly historyCapacity: Gauge;
  readonly cacheRevision: Gauge;
}

/** kube-apiserver's buckets for the latency of requests, and of its own requests to the store. */
export const DURATION_BUCKETS: readonly number[] = [
  0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45,
  60,
];

const LABELS = ['group', 'resource'];

/** The values of the labels that all these metrics have. */
export function resourceLabels({ group, resource }: GroupResource): readonly [string, string] {
  return [group, resource];
}

/** Declares the metrics in a registry; once per API server. */
export function storageMetrics(registry: MetricsRegistry): StorageMetrics {
  const counter = (name: string, help: string, ...more: string[]): Counter =>
    registry.counter({ name: `apiserver_${name}`, help, labelNames: [...LABELS, ...more] });
  const gauge = (name: string, help: string): Gauge =>
    registry.gauge({ name, help, labelNames: LABELS });
  return {
    storeLists: counter('storage_list_total', 'Lists served by the store.'),
    storeFetched: counter('storage_list_fetched_objects_total', 'Objects read from the store.'),
    storeEvaluated: counter('storage_list_evaluated_objects_total', 'Objects a selector tested.'),
    storeReturned: counter('storage_list_returned_objects_total', 'Objects returned to clients.'),
    cacheLists: counter('cache_list_total', 'Lists served by the watch cache.', 'index'),
    cacheFetched: counter(
      'cache_list_fetched_objects_total',
      'Objects looked at in the watch cache.',
      'index',
    ),
    cacheReturned: counter(
      'cache_list_returned_objects_total',
      'Objects returned from the watch cache.',
    ),
    eventsReceived: counter('watch_cache_events_received_total', 'Events taken from the store.'),
    eventsDispatched: counter('watch_cache_events_dispatched_total', 'Events sent to watchers.'),
    initializations: counter('watch_cache_initializations_total', 'Times a cache was filled.'),
    consistentReads: counter(
      'watch_cache_consistent_read_total',
      'Consistent reads from the cache.',
      'success',
      'fallback',
    ),
    terminatedWatchers: counter('terminated_watchers_total', 'Slow watchers terminated.'),
    initialEvents: counter('init_events_total', 'Initial events sent to watchers.'),
    freshnessWaits: registry.histogram({
      name: 'apiserver_watch_cache_read_wait_seconds',
      help: 'Time until a cache was fresh.',
      labelNames: LABELS,
      buckets: DURATION_BUCKETS.filter((seconds) => seconds <= 3),
    }),
    objects: gauge('apiserver_resource_objects', 'Objects in the watch cache.'),
    undecodable: registry.gauge({
      name: 'keelson_undecodable_objects',
      help: 'Stored objects that the watch caches cannot decrypt or decode.',
      labelNames: [],
    }),
    historyCapacity: gauge('watch_cache_capacity', 'Events the history can hold.'),
    cacheRevision: gauge('apiserver_watch_cache_resource_version', 'Revision of the watch cache.'),
  };
}
