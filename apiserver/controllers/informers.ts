/**
 * Shared informers for the controllers of one API server: one list and watch, through the API, for
 * each resource that any controller needs. Objects are passed on and not cached, so each controller
 * keeps what it needs. Custom resources are not converted, so listeners may rely only on their
 * metadata.
 */
import { childSignal } from '../../base/async/child-signal';
import { delay, type Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { isJsonObject } from '../machinery/json';
import type { KubernetesObject, ObjectMeta } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { ResourceDefinition } from '../registry';
import { collectionPath, UNCONVERTED, type ResourceTable } from './resource-table';

/** Receives changes. The callbacks must not block, so they should only queue work. */
export interface ObjectListener {
  /** Whether the listener wants the events of this resource. */
  concerns(resource: ResourceDefinition): boolean;
  /** An object as it is now: new, changed, or found by a list. */
  changed(resource: ResourceDefinition, object: KubernetesObject): void;
  /** The last state of an object that is gone. */
  deleted(resource: ResourceDefinition, object: KubernetesObject): void;
  /** Called after a list. Objects missing from `uids` were deleted while no watch was running. */
  listed?(resource: ResourceDefinition, uids: ReadonlySet<string>): void;
}

/**
 * Resolves once a resource has an object, or the signal aborts. Calls `onEmpty` if it must wait.
 * Most resources stay empty, and this can be much cheaper than a list and a watch through the API.
 */
export type WhenPopulated = (
  resource: ResourceDefinition,
  options: { readonly onEmpty: () => void; readonly signal: AbortSignal },
) => Promise<void>;

/** Dependencies and listeners of the informers. */
export interface InformersOptions {
  readonly client: Loopback;
  readonly resources: ResourceTable;
  readonly listeners: readonly ObjectListener[];
  readonly whenPopulated?: WhenPopulated | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Objects per list page. A large page would delay all other requests. */
const PAGE_SIZE = 500;
/** A watch that ends costs a list if the resource was busy meanwhile. */
const WATCH_SECONDS = 24 * 60 * 60;
const RETRY_MS = 100;

/** A running informer. */
interface Followed {
  readonly stop: () => void;
  readonly whenListed: Promise<void>;
  readonly ended: Promise<void>;
}

/** Runs an informer for each resource that a listener needs. */
export class Informers {
  readonly #options: InformersOptions;
  readonly #followed = new Map<ResourceDefinition, Followed>();

  constructor(options: InformersOptions) {
    this.#options = options;
  }

  /** Resolves once all of this listener's resources have been listed. */
  async whenListed(listener: ObjectListener): Promise<void> {
    const concerned = [...this.#followed].filter(([resource]) => listener.concerns(resource));
    await Promise.all(concerned.map(([, { whenListed }]) => whenListed));
  }

  /** Starts the informers, and later those of resources that are added to the table. */
  start(signal: AbortSignal): void {
    const { resources } = this.#options;
    const forget = resources.onChange(() => this.#follow(signal));
    signal.addEventListener('abort', forget, { once: true });
    this.#follow(signal);
  }

  /** Resolves when all informers have stopped, after the signal of `start` has aborted. */
  async ended(): Promise<void> {
    await Promise.all([...this.#followed.values()].map(({ ended }) => ended));
  }

  #follow(signal: AbortSignal): void {
    const { resources, listeners } = this.#options;
    const wanted = new Set(
      resources.all().filter((resource) => listeners.some((each) => each.concerns(resource))),
    );
    for (const [resource, { stop }] of this.#followed) {
      if (wanted.has(resource)) continue;
      this.#followed.delete(resource);
      stop();
    }
    for (const resource of wanted) {
      if (this.#followed.has(resource)) continue;
      const { signal: own, end: stop } = childSignal(signal);
      const informer = new Informer(resource, this.#options);
      const { whenListed } = informer;
      this.#followed.set(resource, { stop, whenListed, ended: informer.run(own) });
    }
  }
}

/** Lists and watches one resource. */
class Informer {
  readonly whenListed: Promise<void>;
  readonly #resource: ResourceDefinition;
  readonly #options: InformersOptions;
  readonly #listeners: readonly ObjectListener[];
  #listed: () => void = () => undefined;

  constructor(resource: ResourceDefinition, options: InformersOptions) {
    this.#resource = resource;
    this.#options = options;
    this.#listeners = options.listeners.filter((listener) => listener.concerns(resource));
    this.whenListed = new Promise((resolve) => (this.#listed = resolve));
  }

  /** Lists, watches from there, and lists again only when the watch cannot be resumed. */
  async run(signal: AbortSignal): Promise<void> {
    const onEmpty = (): void => this.#announceList(new Set());
    await this.#options.whenPopulated?.(this.#resource, { onEmpty, signal });
    let resourceVersion: string | undefined;
    while (!isAborted(signal)) {
      try {
        resourceVersion ??= await this.#list(signal);
        for await (const { type, object } of this.#watch(resourceVersion, signal)) {
          resourceVersion = object.metadata.resourceVersion ?? resourceVersion;
          const heard = type === 'DELETED' ? 'deleted' : 'changed';
          for (const listener of this.#listeners) listener[heard](this.#resource, object);
        }
      } catch (error) {
        if (isAborted(signal)) break;
        if (isApiError(error, 'Expired')) {
          resourceVersion = undefined;
          continue;
        }
        const cause = error instanceof Error ? error.message : String(error);
        const { resource } = this.#resource;
        this.#options.logger.warn('informer failed to list or watch', { resource, cause });
        await delay(this.#options.clock, RETRY_MS, signal);
      }
    }
    this.#listed();
  }

  #watch(resourceVersion: string, signal: AbortSignal): ReturnType<Loopback['watch']> {
    const query = { ...UNCONVERTED, resourceVersion, timeoutSeconds: String(WATCH_SECONDS) };
    return this.#options.client.watch({ path: collectionPath(this.#resource), query, signal });
  }

  /** Reads everything, page by page; returns the revision of the state it has read. */
  async #list(signal: AbortSignal): Promise<string> {
    const uids = new Set<string>();
    const path = collectionPath(this.#resource);
    let page: ObjectMeta = {};
    do {
      const query = { ...UNCONVERTED, limit: String(PAGE_SIZE), ...continueOf(page) };
      const list = await this.#options.client.send({ method: 'GET', path, query, signal });
      if (!isJsonObject(list)) throw new Error(`Invalid list response from ${path}`);
      for (const object of list['items'] as readonly KubernetesObject[]) {
        uids.add(object.metadata.uid ?? '');
        for (const listener of this.#listeners) listener.changed(this.#resource, object);
      }
      page = list['metadata'] as ObjectMeta;
    } while (continueOf(page).continue !== undefined);
    this.#announceList(uids);
    return page.resourceVersion ?? '';
  }

  #announceList(uids: ReadonlySet<string>): void {
    for (const listener of this.#listeners) listener.listed?.(this.#resource, uids);
    this.#listed();
  }
}

function continueOf(page: ObjectMeta): { readonly continue?: string } {
  const token = page['continue'];
  return typeof token === 'string' && token !== '' ? { continue: token } : {};
}

/** A function, so that TypeScript does not narrow a value that changes across awaits. */
function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}
