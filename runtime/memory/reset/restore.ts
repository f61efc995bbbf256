/**
 * Returns a running server to an earlier state by writing the difference as new revisions, below
 * admission and finalizers. Caches, RBAC, CRD serving and clients all learn of it through their
 * watches. Rewinding the store instead would make a watch miss events silently.
 */
import type { ControlParts } from '../../../apiserver/control';
import { collectionPath } from '../../../apiserver/controllers';
import type { MemoryStore } from '../memory-store';
import type { SoleLeader } from '../sole-leader';
import { changesBetween, type Changes, type State } from './changes';

/** The parts of the server that a restore works on. */
export interface RestoreDependencies extends ControlParts {
  readonly store: MemoryStore;
  readonly leader: SoleLeader;
}

const CRDS = 'apiextensions.k8s.io/customresourcedefinitions';

/** Makes the store equal to `target`. Call it when no controller is in the middle of a write. */
export async function restore(server: RestoreDependencies, target: State): Promise<void> {
  const { store, leader } = server;
  const plan = async (): Promise<Changes> => changesBetween((await store.read()).state, target);
  const changes = await plan();
  if (changes.creates.size === 0 && doomedCollections(server, changes).length === 0) {
    await store.write(changes.deletes, changes.updates);
    return;
  }
  // Controllers take a deleted uid for gone for good, and must not act on a partial reset.
  await leader.whilePaused(async () => {
    await emptyCollections(server, changes);
    const { deletes, updates, creates } = await plan();
    await store.write(deletes, new Map([...updates, ...creates]));
  });
}

/** A custom resource whose CRD is to be deleted. */
interface DoomedCollection {
  readonly path: string;
  /** Of its objects that are to be deleted. */
  readonly keys: readonly string[];
}

function doomedCollections(
  { resources, keyPrefix }: RestoreDependencies,
  { deletes }: Changes,
): readonly DoomedCollection[] {
  const deleted = new Set(deletes);
  return resources
    .all()
    .filter(({ group, resource }) => deleted.has(`${keyPrefix}/${CRDS}/${resource}.${group}`))
    .map((resource) => ({
      path: collectionPath(resource),
      keys: deletes.filter((key) => key.startsWith(`${keyPrefix}/${resource.keySegment}/`)),
    }));
}

/** Deleting a CRD ends its watches for good, so they must have their DELETED events first. */
async function emptyCollections(server: RestoreDependencies, changes: Changes): Promise<void> {
  const { signal } = new AbortController();
  for (const { path, keys } of doomedCollections(server, changes)) {
    await server.store.write(keys, new Map());
    // A consistent list waits for the watch cache. An empty one calls no conversion webhook.
    const query = { labelSelector: 'none,!none' };
    await server.loopback.send({ method: 'GET', path, query, signal });
  }
}
