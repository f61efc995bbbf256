/**
 * The versions of one resource. Strategies and validation work on its hub version. For a custom
 * resource that is the request's version. For a built-in one it is the storage version, which has
 * the role of Kubernetes' internal types: it holds all that any version can express.
 */
import type { StorageConversion } from '../conversion';
import { apiVersionOf, type KubernetesObject } from '../machinery/object';
import { untypedFormat } from '../storage';
import { normalized, type ResourceDefinition } from './resource';

/** All versions of a resource, and the conversion between them. */
export interface ResourceVersions {
  /** Includes a CRD's versions that are not served: managers and webhooks may still name them. */
  readonly all: readonly ResourceDefinition[];
  /** Converts from the object's own `apiVersion`, without pruning or defaulting. */
  convert(
    object: KubernetesObject,
    to: ResourceDefinition,
    signal?: AbortSignal,
  ): Promise<KubernetesObject>;
}

/** Finds a version by its `apiVersion`. */
export function findVersion(
  { all }: Pick<ResourceVersions, 'all'>,
  apiVersion: string | undefined,
): ResourceDefinition | undefined {
  return all.find((each) => apiVersionOf(each) === apiVersion);
}

export function builtinVersions(all: readonly ResourceDefinition[]): ResourceVersions {
  return {
    all,
    convert: (object, to) => {
      const from = findVersion({ all }, object.apiVersion) ?? to;
      return Promise.resolve(from === to ? object : fromHub(to, toHub(from, object)));
    },
  };
}

/** How a built-in version is read; undefined if stored bytes are served as they are. */
export function builtinConversion(definition: ResourceDefinition): StorageConversion | undefined {
  const { conversion, builtin } = definition;
  if (conversion === undefined || builtin === undefined) return undefined;
  return {
    apiVersion: apiVersionOf(definition),
    format: {
      ...untypedFormat,
      persist: (object) => builtin.served.persist(object),
      normalize: (object) => builtin.served.normalize(object),
    },
    fromStorage: (object) => fromHub(definition, object),
  };
}

/** A hub object in the definition's version. */
export function fromHub(
  definition: ResourceDefinition,
  object: KubernetesObject,
): KubernetesObject {
  const { conversion, kind } = definition;
  if (conversion === undefined) return object;
  return { ...conversion.fromStored(object), kind, apiVersion: apiVersionOf(definition) };
}

/** An object of the definition's version as a hub object. */
export function toHub(definition: ResourceDefinition, object: KubernetesObject): KubernetesObject {
  const { conversion, kind, group, storageGroup = group, storageVersion } = definition;
  if (conversion === undefined) return object;
  const apiVersion = apiVersionOf({ group: storageGroup, version: storageVersion });
  return normalized(definition, { ...conversion.toStored(object), kind, apiVersion });
}

/** {@link toHub} with the kind's defaults. A custom resource gets them when it is decoded. */
export function toDefaultedHub(
  definition: ResourceDefinition,
  object: KubernetesObject,
): KubernetesObject {
  return definition.strategy.applyDefaults(toHub(definition, object));
}
