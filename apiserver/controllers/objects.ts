/** Consistent reads through the loopback client, and what controllers look up in the results. */
import type { Loopback, LoopbackRequest } from '../loopback';
import { isTrueAt, objectsAt } from '../machinery/fields';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';

/** Returns the object at a URL path, or undefined if there is none. */
export async function getObject(
  client: Loopback,
  path: string,
  signal: AbortSignal,
): Promise<KubernetesObject | undefined> {
  try {
    return (await client.send({ method: 'GET', path, signal })) as KubernetesObject;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

/** Returns the items of a collection. */
export async function listObjects(
  client: Loopback,
  request: Pick<LoopbackRequest, 'path' | 'query' | 'signal'>,
): Promise<readonly KubernetesObject[]> {
  const list = await client.send({ ...request, method: 'GET' });
  return objectsAt(list, 'items') as readonly KubernetesObject[];
}

/** Whether a Pod or Node has the condition Ready. */
export function isReady(object: KubernetesObject): boolean {
  return objectsAt(object, 'status', 'conditions').some(
    ({ type, status }) => type === 'Ready' && status === 'True',
  );
}

/** Returns the owner reference that is marked as the object's controller. */
export function controllerOf(object: KubernetesObject): JsonObject | undefined {
  const owners = objectsAt(object, 'metadata', 'ownerReferences');
  return owners.find((owner) => isTrueAt(owner, 'controller'));
}
