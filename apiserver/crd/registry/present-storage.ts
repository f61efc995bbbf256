/**
 * The storage of a custom resource as its definition sees it now. A schema can change while objects
 * stay as they were written; here each is brought into its present form when it is read, once for
 * as long as the cache holds it. What is in that form already, and nearly all is, costs no copy.
 */
import { childSignal } from '../../../base/async/child-signal';
import { encodeJson } from '../../machinery/json';
import type { GroupResource, KubernetesObject } from '../../machinery/object';
import type {
  Freshness,
  ListRequest,
  Preconditions,
  Storage,
  StorageWatchEvent,
  StoredList,
  StoredObject,
  UpdateFunction,
  WatchRequest,
  WriteOptions,
} from '../../storage';

/** The form that objects have now; it changes with their definition. */
export class PresentForm {
  #formOf: (object: KubernetesObject) => KubernetesObject = (object) => object;
  #known = new WeakMap<StoredObject, StoredObject>();

  replace(formOf: (object: KubernetesObject) => KubernetesObject): void {
    this.#formOf = formOf;
    this.#known = new WeakMap();
  }

  /** The object in its present form; itself if it has it. */
  of(stored: StoredObject): StoredObject {
    const known = this.#known.get(stored);
    if (known !== undefined) return known;
    const { object, path, resourceVersion } = stored;
    const formed = this.#formOf(object);
    const present =
      formed === object ? stored : { path, resourceVersion, object: formed, json: bytesOf(formed) };
    this.#known.set(stored, present);
    return present;
  }
}

/** The storage of one served version: its watches end when the version is no longer the same. */
export class PresentStorage implements Storage {
  readonly resource: GroupResource;
  readonly #storage: Storage;
  readonly #form: PresentForm;
  readonly #watches = new Set<() => void>();

  constructor(storage: Storage, form: PresentForm) {
    this.resource = storage.resource;
    this.#storage = storage;
    this.#form = form;
  }

  /** Ends all watches cleanly: their clients come back to the version as it is then. */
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

  async create(
    path: string,
    object: KubernetesObject,
    options?: WriteOptions,
  ): Promise<StoredObject> {
    return this.#present(await this.#storage.create(path, object, options));
  }

  async get(
    path: string,
    freshness: Freshness,
    signal?: AbortSignal,
  ): Promise<StoredObject | undefined> {
    const stored = await this.#storage.get(path, freshness, signal);
    return stored === undefined ? undefined : this.#present(stored);
  }

  async list(request: ListRequest): Promise<StoredList> {
    const list = await this.#storage.list(request);
    return { ...list, items: list.items.map((item) => this.#present(item)) };
  }

  async guaranteedUpdate(
    path: string,
    preconditions: Preconditions,
    update: UpdateFunction,
    options?: WriteOptions,
  ): Promise<StoredObject> {
    const updatePresent: UpdateFunction = (current) =>
      update(current === undefined ? undefined : this.#present(current));
    return this.#present(
      await this.#storage.guaranteedUpdate(path, preconditions, updatePresent, options),
    );
  }

  async delete(
    path: string,
    preconditions: Preconditions,
    validate: (current: StoredObject) => Promise<void>,
    options?: WriteOptions,
  ): Promise<StoredObject> {
    const validatePresent = (current: StoredObject): Promise<void> =>
      validate(this.#present(current));
    return this.#present(await this.#storage.delete(path, preconditions, validatePresent, options));
  }

  async watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    const { signal, end } = childSignal(request.signal);
    this.#watches.add(end);
    signal.addEventListener('abort', () => this.#watches.delete(end), { once: true });
    const events = await this.#storage.watch({ ...request, signal });
    return mapped(events, (event) => {
      if (event.kind === 'bookmark') return event;
      const object = this.#present(event.object);
      // Watchers share the frame of an event that they share.
      return object === event.object ? event : { ...event, object };
    });
  }

  #present(stored: StoredObject): StoredObject {
    return this.#form.of(stored);
  }
}

/** As storage writes an object: kind, apiVersion and metadata first. */
function bytesOf({ kind, apiVersion, metadata, ...rest }: KubernetesObject): Uint8Array {
  return encodeJson({ kind, apiVersion, metadata, ...rest });
}

/** Ends as its source does, also when the consumer walks away. */
function mapped<T>(source: AsyncIterable<T>, change: (value: T) => T): AsyncIterable<T> {
  return {
    [Symbol.asyncIterator]: () => {
      const iterator = source[Symbol.asyncIterator]();
      return {
        next: async () => {
          const result = await iterator.next();
          return result.done === true ? result : { value: change(result.value), done: false };
        },
        return: async () => {
          await iterator.return?.();
          return { value: undefined, done: true };
        },
      };
    },
  };
}
