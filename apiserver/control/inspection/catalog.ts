/**
 * Maps names and store keys to stored resources. Inspection reads below the registry, so it shows
 * objects in their stored version and never calls a conversion webhook.
 */
import { groupResourceName } from '../../machinery/object';
import { badRequest, isApiError, quoted } from '../../machinery/status';
import type { ResourceDefinition } from '../../registry';
import { nameOfPath, namespaceOfPath, type KvResource } from '../../storage';
import type { ControlDependencies } from '../dependencies';
import { requiredQuery } from '../query';
import { resolveResource, resourcesNamed } from '../resource-names';
import type { ControlRequest } from '../route';
import type { ObjectRef } from './contract';
import { RemovedResources, type RemovedResource } from './removed-resources';
import type { StoredKey } from './revisions';

/** Where an object is, or would be, stored. */
export interface Location {
  readonly resource: KvResource;
  /** `namespace/name`, or `name` for cluster scope. */
  readonly path: string;
}

/** A location as the store knows it. */
export function storedKey({ resource, path }: Location): StoredKey {
  return { kv: resource.kv, key: resource.keys.keyOf(path) };
}

/** A location as the routes report it. */
export function refOf({ resource, path }: Location): ObjectRef {
  return {
    resource: groupResourceName(resource.resource),
    kind: resource.kind,
    namespace: namespaceOfPath(path),
    name: nameOfPath(path),
  };
}

/** Returns a name that is safe to use as one segment of a key. */
export function pathSegment(what: string, text: string): string {
  if (text.includes('/')) throw badRequest(`${what} ${quoted(text)} must not contain "/"`);
  return text;
}

const CRDS = { group: 'apiextensions.k8s.io', resource: 'customresourcedefinitions' };

/** The stored resources of one API server. Follows CRDs as they come and go. */
export class Catalog {
  readonly #dependencies: ControlDependencies;
  readonly #removed: RemovedResources;
  #definitions: readonly ResourceDefinition[] = [];
  #bySegment = new Map<string, KvResource>();

  constructor(dependencies: ControlDependencies) {
    this.#dependencies = dependencies;
    this.#removed = new RemovedResources(dependencies.storages.uncachedOf(CRDS).parts);
  }

  all(): KvResource[] {
    return [...this.#current().values()];
  }

  ofSegment(keySegment: string | undefined): KvResource | undefined {
    return this.#current().get(keySegment ?? '');
  }

  /** The resources whose CRD is gone, and whose objects may still have a history. */
  async removed(signal: AbortSignal): Promise<readonly KvResource[]> {
    const removed = await this.#removed.all(signal);
    return removed.filter((it) => !this.ofSegment(it.keySegment)).map((it) => this.#open(it));
  }

  /** Resolves a name as users type it; a 400 unless keelson stores that resource, or did. */
  async named(text: string, signal: AbortSignal): Promise<KvResource> {
    try {
      return await this.#served(text, signal);
    } catch (error) {
      if (!isApiError(error) || error.code !== 400) throw error;
      const [removed] = resourcesNamed(await this.#removed.all(signal), text);
      if (removed === undefined) throw error;
      return this.#open(removed);
    }
  }

  #open(removed: RemovedResource): KvResource {
    return this.#dependencies.storages.uncached(removed, []).parts;
  }

  async #served(text: string, signal: AbortSignal): Promise<KvResource> {
    const [{ group, resource }] = await resolveResource(this.#dependencies, text, signal);
    const definition = this.#dependencies.resources
      .served()
      .find((each) => each.group === group && each.resource === resource);
    const stored = this.ofSegment(definition?.keySegment);
    if (stored !== undefined) return stored;
    throw badRequest(`${groupResourceName({ group, resource })} are not stored by keelson`);
  }

  /** The object that a request's `resource`, `namespace` and `name` select. */
  async locate({ query, signal }: ControlRequest): Promise<Location> {
    const resource = await this.named(requiredQuery(query, 'resource'), signal);
    const name = pathSegment('name', requiredQuery(query, 'name'));
    const namespace = pathSegment('namespace', query.get('namespace') || 'default');
    return { resource, path: resource.isNamespaced ? `${namespace}/${name}` : name };
  }

  /** Undefined for a key that holds no API object, such as a node port claim. */
  locateKey(key: string): Location | undefined {
    const { keyPrefix, storages } = this.#dependencies;
    const [first = '', second = '', ...rest] = key.slice(keyPrefix.length + 1).split('/');
    const keySegment = `${first}/${second}`;
    let resource = this.ofSegment(keySegment) ?? this.ofSegment(first);
    if (resource === undefined && first.includes('.') && rest.length > 0) {
      // The history of a custom resource outlives its CRD.
      const isNamespaced = rest.length > 1;
      const orphan = { group: first, resource: second, kind: '', isNamespaced, keySegment };
      resource = storages.uncached(orphan, []).parts;
    }
    return resource && { resource, path: key.slice(resource.keys.prefix.length) };
  }

  #current(): ReadonlyMap<string, KvResource> {
    const { resources, storages } = this.#dependencies;
    if (resources.all() !== this.#definitions) {
      this.#definitions = resources.all();
      this.#bySegment = new Map(
        this.#definitions.map((each) => [each.keySegment, storages.uncached(each, []).parts]),
      );
    }
    return this.#bySegment;
  }
}
