/** Deletes the objects that aggregated API servers hold in a namespace. */
import { isTrueAt, objectsAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import {
  apiVersionOf,
  type GroupVersionResource,
  type Json,
  type JsonObject,
} from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { AUTOMANAGED_LABEL, SIMULATED_REASON } from '../../registry';
import type { Client } from '../framework';
import { collectionPath, objectPath } from '../resource-table';
import type { RemainingContent } from './remaining-content';

/** A group version that an APIService hands to a backend. */
export type AggregatedVersion = Omit<GroupVersionResource, 'resource'>;

interface AggregatedResource extends GroupVersionResource {
  readonly verbs: readonly string[];
}

interface Deletion {
  readonly client: Client;
  readonly namespace: string;
}

const DELETE_OPTIONS = { kind: 'DeleteOptions', apiVersion: 'v1', propagationPolicy: 'Background' };

/** The group versions that namespace deletion waits for. */
export async function aggregatedVersions(client: Client): Promise<readonly AggregatedVersion[]> {
  const path = '/apis/apiregistration.k8s.io/v1/apiservices';
  const query = { labelSelector: `${AUTOMANAGED_LABEL}!=onstart` };
  return (await client.items(path, query))
    .filter(isAwaited)
    .map(({ spec }) => ({ group: textAt(spec, 'group'), version: textAt(spec, 'version') }));
}

/** A backend that is down may have objects. Only one of simulated Pods is known to have none. */
function isAwaited({ spec, status }: JsonObject): boolean {
  if (valueAt(spec, 'service') === undefined) return false;
  const available = objectsAt(status, 'conditions').find(({ type }) => type === 'Available');
  return textAt(available, 'reason') !== SIMULATED_REASON;
}

/** Deletes the objects of one group version, and records what is left or failed. */
export async function deleteAggregated(
  deletion: Deletion,
  version: AggregatedVersion,
  remaining: RemainingContent,
): Promise<void> {
  const resources = await deletableResources(deletion, version).catch(() => undefined);
  if (resources === undefined) remaining.undiscovered.push(apiVersionOf(version));
  for (const resource of resources ?? []) {
    await remaining.record(resource, async (left) =>
      (await deleteObjects(deletion, resource)).forEach(left),
    );
  }
}

async function deletableResources(
  { client }: Deletion,
  version: AggregatedVersion,
): Promise<readonly AggregatedResource[]> {
  const path = `/apis/${apiVersionOf(version)}`;
  return objectsAt(await client.send({ method: 'GET', path, mayProxy: true }), 'resources')
    .filter((each) => isTrueAt(each, 'namespaced'))
    .map((each) => ({ ...version, resource: textAt(each, 'name'), verbs: textsAt(each, 'verbs') }))
    .filter(({ resource, verbs }) => !resource.includes('/') && verbs.includes('delete'));
}

/** Returns the objects that are still there. */
async function deleteObjects(
  deletion: Deletion,
  resource: AggregatedResource,
): Promise<readonly JsonObject[]> {
  const { namespace } = deletion;
  const path = collectionPath(resource, namespace);
  const list = async (): Promise<readonly JsonObject[]> =>
    objectsAt(await send(deletion, 'GET', path), 'items');
  const isDeleted =
    resource.verbs.includes('deletecollection') &&
    (await send(deletion, 'DELETE', path)) !== undefined;
  for (const object of isDeleted ? [] : await list()) {
    const name = textAt(object, 'metadata', 'name');
    await send(deletion, 'DELETE', objectPath(resource, { namespace, name }));
  }
  return list();
}

/** Returns undefined if the backend lacks the object or the verb. */
async function send(
  { client }: Deletion,
  method: 'GET' | 'DELETE',
  path: string,
): Promise<Json | undefined> {
  const request = { method, path, mayProxy: true };
  try {
    return await client.send(method === 'GET' ? request : { ...request, body: DELETE_OPTIONS });
  } catch (error) {
    if (isApiError(error) && (error.code === 404 || error.code === 405)) return undefined;
    throw error;
  }
}
