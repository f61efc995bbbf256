/**
 * One custom resource as this server has it: its objects, with a watch cache of their own, and what
 * its served versions are answered with. A change of the definition replaces what it must and
 * leaves the rest alone: a watch of a version that did not change goes on (K89).
 */
import type { Logger } from '../../../base/ports/logger';
import { customResources, PresentForm, presentForm, PresentStorage } from '../registry';
import { Cacher } from '../../cacher';
import { defaultsOnTheWay, readDefinition, type CustomResourceDefinition } from '../schema';
import type { ServedResource } from '../../http';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { type ResourceDefinition } from '../../registry';
import type { BuiltinTypes } from '../../schema';
import type { Storage } from '../../storage';

/** What custom resources are made of. */
export interface CustomResourceParts {
  readonly types: BuiltinTypes;
  readonly logger: Logger;
  /** Opens the storage that all served versions share. */
  readonly open: (
    resource: ResourceDefinition,
    versions: readonly ResourceDefinition[],
    formOf: (object: KubernetesObject) => KubernetesObject,
  ) => Storage;
  /** What a version is answered with; `versions` are all that are served. */
  readonly serve: (
    definition: ResourceDefinition,
    shared: { readonly storage: Storage; readonly versions: readonly ResourceDefinition[] },
  ) => ServedResource;
}

/** The objects of a resource, and what their storage was opened for. */
interface OpenStorage {
  readonly key: JsonObject;
  readonly storage: Storage;
  readonly close: () => Promise<void>;
}

/** A version with what its open watches depend on. */
interface OpenVersion {
  readonly shape: JsonObject;
  readonly storage: PresentStorage;
}

/** A custom resource. */
export class CustomResource {
  readonly #parts: CustomResourceParts;
  readonly #form = new PresentForm();
  #definition: CustomResourceDefinition;
  #open: OpenStorage | undefined;
  #versions: ReadonlyMap<string, OpenVersion> = new Map();
  #served: readonly ServedResource[] = [];

  constructor(object: KubernetesObject, parts: CustomResourceParts) {
    this.#parts = parts;
    this.#definition = readDefinition(object);
    this.follow(object);
  }

  get definition(): CustomResourceDefinition {
    return this.#definition;
  }

  /** Its versions; none before the definition is established. */
  get served(): readonly ServedResource[] {
    return this.#served;
  }

  /** Resolves when its objects can be read. */
  async whenReady(signal: AbortSignal): Promise<void> {
    await this.#open?.storage.whenReady(signal);
  }

  /** Makes everything as the definition says now. */
  follow(object: KubernetesObject): void {
    const definition = readDefinition(object);
    this.#definition = definition;
    if (!definition.isEstablished) return;
    const resources = customResources(definition, this.#parts.types);
    const [first] = resources;
    if (first === undefined) {
      void this.close();
      return;
    }
    const { storage } = this.#storageFor(first, resources);
    this.#form.replace(presentForm(definition));
    const before = this.#versions;
    const versions = resources.map(({ version }): readonly [string, OpenVersion] => {
      const shape = shapeOf(object, version);
      const known = before.get(version);
      if (known !== undefined && sameJson(known.shape, shape)) return [version, known];
      return [version, { shape, storage: new PresentStorage(storage, this.#form) }];
    });
    this.#versions = new Map(versions);
    this.#served = resources.map((resource, i) => {
      const own = versions[i]?.[1].storage ?? storage;
      return this.#parts.serve(resource, { storage: own, versions: resources });
    });
    for (const [version, known] of before) {
      if (this.#versions.get(version) !== known) known.storage.endWatches();
    }
  }

  /** Ends its watches and forgets its objects. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#served = [];
    this.#open = undefined;
    await open?.close();
  }

  #storageFor(resource: ResourceDefinition, versions: readonly ResourceDefinition[]): OpenStorage {
    const fields = versions.flatMap(({ custom }) => custom?.selectableFields ?? []);
    // The cache has these fields as they were when it was filled, with the defaults of that time.
    const defaults = fields.flatMap((field) =>
      this.#definition.versions.map(({ schema }) =>
        JSON.stringify(defaultsOnTheWay(schema, field)),
      ),
    );
    const { isNamespaced } = resource;
    const key = { isNamespaced, fields, defaults: [...new Set(defaults)].sort() };
    if (this.#open !== undefined && sameJson(this.#open.key, key)) return this.#open;
    void this.#open?.close();
    this.#versions = new Map();
    const storage = this.#parts.open(resource, versions, presentForm(this.#definition));
    this.#open = { key, storage, close: this.#run(storage) };
    return this.#open;
  }

  /** Keeps the cache current until the result is called. */
  #run(storage: Storage): () => Promise<void> {
    if (!(storage instanceof Cacher)) return () => Promise.resolve();
    const end = new AbortController();
    const running = storage.run(end.signal).catch((error: unknown) => {
      // This resource alone is without a cache then.
      const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#parts.logger.error('a custom resource failed', { name: this.#definition.name, cause });
    });
    return () => {
      end.abort();
      return running;
    };
  }
}

/** All of a definition that the answers of one version depend on. */
function shapeOf(object: KubernetesObject, version: string): JsonObject {
  const own = objectsAt(object, 'spec', 'versions').find(
    (each) => textAt(each, 'name') === version,
  );
  return { version: own, names: objectAt(object, 'status', 'acceptedNames') };
}
