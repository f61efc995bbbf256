/** Lookups for plugins, served from the watch cache. */
import type { KubernetesObject } from '../../machinery/object';
import { decodableList, wholeList, type Storage, type StoredList } from '../../storage';

/**
 * The object at a path. The cache may lag behind a create that was just acknowledged, so a miss is
 * retried as a consistent read.
 */
export function find(
  storage: Pick<Storage, 'get'>,
  path: string,
): Promise<KubernetesObject | undefined> {
  if (path === '') return Promise.resolve(undefined);
  const confirm = async (): Promise<KubernetesObject | undefined> =>
    (await storage.get(path, { kind: 'consistent' }))?.object;
  return storage.get(path, { kind: 'any' }).then((cached) => cached?.object ?? confirm());
}

/** The decodable objects that the cache knows, in one namespace or everywhere, not yet parsed. */
export function listAll(storage: Pick<Storage, 'list'>, namespace?: string): Promise<StoredList> {
  return storage.list(decodableList({ kind: 'any' }, namespace));
}

/** The decodable classes of a cluster, such as its PriorityClasses. */
export function findClasses(storage: Pick<Storage, 'list'>): Promise<readonly KubernetesObject[]> {
  return listAll(storage).then(parsed);
}

/** The cached objects of a namespace. An undecodable one fails the call: it may hold a limit. */
export function findAll(
  storage: Pick<Storage, 'list'>,
  namespace: string,
): Promise<readonly KubernetesObject[]> {
  return storage.list(wholeList({ kind: 'any' }, namespace)).then(parsed);
}

function parsed({ items }: StoredList): readonly KubernetesObject[] {
  return items.map(({ object }) => object);
}
