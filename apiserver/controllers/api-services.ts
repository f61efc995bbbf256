/**
 * Registers APIServices for custom resources (k8s: crdregistration). One is created with the first
 * CRD that serves a group version, and deleted with the last. APIServices that others created are
 * left alone.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isTrueAt, objectsAt, textAt } from '../machinery/fields';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import {
  apiServiceName,
  AUTOMANAGED_LABEL,
  customApiService,
  isDefinitionResource,
  type ResourceDefinition,
} from '../registry';
import type { Controller } from './controller';
import { collectionPath, objectPath } from './resource-table';
import { WorkQueue } from './framework';

/** Dependencies of the `api-services` controller. */
export interface ApiServicesOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
}

const SERVICES = { group: 'apiregistration.k8s.io', version: 'v1', resource: 'apiservices' };

/** The `api-services` controller. */
export class ApiServices implements Controller {
  readonly #client: Loopback;
  readonly #queue: WorkQueue;
  /** By CRD uid: the APIServices that the CRD needs, keyed by name. */
  readonly #served = new Map<string, ReadonlyMap<string, KubernetesObject>>();

  constructor({ client, clock, logger }: ApiServicesOptions) {
    this.#client = client;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#settle(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: 1, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    return isDefinitionResource(resource) || resource.resource === SERVICES.resource;
  }

  changed(resource: ResourceDefinition, object: KubernetesObject): void {
    const { name = '', uid = '', labels } = object.metadata;
    if (!isDefinitionResource(resource)) {
      if (labels?.[AUTOMANAGED_LABEL] === 'true') this.#queue.add(name);
      return;
    }
    const before = this.#served.get(uid);
    const served = servedBy(object);
    this.#served.set(uid, served);
    for (const each of [...(before?.keys() ?? []), ...served.keys()]) this.#queue.add(each);
  }

  deleted(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    if (isDefinitionResource(resource)) this.#forget(metadata.uid ?? '');
    else this.#queue.add(metadata.name ?? '');
  }

  listed(resource: ResourceDefinition, uids: ReadonlySet<string>): void {
    if (!isDefinitionResource(resource)) return;
    for (const uid of [...this.#served.keys()]) if (!uids.has(uid)) this.#forget(uid);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  #forget(uid: string): void {
    const served = this.#served.get(uid);
    this.#served.delete(uid);
    for (const name of served?.keys() ?? []) this.#queue.add(name);
  }

  async #settle(name: string, signal: AbortSignal): Promise<void> {
    const wanted = [...this.#served.values()].map((each) => each.get(name)).find(Boolean);
    const path = objectPath(SERVICES, { name });
    const present = await this.#find(path, signal);
    if (wanted !== undefined && present === undefined) {
      const body = wanted;
      await this.#client.send({ method: 'POST', path: collectionPath(SERVICES), body, signal });
    }
    const isOurs = present?.metadata.labels?.[AUTOMANAGED_LABEL] === 'true';
    if (wanted === undefined && isOurs) {
      const body = { preconditions: { uid: present.metadata.uid } };
      await this.#client.send({ method: 'DELETE', path, body, signal });
    }
  }

  async #find(path: string, signal: AbortSignal): Promise<KubernetesObject | undefined> {
    try {
      return (await this.#client.send({ method: 'GET', path, signal })) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }
}

function servedBy(definition: KubernetesObject): ReadonlyMap<string, KubernetesObject> {
  const group = textAt(definition, 'spec', 'group');
  return new Map(
    objectsAt(definition, 'spec', 'versions')
      .filter((each) => isTrueAt(each, 'served'))
      .map((each) => {
        const served = { group, version: textAt(each, 'name') };
        return [apiServiceName(served), customApiService(served)];
      }),
  );
}
