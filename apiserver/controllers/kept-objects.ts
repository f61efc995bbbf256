/**
 * Maintains the objects that a cluster relies on and that only the API server creates. Missing ones
 * are created, and modified ones are restored (K73, K87). Per-namespace objects are created as soon
 * as a namespace appears (T23).
 */
import { listAt, textAt } from '../machinery/fields';
import { isJsonArray, isJsonObject, sameJson } from '../machinery/json';
import {
  groupResourceName,
  type GroupResource,
  type Json,
  type KubernetesObject,
} from '../machinery/object';
import { isApiError } from '../machinery/status';
import { homeOf, type KeptObject, type ResourceDefinition } from '../registry';
import {
  NAMESPACES,
  watchChanges,
  type Client,
  type Controller,
  type ControllerContext,
} from './framework';
import { collectionPath, objectPath } from './resource-table';

/** The `kept-objects` controller. A key is a namespace, a space and the id of a kept object. */
export function keptObjects(
  { client, lister, queue }: ControllerContext,
  options: { readonly keptObjects: readonly KeptObject[] },
): Controller {
  const objects = new Map(options.keptObjects.map((each) => [idOf(each, each.object), each]));
  const resources = new Set(options.keptObjects.map(groupResourceName));
  const check = (resource: ResourceDefinition, object: KubernetesObject, isGone: boolean): void => {
    const id = idOf(resource, object);
    const kept = objects.get(id);
    if (kept === undefined || (!isGone && includes(object, kept.object))) return;
    queue.add(`${object.metadata.namespace ?? homeOf(kept) ?? ''} ${id}`);
  };
  return {
    watches: [
      watchChanges(NAMESPACES, (previous, current) =>
        current && !previous
          ? [...objects.keys()].map((id) => `${current.metadata.name} ${id}`)
          : [],
      ),
    ],
    observes: {
      concerns: (resource) => resources.has(groupResourceName(resource)),
      changed: (resource, object) => check(resource, object, false),
      deleted: (resource, object) => check(resource, object, true),
    },
    workers: 10,
    async reconcile(key) {
      const [name = '', id = ''] = key.split(' ');
      const kept = objects.get(id) as KeptObject;
      const namespace = lister(NAMESPACES).get(name);
      if (namespace === undefined || namespace.metadata.deletionTimestamp !== undefined) return;
      if ((homeOf(kept) ?? name) === name) await keepObject(client, kept, name);
    },
  };
}

/** Creates the object if it is missing, and restores its content if that was changed. */
export async function keepObject(client: Client, kept: KeptObject, home: string): Promise<void> {
  const namespace = kept.isClusterScoped === true ? '' : home;
  const { object, readyMessage: message } = kept;
  const path = objectPath(kept, { ...object.metadata, namespace });
  let current: Json | undefined;
  try {
    // A cached read is enough: if it is stale, the write finds out.
    const query = { resourceVersion: '0' };
    current = await client.send({ method: 'GET', path, query });
    if (!includes(current, object)) await client.send({ method: 'PATCH', path, body: object });
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    current = await create(client, collectionPath(kept, namespace), kept.initial ?? object);
  }
  if (!message || !current || listAt(current, 'status', 'conditions').length > 0) return;
  const lastTransitionTime = textAt(current, 'metadata', 'creationTimestamp');
  const conditions = [{ type: 'Ready', status: 'True', reason: '', message, lastTransitionTime }];
  await client.send({ method: 'PATCH', path: `${path}/status`, body: { status: { conditions } } });
}

async function create(
  client: Client,
  path: string,
  object: KubernetesObject,
): Promise<Json | undefined> {
  try {
    return await client.send({ method: 'POST', path, body: object });
  } catch (error) {
    // Another server created it first, or the namespace has just started terminating.
    const isSettled = isApiError(error, 'AlreadyExists') || isApiError(error, 'Forbidden');
    if (isSettled) return undefined;
    // A Service is rejected for its address before its name is found to be taken.
    const own = `${path}/${object.metadata.name ?? ''}`;
    if (isApiError(error, 'Invalid') && (await exists(client, own))) return undefined;
    throw error;
  }
}

async function exists(client: Client, path: string): Promise<boolean> {
  try {
    await client.send({ method: 'GET', path });
    return true;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return false;
    throw error;
  }
}

function idOf({ group, resource }: GroupResource, { metadata }: KubernetesObject): string {
  return `${group}/${resource}/${metadata.name ?? ''}`;
}

/** Whether a value contains all the wanted fields. Extra fields, such as defaults, are ignored. */
function includes(value: Json | undefined, wanted: Json | undefined): boolean {
  if (isJsonObject(wanted)) {
    if (!isJsonObject(value)) return false;
    return Object.entries(wanted).every(([name, each]) => includes(value[name], each));
  }
  if (isJsonArray(wanted)) {
    if (!isJsonArray(value) || value.length !== wanted.length) return false;
    return wanted.every((each, i) => includes(value[i], each));
  }
  return sameJson(value, wanted);
}
