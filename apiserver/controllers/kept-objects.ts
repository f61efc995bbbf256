/**
 * Maintains the objects that a cluster relies on and that only the API server creates. Missing ones
 * are created, and modified ones are restored (K73, K87). Per-namespace objects are created as soon
 * as a namespace appears (T23).
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isJsonArray, isJsonObject, sameJson } from '../machinery/json';
import {
  groupResourceName,
  type GroupResource,
  type Json,
  type KubernetesObject,
} from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { KeptObject, ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { collectionPath, objectPath } from './resource-table';
import { WorkQueue } from './framework';

/** Dependencies of the `kept-objects` controller, and the objects that it maintains. */
export interface KeptObjectsOptions {
  readonly client: Loopback;
  readonly objects: readonly KeptObject[];
  readonly clock: Clock;
  readonly logger: Logger;
}

const WORKERS = 10;

/** Keeps a list of objects, in one namespace or in all that are active. */
export class KeptObjects implements Controller {
  readonly #client: Loopback;
  readonly #objects: ReadonlyMap<string, KeptObject>;
  readonly #active = new Set<string>();
  readonly #queue: WorkQueue;

  constructor({ client, objects, clock, logger }: KeptObjectsOptions) {
    this.#client = client;
    this.#objects = new Map(objects.map((each) => [idOf(each, each.object), each]));
    const work = (key: string, signal: AbortSignal): Promise<void> => this.#keep(key, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    const name = groupResourceName(resource);
    const isKept = [...this.#objects.values()].some((each) => groupResourceName(each) === name);
    return isKept || name === 'namespaces';
  }

  changed(resource: ResourceDefinition, object: KubernetesObject): void {
    const { name = '', namespace = '', deletionTimestamp } = object.metadata;
    if (groupResourceName(resource) !== 'namespaces') {
      const kept = this.#objects.get(idOf(resource, object));
      if (kept !== undefined && !includes(object, kept.object)) this.#add(kept, namespace);
    } else if (deletionTimestamp !== undefined) {
      this.#active.delete(name);
    } else if (!this.#active.has(name)) {
      this.#active.add(name);
      for (const kept of this.#objects.values()) this.#add(kept, name);
    }
  }

  deleted(resource: ResourceDefinition, object: KubernetesObject): void {
    const { name = '', namespace = '' } = object.metadata;
    if (groupResourceName(resource) === 'namespaces') this.#active.delete(name);
    const kept = this.#objects.get(idOf(resource, object));
    if (kept !== undefined) this.#add(kept, namespace);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  #add(kept: KeptObject, namespace: string): void {
    const wanted = kept.object.metadata.namespace ?? namespace;
    if (wanted === namespace) this.#queue.add(`${namespace} ${idOf(kept, kept.object)}`);
  }

  async #keep(key: string, signal: AbortSignal): Promise<void> {
    const [namespace = '', id = ''] = key.split(' ');
    const kept = this.#objects.get(id);
    if (kept === undefined || !this.#active.has(namespace)) return;
    await keepObject(this.#client, kept, namespace, signal);
  }
}

/** Creates the object if it is missing, and restores its content if that was changed. */
export async function keepObject(
  client: Loopback,
  kept: KeptObject,
  namespace: string,
  signal: AbortSignal,
): Promise<void> {
  const { object } = kept;
  const path = objectPath(kept, { ...object.metadata, namespace });
  try {
    // A cached read is enough: if it is stale, the write finds out.
    const query = { resourceVersion: '0' };
    const current = await client.send({ method: 'GET', path, query, signal });
    if (includes(current, object)) return;
    await client.send({ method: 'PATCH', path, body: object, signal });
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    await create(client, collectionPath(kept, namespace), kept.initial ?? object, signal);
  }
}

async function create(
  client: Loopback,
  path: string,
  object: KubernetesObject,
  signal: AbortSignal,
): Promise<void> {
  try {
    await client.send({ method: 'POST', path, body: object, signal });
  } catch (error) {
    // Another server created it first, or the namespace has just started terminating.
    const isSettled = isApiError(error, 'AlreadyExists') || isApiError(error, 'Forbidden');
    if (!isSettled) throw error;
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
