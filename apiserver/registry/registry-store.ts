/**
 * The generic verbs of one resource (K42 to K52). They are the same for all resources, and call the
 * definition's strategy where kinds differ. Objects are in the request's version.
 */
import type { KubernetesObject } from '../machinery/object';
import { isApiError, notFound } from '../machinery/status';
import {
  objectAtRevision,
  type Freshness,
  type ListRequest,
  type ReadTrace,
  type StorageWatchEvent,
  type StoredList,
  type StoredObject,
  type WatchRequest,
} from '../storage';
import { NO_ADMISSION } from './admit';
import { applyObject, type Application } from './apply-object';
import { createObject } from './create-object';
import { deleteCollection } from './delete-collection';
import { deleteObject, type DeletionRequest, type DeletionResult } from './delete-object';
import type { ObjectChange } from './proposal';
import type { ResourceDefinition } from './resource';
import { nowText, objectPath, type StoreParts, type WriteContext } from './store-parts';
import { updateObject, type UpdateResult } from './update-object';
import { builtinConversion, fromHub, toDefaultedHub } from './versions';

/** The read and write operations of one resource in one served version. */
export class RegistryStore {
  readonly definition: ResourceDefinition;
  readonly #parts: StoreParts;

  constructor(parts: StoreParts) {
    this.definition = parts.definition;
    this.#parts = parts;
  }

  /** A copy that skips admission, for writes that follow from a request already admitted. */
  withoutAdmission(): RegistryStore {
    return new RegistryStore({ ...this.#parts, admission: NO_ADMISSION });
  }

  /** One object; fails as NotFound if there is none. */
  async get(
    at: { readonly namespace: string; readonly name: string },
    freshness: Freshness,
    signal: AbortSignal,
    trace?: ReadTrace,
  ): Promise<StoredObject> {
    const path = objectPath(this.definition, at.namespace, at.name);
    const stored = await this.#parts.reader.get(path, freshness, signal, trace);
    if (stored === undefined) throw notFound(this.definition, at.name);
    return stored;
  }

  list(request: ListRequest): Promise<StoredList> {
    return this.#parts.reader.list(request);
  }

  watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    return this.#parts.reader.watch(request);
  }

  /** A decoded object with the defaults of its kind, in the request's version. */
  defaulted(object: KubernetesObject): KubernetesObject {
    const { definition } = this;
    const hub = toDefaultedHub(definition, object);
    return fromHub(definition, definition.strategy.lateDefaults(hub, nowText(this.#parts)));
  }

  create(object: KubernetesObject, context: WriteContext): Promise<StoredObject> {
    const hub = toDefaultedHub(this.definition, object);
    const created = createObject(this.#parts, hub, context);
    return this.definition.conversion ? created.then((stored) => this.#served(stored)) : created;
  }

  /** Whether a PUT creates an absent object. One to a subresource never does. */
  createsOnUpdate(subresource: string): boolean {
    return subresource === '' && this.definition.strategy.allowCreateOnUpdate;
  }

  async update(name: string, change: ObjectChange, context: WriteContext): Promise<UpdateResult> {
    const { stored, isCreated } = await updateObject(this.#parts, name, change, context);
    return { stored: this.#served(stored), isCreated };
  }

  async apply(
    name: string,
    application: Application,
    context: WriteContext,
  ): Promise<UpdateResult> {
    const { stored, isCreated } = await applyObject(this.#parts, name, application, context);
    return { stored: this.#served(stored), isCreated };
  }

  async delete(
    name: string,
    request: DeletionRequest,
    context: WriteContext,
  ): Promise<DeletionResult> {
    const { stored, kind } = await this.#inOwnGroup(
      deleteObject(this.#parts, name, request, context),
    );
    return { stored: this.#served(stored), kind };
  }

  /** See `Storage.deleteUndecodable`. Admission and finalizers need an object, and are skipped. */
  deleteUndecodable(name: string, { namespace, isDryRun }: WriteContext): Promise<boolean> {
    const path = objectPath(this.definition, namespace, name);
    return this.#parts.storage.deleteUndecodable(path, { dryRun: isDryRun });
  }

  deleteCollection(
    list: ListRequest,
    request: DeletionRequest,
    context: WriteContext,
  ): Promise<StoredList> {
    return deleteCollection(this.#parts, list, request, context);
  }

  /** Puts the request's group into storage's errors. They differ for `events.k8s.io`. */
  #inOwnGroup<Result>(write: Promise<Result>): Promise<Result> {
    const { definition } = this;
    if (definition.storageGroup === undefined) return write;
    return write.catch((error: unknown) => {
      if (!isApiError(error)) throw error;
      const { kind, name = '' } = error.status.details ?? {};
      if (kind !== definition.resource) throw error;
      throw error.reason === 'NotFound' ? notFound(definition, name) : error;
    });
  }

  /** Converts the result of a write from the hub version to the request's. */
  #served(stored: StoredObject): StoredObject {
    const conversion = builtinConversion(this.definition);
    if (conversion === undefined) return stored;
    return objectAtRevision(conversion.fromStorage(stored.object), stored, conversion.format);
  }
}
