/**
 * One CRD's resource on this server: its objects, with their own watch cache, and the handlers'
 * parts for each served version. A change to the CRD replaces only what it affects, so a watch on
 * an unchanged version continues (K89).
 */
import type { Logger } from '../../../base/ports/logger';
import { customResources, CustomVersions, type ConversionWebhooks } from '../registry';
import { Cacher } from '../../cacher';
import { ConvertingStorage, type ConversionCache } from '../../conversion';
import { defaultsOnTheWay, readDefinition, type CustomResourceDefinition } from '../schema';
import type { ServedResource } from '../../http';
import { objectAt, objectsAt, textAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { ResourceDefinition, ResourceVersions } from '../../registry';
import type { BuiltinTypes } from '../../schema';
import type { Storage } from '../../storage';
import { UnmigratedObjects } from './unmigrated-objects';

export interface CustomResourceParts {
  readonly types: BuiltinTypes;
  readonly logger: Logger;
  readonly conversionCache: ConversionCache;
  readonly conversionWebhooks: ConversionWebhooks;
  /** Opens the storage that all served versions share. */
  readonly open: (
    resource: ResourceDefinition,
    versions: readonly ResourceDefinition[],
    formOf: (object: KubernetesObject) => KubernetesObject,
  ) => Storage;
  /** Builds what the handlers need to serve a version. */
  readonly serve: (
    definition: ResourceDefinition,
    shared: { readonly storage: Storage; readonly versions: ResourceVersions },
  ) => ServedResource;
}

/** A resource's storage, and the settings that it was opened with. */
interface OpenStorage {
  readonly key: JsonObject;
  /** The resourceVersion of the first CRD that this server saw with these settings. */
  readonly since: string;
  readonly storage: Storage;
  readonly close: () => Promise<void>;
}

/** A version with what its open watches depend on. */
interface OpenVersion {
  readonly shape: JsonObject;
  readonly storage: ConvertingStorage;
}

/** The storage and served versions of one CRD, updated as the CRD changes. */
export class CustomResource {
  readonly #parts: CustomResourceParts;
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

  /** The served versions of the resource; none until the CRD is established. */
  get served(): readonly ServedResource[] {
    return this.#served;
  }

  /** Resolves when its objects can be read. */
  async whenReady(signal: AbortSignal): Promise<void> {
    await this.#open?.storage.whenReady(signal);
  }

  /** Updates the storage and versions to match the CRD's current state. */
  follow(object: KubernetesObject): void {
    const definition = readDefinition(object);
    const hasLostVersion = this.#definition.versions.some(
      ({ name }) => !definition.versions.some((each) => each.name === name),
    );
    this.#definition = definition;
    if (!definition.isEstablished) return;
    const { types, conversionCache, logger, serve } = this.#parts;
    const { all, served } = customResources(definition, types);
    const [first] = served;
    if (first === undefined) {
      void this.close();
      return;
    }
    const versions = new CustomVersions(definition, all, this.#parts);
    const { resourceVersion = '0' } = object.metadata;
    const { storage: shared, since } = this.#storageFor(first, served, versions, resourceVersion);
    const before = this.#versions;
    const opened = served.map((resource) => {
      const shape = shapeOf(object, resource);
      const conversion = { ...versions.storageConversion(resource), defaultsSince: since };
      const known = before.get(resource.version);
      // Watchers must come back to learn of objects that the lost version leaves unreadable.
      if (known === undefined || hasLostVersion || !sameJson(known.shape, shape)) {
        return {
          resource,
          shape,
          storage: new ConvertingStorage(shared, conversion, conversionCache),
        };
      }
      known.storage.replaceConversion(conversion);
      return { resource, shape, storage: known.storage };
    });
    this.#versions = new Map(opened.map((each) => [each.resource.version, each]));
    const unmigrated = new UnmigratedObjects(shared, versions, logger);
    this.#served = opened.map(({ resource, storage }) => ({
      ...serve(resource, { storage, versions }),
      unconverted: serve(resource, { storage: shared, versions }).store,
      forDeletion: serve(resource, {
        storage: storage.tolerating(versions.deletionConversion(resource)),
        versions,
      }),
      checkMigration: (context) => unmigrated.check(context),
    }));
    for (const [version, known] of before) {
      if (this.#versions.get(version)?.storage !== known.storage) known.storage.endWatches();
    }
  }

  /** Ends its watches and drops its cache. */
  async close(): Promise<void> {
    const open = this.#open;
    this.#served = [];
    this.#open = undefined;
    await open?.close();
  }

  #storageFor(
    resource: ResourceDefinition,
    served: readonly ResourceDefinition[],
    versions: CustomVersions,
    since: string,
  ): OpenStorage {
    const fields = served.flatMap(({ custom }) => custom?.selectableFields ?? []);
    // The cache computed these fields when it was filled, with the defaults of that time.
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
    const storage = this.#parts.open(resource, served, (object) => versions.defaulted(object));
    this.#open = { key, since, storage, close: this.#run(storage) };
    return this.#open;
  }

  /** Keeps the cache current until the returned function is called. */
  #run(storage: Storage): () => Promise<void> {
    if (!(storage instanceof Cacher)) return () => Promise.resolve();
    const end = new AbortController();
    const running = storage.run(end.signal).catch((error: unknown) => {
      // Only this resource loses its cache; the server keeps running.
      const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#parts.logger.error('a custom resource failed', { name: this.#definition.name, cause });
    });
    return () => {
      end.abort();
      return running;
    };
  }
}

/** The parts of a CRD that the responses of one version depend on. */
function shapeOf(object: KubernetesObject, { version, custom }: ResourceDefinition): JsonObject {
  const own = objectsAt(object, 'spec', 'versions').find(
    (each) => textAt(each, 'name') === version,
  );
  return {
    version: own,
    names: objectAt(object, 'status', 'acceptedNames'),
    keepsUnknownFields: objectAt(object, 'spec')['preserveUnknownFields'],
    hasConversionWebhook: custom?.hasConversionWebhook,
  };
}
