/**
 * The typed API client of a controller. Failures are `ApiError`s. A write resolves only once the
 * shared lister of its kind shows it, so the next reconcile never works from an older state.
 */
import type { LoopbackRequest, PatchType } from '../../loopback';
import { objectsAt, textAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { atNewestRevision, decodeContinueToken } from '../../storage';
import { collectionPath, objectPath } from '../resource-table';
import type { DeleteOptions, Pod } from './generated/objects';
import type { Informer } from './informer';
import { keyOf, splitKey, type Ref } from './keys';
import { asStored, PODS, type Draft, type Kind, type StoredObject } from './kinds';

/** A request without the identity and the signal, which the client adds. */
export type ClientRequest = Omit<LoopbackRequest, 'signal' | 'controller'>;

/** Narrows a list. */
export interface ListFilter {
  readonly namespace?: string | undefined;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** How and where a patch applies. */
export interface PatchTarget {
  /** `merge` by default. An apply is forced. */
  readonly type?: PatchType;
  readonly subresource?: string;
  /** The field manager of a server-side apply. */
  readonly fieldManager?: string;
}

/**
 * A page is parsed in one step, and an object can have 1.5 MiB. The registry deletes this many at
 * once.
 */
const PAGE_SIZE = 64;

/** Reads and writes objects through the API. */
export class Client {
  /** Sends any request. Its effect is not awaited in a lister. */
  readonly send: (request: ClientRequest) => Promise<Json>;
  readonly #informerOf: (kind: Kind) => Informer | undefined;

  constructor(
    send: (request: ClientRequest) => Promise<Json>,
    informerOf: (kind: Kind) => Informer | undefined = () => undefined,
  ) {
    this.send = send;
    this.#informerOf = informerOf;
  }

  /** Returns a client with the same listers that sends its requests through `send`. */
  through(send: Client['send']): Client {
    return new Client(send, this.#informerOf);
  }

  /** Reads the object at a URL path consistently; undefined if there is none. */
  async find(
    path: string,
    query: ClientRequest['query'] = {},
  ): Promise<KubernetesObject | undefined> {
    try {
      return (await this.send({ method: 'GET', path, query })) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  /**
   * Lists or deletes a collection by pages. Each is read from the newest state (K13), since a full
   * store compacts every second. That also waits for the watch cache, which would lose its watch if
   * it fell far behind the deletes. An object that exists throughout is in exactly one page.
   */
  async *pages(request: ClientRequest): AsyncGenerator<readonly KubernetesObject[]> {
    for (let token = ''; ;) {
      const query = { ...request.query, limit: String(PAGE_SIZE), continue: token };
      const page = await this.send({ ...request, query });
      yield objectsAt(page, 'items') as KubernetesObject[];
      const next = textAt(page, 'metadata', 'continue');
      if (next === '') return;
      token = atNewestRevision(decodeContinueToken(next));
    }
  }

  /** Reads the items of the collection at a URL path, as `pages` does. */
  async items(
    path: string,
    query: ClientRequest['query'] = {},
  ): Promise<readonly KubernetesObject[]> {
    const items: KubernetesObject[] = [];
    for await (const page of this.pages({ method: 'GET', path, query })) items.push(...page);
    return items;
  }

  /** Reads an object consistently; undefined if there is none. */
  async get<T extends StoredObject>(kind: Kind<T>, key: string): Promise<T | undefined> {
    const object = await this.find(objectPath(kind, splitKey(key)));
    return object && asStored(kind, object);
  }

  /** Lists objects, as `pages` does. With `isWanted`, it keeps only those that pass. */
  async list<T extends StoredObject>(
    kind: Kind<T>,
    filter: ListFilter = {},
    isWanted: (object: T) => boolean = () => true,
  ): Promise<T[]> {
    const { namespace, ...query } = filter;
    const objects: T[] = [];
    const path = collectionPath(kind, namespace);
    for await (const page of this.pages({ method: 'GET', path, query })) {
      objects.push(...page.map((item) => asStored(kind, item)).filter(isWanted));
    }
    return objects;
  }

  create<T extends StoredObject>(kind: Kind<T>, draft: Draft<T>): Promise<T> {
    const path = collectionPath(kind, draft.metadata.namespace);
    return this.#write(kind, { method: 'POST', path, body: bodyOf(kind, draft) });
  }

  /** Replaces an object, on the condition of the draft's resourceVersion. */
  update<T extends StoredObject>(kind: Kind<T>, draft: Draft<T>): Promise<T> {
    const path = pathOf(kind, draft);
    return this.#write(kind, { method: 'PUT', path, body: bodyOf(kind, draft) });
  }

  /** Replaces an object's status, on the condition of the draft's resourceVersion. */
  updateStatus<T extends StoredObject>(kind: Kind<T>, draft: Draft<T>): Promise<T> {
    const path = pathOf(kind, draft, 'status');
    return this.#write(kind, { method: 'PUT', path, body: bodyOf(kind, draft) });
  }

  patch<T extends StoredObject>(
    kind: Kind<T>,
    ref: Ref,
    body: Json,
    { type = 'merge', subresource, fieldManager = 'keelson' }: PatchTarget = {},
  ): Promise<T> {
    const path = pathOf(kind, ref, subresource);
    const query = type === 'apply' ? { force: 'true', fieldManager } : {};
    return this.#write(kind, { method: 'PATCH', patchType: type, path, query, body });
  }

  /** Deletes an object, but no later one of its name. Returns false if it was already gone. */
  async delete(kind: Kind, ref: Ref, options: DeleteOptions = {}): Promise<boolean> {
    const { uid } = ref.metadata;
    const body = { ...options, preconditions: { uid, ...options.preconditions } };
    let response: Json | undefined;
    try {
      response = await this.#change(kind, { method: 'DELETE', path: pathOf(kind, ref), body });
    } catch (error) {
      const isReplaced =
        isApiError(error, 'Conflict') && error.message.includes('UID in the precondition');
      if (!isApiError(error, 'NotFound') && !isReplaced) throw error;
    }
    const informer = this.#informerOf(kind);
    const resourceVersion = textAt(response, 'metadata', 'resourceVersion');
    if (resourceVersion !== '') await informer?.whenAt(keyOf(ref), resourceVersion);
    await informer?.whenShown(keyOf(ref), (object) => isGoneOrGoing(object, uid));
    return response !== undefined;
  }

  /** Assigns a Pod to a Node. */
  async bind(pod: Pod, nodeName: string): Promise<void> {
    const { name, namespace, uid, resourceVersion } = pod.metadata;
    const target = { apiVersion: 'v1', kind: 'Node', name: nodeName };
    const body = { apiVersion: 'v1', kind: 'Binding', metadata: { name, namespace, uid }, target };
    await this.#change(PODS, { method: 'POST', path: pathOf(PODS, pod, 'binding'), body });
    const informer = this.#informerOf(PODS);
    await informer?.whenAt(keyOf(pod), resourceVersion);
    await informer?.whenShown(
      keyOf(pod),
      (shown) => shown?.metadata.uid !== uid || textAt(shown, 'spec', 'nodeName') !== '',
    );
  }

  /** Deletes a Pod if its disruption budget allows that; otherwise fails with 429. */
  async evict(pod: Pod): Promise<void> {
    const { name, namespace, uid } = pod.metadata;
    const body = {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name, namespace },
      deleteOptions: { preconditions: { uid } },
    };
    await this.#change(PODS, { method: 'POST', path: pathOf(PODS, pod, 'eviction'), body });
    await this.#informerOf(PODS)?.whenShown(keyOf(pod), (shown) => isGoneOrGoing(shown, uid));
  }

  async #write<T extends StoredObject>(kind: Kind<T>, request: ClientRequest): Promise<T> {
    const object = asStored(kind, (await this.#change(kind, request)) as KubernetesObject);
    const { uid, resourceVersion, finalizers = [], deletionGracePeriodSeconds } = object.metadata;
    const informer = this.#informerOf(kind);
    await informer?.whenAt(keyOf(object), resourceVersion);
    // The removal of the last finalizer deletes the object, and returns no new resourceVersion.
    if (deletionGracePeriodSeconds === 0 && finalizers.length === 0 && kind.kind !== 'Namespace') {
      await informer?.whenShown(keyOf(object), (shown) => shown?.metadata.uid !== uid);
    }
    return object;
  }

  async #change(kind: Kind, request: ClientRequest): Promise<Json> {
    try {
      return await this.send(request);
    } catch (error) {
      // The write may have been stored, under a generated name that only a list can find.
      if (!isApiError(error) || error.code >= 500) await this.#informerOf(kind)?.relist();
      throw error;
    }
  }
}

function pathOf(kind: Kind, { metadata }: Ref, subresource?: string): string {
  const path = objectPath(kind, { namespace: metadata.namespace ?? '', name: metadata.name ?? '' });
  return subresource === undefined ? path : `${path}/${subresource}`;
}

function bodyOf({ apiVersion, kind }: Kind, draft: object): Json {
  return { apiVersion, kind, ...draft };
}

function isGoneOrGoing(object: StoredObject | undefined, uid: string | undefined): boolean {
  if (object === undefined || object.metadata.deletionTimestamp !== undefined) return true;
  return uid !== undefined && object.metadata.uid !== uid;
}
