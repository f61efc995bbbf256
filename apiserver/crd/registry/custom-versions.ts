/**
 * Conversion between the versions of one CRD (K89). A stored object gets the defaults of the
 * version that it was stored in, is converted, and is pruned by the schema of the target version.
 * Without a webhook, converting changes only `apiVersion`.
 */
import { assert } from '../../../base/assert';
import { ConversionError, type StorageConversion } from '../../conversion';
import { selectableFieldsOf } from '../../machinery/field-selector';
import { apiVersionOf, type KubernetesObject } from '../../machinery/object';
import { withMetadata, type ResourceDefinition, type ResourceVersions } from '../../registry';
import type { BuiltinTypes, StructuralSchema } from '../../schema';
import { untypedFormat } from '../../storage';
import { pruned, type CustomResourceDefinition } from '../schema';
import type { ConversionWebhooks } from './conversion-webhooks';
import { conformStored } from './stored-metadata';

/** What a DELETE and the garbage collector change. */
const DELETION_METADATA = [
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'generation',
  'finalizers',
  'ownerReferences',
] as const;

/** The versions of a CRD in one of its states. */
export class CustomVersions implements ResourceVersions {
  readonly all: readonly ResourceDefinition[];
  readonly #crd: CustomResourceDefinition;
  readonly #webhooks: ConversionWebhooks;
  readonly #types: BuiltinTypes;
  readonly #schemas: ReadonlyMap<string | undefined, StructuralSchema>;
  readonly #storageApiVersion: string;

  constructor(
    crd: CustomResourceDefinition,
    all: readonly ResourceDefinition[],
    parts: {
      readonly conversionWebhooks: ConversionWebhooks;
      readonly types: BuiltinTypes;
    },
  ) {
    this.all = all;
    this.#crd = crd;
    this.#webhooks = parts.conversionWebhooks;
    this.#types = parts.types;
    const { group, versions } = crd;
    this.#schemas = new Map(versions.map(({ name, schema }) => [`${group}/${name}`, schema]));
    this.#storageApiVersion = `${group}/${versions.find(({ isStored }) => isStored)?.name ?? ''}`;
  }

  convert(
    object: KubernetesObject,
    to: ResourceDefinition,
    signal?: AbortSignal,
  ): Promise<KubernetesObject> {
    return this.#convert(object, apiVersionOf(to), signal);
  }

  /**
   * A stored object under the current schema of its own version. If that version was removed from
   * the CRD, the object counts as one of the storage version.
   */
  defaulted(stored: KubernetesObject): KubernetesObject {
    const isKnown = this.#schemas.has(stored.apiVersion);
    const object = isKnown ? stored : { ...stored, apiVersion: this.#storageApiVersion };
    return conformStored(this.#types, this.#schemaOf(object), object);
  }

  /** How a served version reads and writes storage. */
  storageConversion(version: ResourceDefinition): StorageConversion {
    const lossy = this.#lossyConversion(version);
    const fromStorage = (stored: KubernetesObject): KubernetesObject => {
      if (!this.#isStranded(stored)) return lossy.fromStorage(stored);
      throw new ConversionError(
        `request to convert CR from an invalid group/version: ${stored.apiVersion ?? ''}`,
      );
    };
    return { ...lossy, fromStorage };
  }

  /**
   * How the steps of a deletion read and write storage. They also work on a stranded object, and
   * write only their own metadata to it, so it is whole again when its version is restored.
   */
  deletionConversion(version: ResourceDefinition): StorageConversion {
    const restore = (object: KubernetesObject, stored: KubernetesObject): KubernetesObject => {
      if (!this.#isStranded(stored)) return object;
      const changes = DELETION_METADATA.map((name) => [name, object.metadata[name]] as const);
      return withMetadata(stored, Object.fromEntries(changes));
    };
    return { ...this.#lossyConversion(version), restore };
  }

  /** Whether an object is in a removed version, and needs a webhook or would lose a field. */
  #isStranded(stored: KubernetesObject): boolean {
    if (this.#schemas.has(stored.apiVersion)) return false;
    const relabelled = { ...stored, apiVersion: this.#storageApiVersion };
    return this.#crd.declaresWebhook || this.#pruned(relabelled) !== relabelled;
  }

  #lossyConversion(version: ResourceDefinition): StorageConversion {
    const apiVersion = apiVersionOf(version);
    const { webhook, isNamespaced } = this.#crd;
    const declared = version.custom?.selectableFields;
    return {
      apiVersion,
      format: untypedFormat,
      fromStorage: (stored) => {
        const object = this.defaulted(stored);
        if (object.apiVersion === apiVersion || webhook !== undefined) return object;
        return this.#pruned({ ...object, apiVersion });
      },
      toStorage: async (object, signal) => {
        if (apiVersion === this.#storageApiVersion) return object;
        return this.#pruned(await this.#convert(asStored(object), this.#storageApiVersion, signal));
      },
      webhook: webhook && {
        selectable: selectableFieldsOf({ isNamespaced, declared }),
        convert: async (objects, signal, flow) => {
          const stored = objects.map(asStored);
          const request = { crd: this.#crd, objects: stored, apiVersion, signal, flow };
          const converted = await this.#webhooks.convert(request);
          const pruned: KubernetesObject[] = [];
          await flow.each(converted, (each) => pruned.push(this.#pruned(each)));
          return pruned;
        },
      },
    };
  }

  async #convert(
    object: KubernetesObject,
    apiVersion: string,
    signal: AbortSignal | undefined,
  ): Promise<KubernetesObject> {
    const crd = this.#crd;
    if (object.apiVersion === apiVersion) return object;
    if (crd.webhook === undefined) return { ...object, apiVersion };
    const [result] = await this.#webhooks.convert({ crd, objects: [object], apiVersion, signal });
    assert(result !== undefined, 'a conversion returns every object', { apiVersion });
    return result;
  }

  #pruned(object: KubernetesObject): KubernetesObject {
    return pruned(this.#schemaOf(object), object) as KubernetesObject;
  }

  #schemaOf({ apiVersion }: KubernetesObject): StructuralSchema {
    const schema = this.#schemas.get(apiVersion);
    assert(schema !== undefined, 'each version of a CRD has a schema', { apiVersion });
    return schema;
  }
}

/** Removes the resourceVersion, because Kubernetes converts the stored value, which has none. */
function asStored(object: KubernetesObject): KubernetesObject {
  return withMetadata(object, { resourceVersion: undefined });
}
