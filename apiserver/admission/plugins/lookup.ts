/** Lookups for plugins, served from the watch cache. */
import type { KubernetesObject } from '../../machinery/object';
import { everything, type Storage } from '../../storage';

/**
 * The object at a path. The cache may lag behind a create that was just acknowledged, so a miss is
 * retried as a consistent read.
 */
export async function find(
  storage: Pick<Storage, 'get'>,
  path: string,
): Promise<KubernetesObject | undefined> {
  if (path === '') return undefined;
  const stored =
    (await storage.get(path, { kind: 'any' })) ?? (await storage.get(path, { kind: 'consistent' }));
  return stored?.object;
}

/** All objects that the cache knows, in one namespace or everywhere. */
export async function findAll(
  storage: Pick<Storage, 'list'>,
  namespace?: string,
): Promise<readonly KubernetesObject[]> {
  const { items } = await storage.list({
    scope: { namespace, name: undefined },
    freshness: { kind: 'any' },
    predicate: everything,
    limit: 0,
    continueToken: undefined,
  });
  return items.map(({ object }) => object);
}
