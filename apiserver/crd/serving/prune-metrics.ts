/** Keeps `/metrics` from growing with every CRD that was ever served. */
import type { MetricsRegistry } from '../../../base/metrics';
import { groupResourceName, type GroupResource } from '../../machinery/object';

/**
 * Returns a function to call whenever a CRD changes. Pruning reads every series, so it waits for a
 * scrape, or without one for as many changes as there were resources.
 */
export function metricsPruner(
  metrics: MetricsRegistry,
  served: () => readonly GroupResource[],
): () => void {
  let changes = 0;
  let changesMax = served().length;
  const pruneIfChanged = (): void => {
    if (changes === 0) return;
    changes = 0;
    changesMax = served().length;
    prune(metrics, served());
  };
  metrics.beforeScrape(pruneIfChanged);
  return () => {
    if (++changes >= changesMax) pruneIfChanged();
  };
}

/** Removes the server's series of resources that are not in `served`. */
function prune(metrics: MetricsRegistry, served: readonly GroupResource[]): void {
  // Node port claims have storage metrics, but are not an API resource.
  const names = new Set(['nodeports', ...served.map(groupResourceName)]);
  metrics.removeSeries((name, { labels, value }) => {
    const { group = '', resource = '', crd_name: crdName } = labels;
    if (crdName !== undefined) return !names.has(crdName);
    if (!/^(apiserver|etcd|watch_cache)_/.test(name) || resource === '') return false;
    // A watch that is still closing would take a removed gauge below zero.
    if (name === 'apiserver_longrunning_requests' && value !== 0) return false;
    return !names.has(groupResourceName({ group, resource }));
  });
}
