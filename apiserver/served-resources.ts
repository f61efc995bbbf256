/**
 * The built-in resources with their storage: each key segment has one storage (and one watch
 * cache), which all served versions of a resource share (K77, K78).
 */
import { assert } from '../base/assert';
import type { Scheduler } from '../base/async/scheduler';
import { childSignal } from '../base/async/child-signal';
import type { Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import type { Random } from '../base/ports/random';
import type { Kv } from '../store/index';
import type { AdmissionChain } from './admission';
import { MergeTypes, type MergeType } from './apply';
import { Cacher, type CacherLimits, type DecodeFailure } from './cacher';
import { conversionCache, ConvertingStorage, type ConversionCache } from './conversion';
import { DEFAULT_PRINTER, type RoutedResource, type ServedResource } from './http';
import type { ApiServerLimits } from './limits';
import { selectableFieldsOf } from './machinery/field-selector';
import { groupResourceName, type GroupResource } from './machinery/object';
import {
  builtinConversion,
  builtinVersions,
  olderVersionConversion,
  PendingRewrites,
  RegistryStore,
  visibleAddresses,
  type BeginClaims,
  type ResourceDefinition,
  type ResourceVersions,
} from './registry';
import type { BuiltinTypes } from './schema';
import {
  ADDRESSES,
  serviceAllocation,
  SERVICES,
  type AllocationOptions,
} from './service-allocation';
import {
  KvStorage,
  ObjectLeases,
  ReadWarnings,
  type Encryption,
  type SelectableField,
  type Storage,
  type StorageMetrics,
} from './storage';

export interface StoragesOptions {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly keyPrefix: string;
  readonly withoutCache: boolean;
  readonly withoutCustomResourceHistory: boolean;
  readonly cacheLimits: Partial<CacherLimits>;
  readonly metrics: StorageMetrics;
  /** Without it values are stored as they are. */
  readonly encryption: Encryption | undefined;
}

type StoredDefinition = Pick<
  ResourceDefinition,
  'group' | 'storageGroup' | 'resource' | 'kind' | 'isNamespaced' | 'keySegment' | 'builtin'
>;

/** All storages of one API server. */
export class Storages {
  readonly #options: StoragesOptions & {
    readonly leases: ObjectLeases;
    readonly warnings: ReadWarnings;
  };
  readonly #bySegment = new Map<string, Storage>();
  readonly #byName = new Map<string, Storage>();
  readonly #definitions: readonly ResourceDefinition[];
  readonly #cachers: Cacher[] = [];
  /** The latest cache of each key segment; weak, so that a deleted CRD's cache is freed. */
  readonly #opened = new Map<string, WeakRef<Cacher>>();
  /** The claims on node ports, which are not an API resource (k8s keeps a bitmap instead). */
  readonly nodePorts: KvStorage;

  constructor(definitions: readonly ResourceDefinition[], options: StoragesOptions) {
    this.#definitions = definitions;
    const leases = new ObjectLeases({ kv: options.kv, clock: options.clock });
    this.#options = { ...options, leases, warnings: new ReadWarnings(options.logger) };
    options.metrics.undecodable.onExpose((gauge) => gauge.set([], this.undecodable().length));
    this.nodePorts = new KvStorage({
      ...options,
      leases,
      resource: { group: '', resource: 'nodeports' },
      kind: 'NodePort',
      isNamespaced: false,
      keySegment: 'ranges/servicenodeports',
      selectable: [],
    });
    for (const definition of definitions) {
      const { keySegment } = definition;
      if (!definition.strategy.isStored) continue;
      const known = this.#bySegment.get(keySegment);
      const versions = definitions.filter((each) => each.keySegment === keySegment);
      const storage = known ?? this.open(definition, sharedFields(versions));
      if (known === undefined && storage instanceof Cacher) this.#cachers.push(storage);
      this.#bySegment.set(keySegment, storage);
      this.#byName.set(groupResourceName(definition), storage);
    }
  }

  /** The storage of a resource; fails for one that is not built in. */
  of(resource: GroupResource): Storage {
    const storage = this.#byName.get(groupResourceName(resource));
    if (storage === undefined) {
      throw new Error(`No storage is registered for ${groupResourceName(resource)}`);
    }
    return storage;
  }

  /** Like {@link of}, but without the watch cache. */
  uncachedOf(resource: GroupResource): KvStorage {
    const definition = this.#definitions.find((each) => isOf(each, resource));
    assert(definition !== undefined, 'the resource is built in', { resource: resource.resource });
    return this.uncached(definition, []);
  }

  /** The storages of all built-in resources, each once. */
  all(): readonly Storage[] {
    return [...this.#bySegment.values()];
  }

  /** The watch caches that are serving, including those of custom resources. */
  readyCaches(): readonly Cacher[] {
    const caches = [...this.#opened.values()].flatMap((reference) => reference.deref() ?? []);
    return caches.filter((cache) => cache.isReady());
  }

  /** The values in those caches that cannot be decoded (K81). */
  undecodable(): readonly DecodeFailure[] {
    return this.readyCaches().flatMap((cache) => cache.undecodable());
  }

  /** Resolves when every cache is filled; rejects if they are stopped before. */
  async whenReady(): Promise<void> {
    await Promise.all(this.all().map((storage) => storage.whenReady()));
  }

  /** Keeps all caches current until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#cachers.map((cacher) => cacher.run(childSignal(signal).signal)));
  }

  /** The latest cache of a resource, if it has one. */
  cacheOf({ keySegment }: { readonly keySegment: string }): Cacher | undefined {
    return this.#opened.get(keySegment)?.deref();
  }

  /** Opens the storage of a resource. The caller must run its cache. */
  open(definition: ResourceDefinition, selectable: readonly SelectableField[]): Cacher | KvStorage {
    const { resource, keySegment } = definition;
    const { clock, logger, withoutCache, cacheLimits, withoutCustomResourceHistory } =
      this.#options;
    const storage = this.uncached(definition, selectable);
    if (withoutCache) return storage;
    // A changed CRD may select other objects without any event, so its clients must relist.
    const isChanged = this.#opened.has(keySegment);
    const isCutOff = withoutCustomResourceHistory && definition.custom !== undefined;
    const limits = { ...cacheLimits, ...((isChanged || isCutOff) && { historyLoadMs: 0 }) };
    const cache = new Cacher({ storage, clock, limits, logger: logger.with({ resource }) });
    this.#opened.set(keySegment, new WeakRef(cache));
    return cache;
  }

  /** Direct access to a resource in the store. There is nothing to run or close. */
  uncached(definition: StoredDefinition, selectable: readonly SelectableField[]): KvStorage {
    const { resource, kind, isNamespaced, keySegment } = definition;
    const group = definition.storageGroup ?? definition.group;
    const { kv, clock, keyPrefix, metrics, leases, warnings, encryption } = this.#options;
    const transformer = encryption?.transformerOf(
      { group, resource },
      `${keyPrefix}/${keySegment}/`,
    );
    return new KvStorage({
      kv,
      clock,
      scheduler: this.#options.scheduler,
      resource: { group, resource },
      kind,
      isNamespaced,
      keySegment,
      keyPrefix,
      selectable,
      leases,
      metrics,
      warnings,
      format: definition.builtin?.format,
      ...(transformer === undefined ? {} : { transformer }),
    });
  }
}

/** The fields that any served version of a resource can be selected by. */
export function sharedFields(
  definitions: readonly ResourceDefinition[],
): readonly SelectableField[] {
  const fields = definitions.flatMap(selectableOf).map((field) => [field.name, field] as const);
  return [...new Map(fields).values()];
}

function selectableOf(definition: ResourceDefinition): readonly SelectableField[] {
  const { isNamespaced, builtin, custom } = definition;
  return selectableFieldsOf({
    isNamespaced,
    builtin: builtin?.selectableFields,
    declared: custom?.selectableFields,
  });
}

/** The dependencies that the registry stores of all resources share. */
export interface StoreOptions {
  readonly admission: AdmissionChain;
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: ApiServerLimits;
  readonly types: BuiltinTypes;
  readonly conversionCache: ConversionCache;
  readonly pendingRewrites: PendingRewrites;
  /** The type by which a resource's fields are merged and owned (K54). */
  readonly typeOf: (definition: ResourceDefinition) => MergeType;
}

/** The built-in resources as the router serves them; `computed` are read-only and not stored. */
export function routedResources(
  definitions: readonly ResourceDefinition[],
  storages: Storages,
  options: StoreOptions & AllocationOptions & { readonly computed: readonly Storage[] },
): readonly RoutedResource[] {
  const beginClaims = serviceAllocation(storages, options);
  return definitions.map((definition): RoutedResource => {
    if (!definition.strategy.isStored) {
      const storage = options.computed.find((each) => isOf(definition, each.resource));
      if (storage === undefined) return { definition };
      return servedResource(
        definition,
        { storage, versions: builtinVersions([definition]) },
        options,
      );
    }
    const storage = storages.of(definition);
    const versions = builtinVersions(
      definitions.filter(({ keySegment }) => keySegment === definition.keySegment),
    );
    const claiming = isOf(definition, SERVICES) ? { beginClaims } : {};
    const view = isOf(definition, ADDRESSES) ? { view: visibleAddresses } : {};
    const older = olderVersionConversion(versions, options);
    const own = older ? new ConvertingStorage(storage, older, options.conversionCache) : storage;
    return servedResource(
      definition,
      { storage: own, versions },
      { ...options, ...claiming, ...view },
    );
  });
}

function isOf({ group, resource }: ResourceDefinition, other: GroupResource): boolean {
  return other.group === group && other.resource === resource;
}

/** A resource with what its handlers need. */
export function servedResource(
  definition: ResourceDefinition,
  shared: { readonly storage: Storage; readonly versions: ResourceVersions },
  options: StoreOptions & {
    readonly beginClaims?: BeginClaims;
    readonly view?: typeof visibleAddresses;
  },
): ServedResource {
  const { storage, versions } = shared;
  const conversion = builtinConversion(definition);
  const converted = conversion
    ? new ConvertingStorage(storage, conversion, options.conversionCache)
    : storage;
  const reader = options.view?.(converted) ?? converted;
  return {
    definition,
    store: new RegistryStore({ ...options, definition, storage, reader, versions }),
    printer: definition.printer ?? DEFAULT_PRINTER,
    selectable: selectableOf(definition),
  };
}

/** Completes what the stores of one API server share. */
export function storeOptions(
  given: Omit<StoreOptions, 'typeOf' | 'conversionCache' | 'pendingRewrites'>,
): StoreOptions {
  return {
    ...given,
    typeOf: mergeTypesOf(given.types),
    conversionCache: conversionCache(),
    pendingRewrites: new PendingRewrites(),
  };
}

/** Finds the type that a resource's objects have in a merge. */
function mergeTypesOf(types: BuiltinTypes): StoreOptions['typeOf'] {
  const mergeTypes = new MergeTypes((name) => types.definition(name));
  const known = new WeakMap<ResourceDefinition, MergeType>();
  return (definition) => {
    let type = known.get(definition);
    if (type === undefined) {
      const name = types.schemaName(definition) ?? '';
      type = mergeTypes.ofObject(definition.custom?.schema ?? types.definition(name) ?? {});
      known.set(definition, type);
    }
    return type;
  };
}
