/** Keeps `/metrics` from growing with every CRD that was ever served. */
import type { MetricsRegistry } from '../../../base/metrics';
import type { GroupResource } from '../../machinery/object';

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
  const qualified = new Set(served.map(({ group, resource }) => `${resource}.${group}`));
  const groups = new Set(served.map(({ group }) => group));
  // Node port claims have storage metrics, but are not an API resource.
  const names = new Set(['nodeports', ...served.map(({ resource }) => resource)]);
  metrics.removeSeries((name, { labels, value }) => {
    const { group, resource = '', type = '', crd_name: crdName } = labels;
    if (crdName !== undefined) return !qualified.has(crdName);
    // Store requests for a custom resource are labelled with its group.
    if (name === 'etcd_request_duration_seconds') return type.includes('.') && !groups.has(type);
    if (!name.startsWith('apiserver_') || resource === '') return false;
    // A watch that is still closing would take a removed gauge below zero.
    if (name === 'apiserver_longrunning_requests' && value !== 0) return false;
    return group === undefined ? !names.has(resource) : !qualified.has(`${resource}.${group}`);
  });
}
