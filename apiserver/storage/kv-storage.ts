/**
 * `Storage` directly on the store: one resource's objects as key-value pairs. Reads are
 * linearizable unless the request allows less. The watch cache reads and writes through it, and
 * with the cache disabled it serves all requests.
 */
import type { GroupResource, KubernetesObject } from '../machinery/object';
import { alreadyExists, isApiError, resourceVersionTooLarge } from '../machinery/status';
import { translated } from './errors';
import { deleteObject, guaranteedUpdate, putValue } from './guaranteed-update';
import { listFromStore } from './kv-list';
import {
  decodePair,
  isDecryptFailure,
  kvResource,
  tryDecodePair,
  type KvResource,
  type KvStorageOptions,
} from './kv-resource';
import { watchStore } from './kv-watch';
import { encodeForStore, writtenObject, type EncodedObject } from './object-codec';
import { nameOfPath } from './object-key';
import { NO_REVISION, resourceVersionOf, revisionOf } from './resource-version';
import type {
  Freshness,
  ListRequest,
  Preconditions,
  ReadTrace,
  Storage,
  StorageWatchEvent,
  StoredList,
  StoredObject,
  UpdateFunction,
  WatchRequest,
  WriteOptions,
} from './storage';

/** One resource's objects in the store. */
export class KvStorage implements Storage {
  readonly resource: GroupResource;
  /** What the watch cache needs to know of the resource. */
  readonly parts: KvResource;

  constructor(options: KvStorageOptions) {
    this.resource = options.resource;
    this.parts = kvResource(options);
  }

  isReady(): boolean {
    return true;
  }

  whenReady(): Promise<void> {
    return Promise.resolve();
  }

  problem(): string | undefined {
    return undefined;
  }

  /** The bytes that the store would hold for an object, for a transaction over several keys. */
  encode(path: string, object: KubernetesObject): Uint8Array {
    const { transformer, keys, format } = this.parts;
    return transformer.toStore(keys.keyOf(path), encodeForStore(object, format));
  }

  async create(
    path: string,
    object: KubernetesObject,
    options: WriteOptions = {},
  ): Promise<StoredObject> {
    const value = encodeForStore(object, this.parts.format);
    const taken = (): Error => alreadyExists(this.resource, nameOfPath(path));
    if (options.dryRun === true) {
      const { keyValue } = await translated(this.parts.kv.get(this.parts.keys.keyOf(path)));
      if (keyValue !== undefined) throw taken();
      return writtenObject(path, value, NO_REVISION, this.parts.format);
    }
    if (options.gate !== undefined) {
      const current = writtenObject(path, value, NO_REVISION, this.parts.format);
      await options.gate({ resource: this.parts, path, previous: undefined, current });
    }
    const write = { path, value, expected: NO_REVISION, previous: undefined, next: object };
    const result = await putValue(this.parts, write, options.ttlSeconds, options);
    if (!result.succeeded) throw taken();
    const { revision } = result;
    const current = writtenObject(path, value, revision, this.parts.format);
    options.observe?.({ resource: this.parts, path, revision, previous: undefined, current });
    return current;
  }

  async get(
    path: string,
    freshness: Freshness,
    signal?: AbortSignal,
    trace?: ReadTrace,
  ): Promise<StoredObject | undefined> {
    if (trace !== undefined) trace.servedFrom = 'store';
    const { revision, keyValue } = await translated(
      this.parts.kv.get(this.parts.keys.keyOf(path), {
        ...(freshness.kind === 'any' ? { serializable: true } : {}),
        ...(freshness.kind === 'exact' ? { revision: revisionOf(freshness.resourceVersion) } : {}),
        ...(signal === undefined ? {} : { signal }),
      }),
    );
    if (freshness.kind === 'notOlderThan' && revisionOf(freshness.resourceVersion) > revision) {
      throw resourceVersionTooLarge(freshness.resourceVersion, resourceVersionOf(revision));
    }
    return keyValue === undefined ? undefined : decodePair(this.parts, keyValue).encoded;
  }

  list(request: ListRequest): Promise<StoredList> {
    if (request.trace !== undefined) request.trace.servedFrom = 'store';
    return listFromStore(this.parts, request);
  }

  /** `guess`: the object as a cache has it, which saves the first read. */
  guaranteedUpdate(
    path: string,
    preconditions: Preconditions,
    update: UpdateFunction,
    options: WriteOptions = {},
    guess?: EncodedObject,
  ): Promise<StoredObject> {
    return guaranteedUpdate(this.parts, { path, preconditions, update, options, guess });
  }

  delete(
    path: string,
    preconditions: Preconditions,
    validate: (current: StoredObject) => Promise<void>,
    options: WriteOptions = {},
    guess?: EncodedObject,
  ): Promise<StoredObject> {
    return deleteObject(this.parts, { path, preconditions, validate, options, guess });
  }

  async deleteUndecodable(path: string, options: Pick<WriteOptions, 'dryRun'>): Promise<boolean> {
    const { kv, keys } = this.parts;
    const { keyValue } = await translated(kv.get(keys.keyOf(path)));
    if (keyValue === undefined) return false;
    const failure = tryDecodePair(this.parts, keyValue);
    if (!isApiError(failure) || isDecryptFailure(failure.message)) return false;
    if (options.dryRun === true) return true;
    return (await translated(kv.optimisticDelete(keyValue.key, keyValue.modRevision))).succeeded;
  }

  watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    if (request.trace !== undefined) request.trace.servedFrom = 'store';
    return watchStore(this.parts, request);
  }
}
