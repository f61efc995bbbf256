/**
 * All custom resources of one API server (K89). Every API server watches the CRDs in the store for
 * itself, so a resource is served everywhere as soon as it is established.
 *
 *   definitions ── watch ──► resources with caches ──► router, discovery, OpenAPI, controllers
 *
 * A CRD that cannot be served is logged and skipped, without affecting the others.
 */
import type { Flow } from '../../../base/async/scheduler';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { hasCondition } from '../schema';
import type { ServedResource } from '../../http';
import { apiVersionOf, type GroupVersionResource } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import { decodableList, everything, WHOLE, type Storage, type StoredObject } from '../../storage';
import { CustomResource, type CustomResourceParts } from './custom-resource';

export interface CustomResourcesOptions extends CustomResourceParts {
  /** The storage of the CRDs. */
  readonly definitions: Storage;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether a group version is built in, so that no CRD can add to it. */
  readonly isBuiltin: (groupVersion: string) => boolean;
  /** Called with the served versions of a CRD whenever one is added, removed or changed. */
  readonly changed: (name: string, versions: readonly ResourceDefinition[]) => void;
}

/** One version of a custom resource, with the resource that it belongs to. */
export interface ServedCustomResource {
  readonly resource: CustomResource;
  readonly version: ServedResource;
}

interface Followed {
  readonly uid: string | undefined;
  readonly resourceVersion: string;
  /** Undefined if the definition cannot be served. */
  readonly resource: CustomResource | undefined;
}

/** Delay before the CRD watch is reopened. It ends whenever its cache is rebuilt. */
const WATCH_AGAIN_MS = 100;

/** Watches the CRDs and serves the resources of those that are established. */
export class CustomResources {
  /**
   * Resolves after the first attempt to serve the stored CRDs. A controller that started earlier
   * would take a namespace with custom resources for empty.
   */
  readonly whenLoaded: Promise<void>;
  readonly #options: CustomResourcesOptions;
  readonly #byName = new Map<string, Followed>();
  readonly #loaded: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #served = new Map<string, ServedCustomResource>();
  #refreshed: Promise<void> = Promise.resolve();

  constructor(options: CustomResourcesOptions) {
    this.#options = options;
    this.whenLoaded = this.#loaded.promise;
  }

  /** The custom resources among these. */
  select(targets: readonly GroupVersionResource[]): readonly ServedCustomResource[] {
    return targets.flatMap((target) => this.#served.get(keyOf(target)) ?? []);
  }

  /** The definition that serves its requests; undefined if there is none. */
  definitionOf(target: GroupVersionResource): ResourceDefinition | undefined {
    return this.#served.get(keyOf(target))?.version.definition;
  }

  /**
   * The resource of a request, with a filled cache; undefined if there is none. On a miss it first
   * reads the store, since another server may have established the CRD a moment ago.
   */
  async find(
    target: GroupVersionResource,
    signal: AbortSignal,
  ): Promise<ServedResource | undefined> {
    if (!this.#served.has(keyOf(target))) await this.#lookAgain(target, signal);
    const found = this.#served.get(keyOf(target));
    await found?.resource.whenReady(signal);
    return found?.version;
  }

  /** Watches the CRDs until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    while (!signal.aborted) {
      await this.#follow(signal).catch((error: unknown) => {
        if (signal.aborted) return;
        const cause = error instanceof Error ? error.message : String(error);
        logger.warn('the CRD watch ended', { cause });
      });
      this.#loaded.resolve();
      await delay(clock, WATCH_AGAIN_MS, signal);
    }
    this.#loaded.resolve();
    await this.#refreshed;
    await Promise.all([...this.#byName.values()].map(async ({ resource }) => resource?.close()));
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { definitions } = this.#options;
    await definitions.whenReady(signal);
    const events = await definitions.watch({
      scope: WHOLE,
      start: { kind: 'now', freshness: { kind: 'any' } },
      predicate: everything,
      bookmarks: false,
      initialEventsEnd: false,
      omitsUndecodable: true,
      signal,
    });
    await this.#refreshAll().catch(async (error: unknown) => {
      // The watch has joined the cache already.
      await events[Symbol.asyncIterator]().return?.();
      throw error;
    });
    this.#loaded.resolve();
    for await (const event of events) {
      if (event.kind === 'bookmark') continue;
      await this.#refresh(event.object.path);
      // The pause comes afterwards, so that a single change is served at once.
      await this.#options.flow.turn();
    }
  }

  async #lookAgain({ group, resource }: GroupVersionResource, signal: AbortSignal): Promise<void> {
    const { definitions } = this.#options;
    const name = `${resource}.${group}`;
    const stored = await definitions.get(name, { kind: 'consistent' }, signal);
    if (stored === undefined || !hasCondition(stored.object, 'Established')) return;
    const { resourceVersion } = stored;
    await definitions.get(name, { kind: 'notOlderThan', resourceVersion }, signal);
    await this.#refresh(name);
  }

  #refresh(name: string): Promise<void> {
    return this.#inSequence(async () => {
      this.#update(name, await this.#options.definitions.get(name, { kind: 'any' }));
    });
  }

  #refreshAll(): Promise<void> {
    return this.#inSequence(async () => {
      const { definitions, flow } = this.#options;
      const request = { ...decodableList({ kind: 'any' }), flow };
      const { items, omitted = [] } = await definitions.list(request);
      // A CRD that has become undecodable is served as it was.
      const names = new Set([...items.map(({ path }) => path), ...omitted]);
      for (const name of this.#byName.keys()) if (!names.has(name)) this.#update(name, undefined);
      for (const stored of items) {
        if (stored !== items[0]) await flow.turn();
        this.#update(stored.path, stored);
      }
    });
  }

  /** Refreshes run in sequence, so that an older state never overwrites a newer one. */
  #inSequence(refresh: () => Promise<void>): Promise<void> {
    const refreshed = this.#refreshed.then(refresh);
    this.#refreshed = refreshed.catch(() => undefined);
    return refreshed;
  }

  /** A change closes what it replaces, and is therefore published without a pause. */
  #update(name: string, stored: StoredObject | undefined): void {
    const known = this.#byName.get(name);
    if (known?.resourceVersion === stored?.resourceVersion) return;
    const before = this.#servedBy(name);
    const isSame = known?.uid === stored?.object.metadata.uid;
    if (!isSame) void known?.resource?.close();
    if (stored === undefined) this.#byName.delete(name);
    else this.#byName.set(name, this.#followed(stored, isSame ? known?.resource : undefined));
    const after = this.#servedBy(name);
    for (const { version } of before) this.#served.delete(keyOf(version.definition));
    for (const each of after) this.#served.set(keyOf(each.version.definition), each);
    // A CRD that is not yet established does not change what is served.
    if (before.length + after.length === 0) return;
    const versions = after.map(({ version }) => version.definition);
    this.#options.changed(name, versions);
  }

  #servedBy(name: string): readonly ServedCustomResource[] {
    const resource = this.#byName.get(name)?.resource;
    if (resource === undefined) return [];
    return resource.served
      .filter(({ definition }) => !this.#options.isBuiltin(apiVersionOf(definition)))
      .map((version) => ({ resource, version }));
  }

  #followed({ object, resourceVersion }: StoredObject, known?: CustomResource): Followed {
    const { logger } = this.#options;
    const { uid } = object.metadata;
    try {
      if (known !== undefined) known.follow(object);
      const resource = known ?? new CustomResource(object, this.#options);
      return { uid, resourceVersion, resource };
    } catch (error) {
      const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
      logger.error('a custom resource cannot be served', { name: object.metadata.name, cause });
      void known?.close();
      return { uid, resourceVersion, resource: undefined };
    }
  }
}

function keyOf(target: GroupVersionResource): string {
  return `${apiVersionOf(target)}/${target.resource}`;
}
