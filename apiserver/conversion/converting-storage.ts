/**
 * A resource's storage as one served version sees it (K78, K89). All versions share one watch
 * cache, which holds objects as they are stored, so filling it never depends on a webhook.
 */
import { andThen, type Eventual } from '../../base/async/eventual';
import { childSignal } from '../../base/async/child-signal';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import {
  objectAtRevision,
  type Freshness,
  type ListRequest,
  type Preconditions,
  type ReadTrace,
  type Storage,
  type StorageWatchEvent,
  type StoredList,
  type StoredObject,
  type UpdateFunction,
  type WatchRequest,
  type WriteOptions,
} from '../storage';
import type { StorageConversion } from './conversion';
import type { CachePartition, ConversionCache } from './conversion-cache';
import { convertedList } from './converted-list';
import { convertedWatch } from './converted-watch';
import { VersionReader } from './version-reader';

/** Takes and returns objects of one version. */
export class ConvertingStorage implements Storage {
  readonly resource: GroupResource;
  readonly #storage: Storage;
  readonly #cache: ConversionCache;
  readonly #watches = new Set<() => void>();
  #partition: CachePartition;
  #reader: VersionReader;

  constructor(storage: Storage, conversion: StorageConversion, cache: ConversionCache) {
    this.resource = storage.resource;
    this.#storage = storage;
    this.#cache = cache;
    this.#partition = cache.newPartition();
    this.#reader = new VersionReader(conversion, this.#partition);
  }

  /** Forgets what was converted. Watches continue, so this must not add or remove the webhook. */
  replaceConversion(conversion: StorageConversion): void {
    this.#partition = this.#cache.newPartition();
    this.#reader = new VersionReader(conversion, this.#partition);
  }

  /** A view with a more tolerant conversion. It uses this one's results, and adds none to them. */
  tolerating(conversion: StorageConversion): Storage {
    const known = this.#partition;
    const own = this.#cache.newPartition();
    const layered: CachePartition = { ...own, get: (key) => known.get(key) ?? own.get(key) };
    return new ConvertingStorage(this.#storage, conversion, { newPartition: () => layered });
  }

  /** Ends all watches without an error, so that their clients resume them. */
  endWatches(): void {
    for (const end of [...this.#watches]) end();
  }

  isReady(): boolean {
    return this.#storage.isReady();
  }

  whenReady(signal?: AbortSignal): Promise<void> {
    return this.#storage.whenReady(signal);
  }

  problem(): string | undefined {
    return this.#storage.problem();
  }

  create(
    path: string,
    object: KubernetesObject,
    options: WriteOptions = {},
  ): Promise<StoredObject> {
    const created = andThen(this.#toStorage(object, options), (converted) =>
      this.#storage.create(path, converted, options),
    );
    return Promise.resolve(created).then((stored) => this.#written(stored, options));
  }

  get(
    path: string,
    freshness: Freshness,
    signal?: AbortSignal,
    trace?: ReadTrace,
  ): Promise<StoredObject | undefined> {
    // A webhook may have been corrected since it converted this revision.
    const state = freshness.kind === 'consistent' ? 'fresh' : 'current';
    return this.#storage
      .get(path, freshness, signal, trace)
      .then((stored) => stored && this.#reader.read(stored, state, signal));
  }

  list(request: ListRequest): Promise<StoredList> {
    return convertedList(this.#storage, this.#reader, request);
  }

  async guaranteedUpdate(
    path: string,
    preconditions: Preconditions,
    update: UpdateFunction,
    options: WriteOptions = {},
  ): Promise<StoredObject> {
    const updateStored: UpdateFunction = async (stored) => {
      const current = stored && (await this.#reader.read(stored, 'fresh', options.signal));
      const result = await update(current);
      const object = await this.#toStorage(result.object, options);
      const restored = stored && this.#reader.conversion.restore?.(object, stored.object);
      return { ...result, object: restored ?? object };
    };
    const stored = await this.#storage.guaranteedUpdate(path, preconditions, updateStored, options);
    return this.#written(stored, options);
  }

  async delete(
    path: string,
    preconditions: Preconditions,
    validate: (current: StoredObject) => Promise<void>,
    options: WriteOptions = {},
  ): Promise<StoredObject> {
    let converted: StoredObject | undefined;
    const validateStored = async (stored: StoredObject): Promise<void> => {
      const current = await this.#reader.read(stored, 'current', options.signal);
      converted = current === stored ? undefined : current;
      await validate(current);
    };
    const deleted = await this.#storage.delete(path, preconditions, validateStored, options);
    if (converted === undefined) return deleted;
    return objectAtRevision(converted.object, deleted, this.#reader.conversion.format);
  }

  deleteUndecodable(path: string, options: Pick<WriteOptions, 'dryRun'>): Promise<boolean> {
    return this.#storage.deleteUndecodable(path, options);
  }

  watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    const { signal, end } = childSignal(request.signal);
    if (!signal.aborted) this.#watches.add(end);
    signal.addEventListener('abort', () => this.#watches.delete(end), { once: true });
    const reader = (): VersionReader => this.#reader;
    return convertedWatch(this.#storage, { request: { ...request, signal }, reader, end });
  }

  #toStorage(object: KubernetesObject, { signal }: WriteOptions): Eventual<KubernetesObject> {
    return this.#reader.conversion.toStorage?.(object, signal) ?? object;
  }

  #written(stored: StoredObject, { dryRun, signal }: WriteOptions): Eventual<StoredObject> {
    return this.#reader.read(stored, dryRun === true ? 'dryRun' : 'current', signal);
  }
}
