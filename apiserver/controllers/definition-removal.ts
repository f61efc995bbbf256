/**
 * Deletes the objects of a CRD that is being deleted, then removes the CRD's finalizer (K87, K89).
 * Otherwise the objects would stay in the store and reappear with the next CRD of that name.
 *
 *   definition marked ─► delete all objects ─► any left? ── no ──► finalizer removed ─► gone
 *                              ▲                  │ yes, with finalizers of their own
 *                              └── one is gone ◄──┘
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { hasCondition } from '../crd/schema';
import type { Loopback } from '../loopback';
import { isJsonObject } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { DEFINITION_FINALIZER, isDefinitionResource, type ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { collectionPath, laneOf, UNCONVERTED, type ResourceTable } from './resource-table';
import { WorkQueue } from './framework';

/** Dependencies of the `definition-removal` controller. */
export interface DefinitionRemovalOptions {
  readonly client: Pick<Loopback, 'send'>;
  readonly resources: ResourceTable;
  readonly clock: Clock;
  readonly logger: Logger;
}

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const WORKERS = 5;
/** Objects are often deleted in bursts, so one delayed check covers a whole burst. */
const LOOK_AGAIN_MS = 50;

/** The `definition-removal` controller. */
export class DefinitionRemoval implements Controller {
  readonly #client: Pick<Loopback, 'send'>;
  readonly #resources: ResourceTable;
  readonly #queue: WorkQueue;
  /** CRDs that wait for their objects' finalizers, or for their resource to be served. */
  readonly #held = new Set<string>();

  constructor({ client, resources, clock, logger }: DefinitionRemovalOptions) {
    this.#client = client;
    this.#resources = resources;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#empty(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  /** CRDs and all custom resources. */
  concerns(resource: ResourceDefinition): boolean {
    return isDefinitionResource(resource) || resource.custom !== undefined;
  }

  changed(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    if (!isDefinitionResource(resource) || metadata.deletionTimestamp === undefined) return;
    this.#queue.add(metadata.name ?? '');
  }

  deleted({ resource, group }: ResourceDefinition): void {
    const name = `${resource}.${group}`;
    if (this.#held.has(name)) this.#queue.addAfter(name, LOOK_AGAIN_MS);
  }

  listed({ resource, group }: ResourceDefinition): void {
    const name = `${resource}.${group}`;
    if (this.#held.has(name)) this.#queue.add(name);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #empty(name: string, signal: AbortSignal): Promise<void> {
    this.#held.delete(name);
    const definition = await this.#read(name, signal);
    const { metadata } = definition;
    const finalizers = metadata.finalizers ?? [];
    const isWaiting = finalizers.includes(DEFINITION_FINALIZER);
    if (metadata.deletionTimestamp === undefined || !isWaiting) return;
    const resource = this.#resources
      .all()
      .find((each) => each.custom !== undefined && `${each.resource}.${each.group}` === name);
    // Objects may exist that this server cannot reach, at least not yet.
    if (resource === undefined && hasCondition(definition, 'Established')) {
      this.#held.add(name);
      return;
    }
    await this.#queue.moveToLane(name, resource && laneOf([resource]));
    // Without a resource it was never established: there cannot be objects.
    if (resource !== undefined && !(await this.#deleteObjects(resource, signal))) {
      this.#held.add(name);
      return;
    }
    const { resourceVersion = '' } = metadata;
    const others = finalizers.filter((each) => each !== DEFINITION_FINALIZER);
    const body = { metadata: { resourceVersion, finalizers: others } };
    await this.#client.send({ method: 'PATCH', path: `${DEFINITIONS}/${name}`, body, signal });
  }

  async #read(name: string, signal: AbortSignal): Promise<KubernetesObject> {
    try {
      const path = `${DEFINITIONS}/${name}`;
      return (await this.#client.send({ method: 'GET', path, signal })) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return { metadata: {} };
      throw error;
    }
  }

  /** Deletes all objects, namespace by namespace. Returns true if none is left. */
  async #deleteObjects(resource: ResourceDefinition, signal: AbortSignal): Promise<boolean> {
    const objects = await this.#list(resource, signal);
    const namespaces = new Set(objects.map(({ metadata }) => metadata.namespace ?? ''));
    for (const namespace of namespaces) {
      const path = collectionPath(resource, namespace);
      await this.#client.send({ method: 'DELETE', path, query: { unadmitted: 'true' }, signal });
    }
    return objects.length === 0 || (await this.#list(resource, signal)).length === 0;
  }

  async #list(
    resource: ResourceDefinition,
    signal: AbortSignal,
  ): Promise<readonly KubernetesObject[]> {
    const path = collectionPath(resource);
    const list = await this.#client.send({ method: 'GET', path, query: UNCONVERTED, signal });
    return isJsonObject(list) ? (list['items'] as readonly KubernetesObject[]) : [];
  }
}
