/**
 * Returns a running server to an earlier state by writing the difference as new revisions, below
 * admission and finalizers. Caches, RBAC, CRD serving and clients all learn of it through their
 * watches. Rewinding the store instead would make a watch miss events silently.
 */
import type { ControlParts } from '../../../apiserver/control';
import { wholeList, type ListRequest } from '../../../apiserver/storage';
import type { ClusterClock } from '../clock/cluster-clock';
import type { MemoryStore } from '../../../runtime/library/api/memory-store';
import type { SoleLeader } from '../sole-leader';
import {
  changesBetween,
  type Changes,
  type State,
} from '../../../runtime/library/api/state-changes';

export interface RestoreDependencies extends ControlParts {
  readonly store: MemoryStore;
  readonly leader: SoleLeader;
  readonly clusterClock: ClusterClock;
}

export interface RestoreTarget {
  readonly state: State;
  /** How far the cluster's clock is to be ahead of real time. */
  readonly leadMs: number;
  /** Must be true if the lead changes, or a controller may be in the middle of a write. */
  readonly mustRestart: boolean;
}

const CRDS = 'apiextensions.k8s.io/customresourcedefinitions';

const CONSISTENT_LIST: ListRequest = { ...wholeList({ kind: 'consistent' }), limit: 1 };

/** Makes the store and the clock equal to `target`. */
export async function restore(server: RestoreDependencies, target: RestoreTarget): Promise<void> {
  const { store, leader, clusterClock } = server;
  const plan = async (): Promise<Changes> =>
    changesBetween((await store.read()).state, target.state);
  const changes = await plan();
  const prefixes = doomedPrefixes(server, changes);
  const custom = changes.deletes.filter((key) => prefixes.some((each) => key.startsWith(each)));
  if (!target.mustRestart && changes.creates.size === 0 && custom.length === 0) {
    await store.write(changes.deletes, changes.updates);
    return;
  }
  // Controllers take a deleted uid for gone for good, and must not act on a partial reset.
  await leader.whilePaused(async () => {
    // The time that is taken back must not count towards any TTL.
    if (target.leadMs !== clusterClock.position.leadMs) await store.renewLeases();
    clusterClock.setLead(target.leadMs);
    // Deleting a CRD ends its watches for good, so they must have their DELETED events first.
    if (custom.length > 0) {
      await store.write(custom, new Map());
      await drainCaches(server, prefixes);
    }
    const { deletes, updates, creates } = await plan();
    await store.write(deletes, new Map([...updates, ...creates]));
  });
}

/** The key prefixes of the custom resources whose CRD is to be deleted. */
function doomedPrefixes(
  { keyPrefix }: RestoreDependencies,
  { deletes }: Changes,
): readonly string[] {
  const crds = `${keyPrefix}/${CRDS}/`;
  return deletes
    .filter((key) => key.startsWith(crds))
    .map((key) => {
      const [plural = '', ...group] = key.slice(crds.length).split('.');
      return `${keyPrefix}/${group.join('.')}/${plural}/`;
    });
}

/** Resolves when the watch caches of these prefixes have queued all events for their watchers. */
async function drainCaches(
  { storages, keyPrefix }: RestoreDependencies,
  prefixes: readonly string[],
): Promise<void> {
  const caches = storages
    .readyCaches()
    .filter(({ resource: { group, resource } }) =>
      prefixes.includes(`${keyPrefix}/${group}/${resource}/`),
    );
  await Promise.all(caches.map((cache) => cache.list(CONSISTENT_LIST)));
}
