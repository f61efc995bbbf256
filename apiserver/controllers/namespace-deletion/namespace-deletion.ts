/**
 * Deletes the content of a terminating namespace, then removes its finalizer (K87).
 *
 *   marked, phase Terminating ─► is anything left? ── no ──► /finalize without `kubernetes` ─► gone
 *                                 ▲      │ yes
 *       an object of it is gone ──┘      └─► delete the content of all resources, a few at a time;
 *                                            what stays (finalizers, grace) is reported in status
 *
 * The finalizer is removed only after a check finds nothing. That catches objects created by a
 * server that had not yet seen the namespace terminate.
 */
import { inParallel } from '../../../base/async/in-parallel';
import type { Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Loopback } from '../../loopback';
import { isJsonObject } from '../../machinery/json';
import type { KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import { NAMESPACE_FINALIZER, namespaceFinalizers, type ResourceDefinition } from '../../registry';
import type { Controller } from '../controller';
import {
  collectionPath,
  hasConversionWebhook,
  laneOf,
  UNCONVERTED,
  type ResourceTable,
} from '../resource-table';
import { WorkQueue } from '../framework';
import { aggregatedVersions, deleteAggregated, type AggregatedVersion } from './aggregated-content';
import { withConditions } from './conditions';
import { RemainingContent } from './remaining-content';

/** Dependencies of the `namespace-deletion` controller. */
export interface NamespaceDeletionOptions {
  readonly client: Loopback;
  readonly resources: ResourceTable;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Namespaces that are emptied at once. */
const WORKERS = 10;
/** Resources of one namespace that are emptied at once. */
const RESOURCES_AT_ONCE = 10;
/** Checking all resources is cheap, because concurrent reads share one ReadIndex round. */
const LOOKS_AT_ONCE = 100;
/** Objects are often deleted in bursts, so one delayed check covers a whole burst. */
const LOOK_AGAIN_MS = 50;
/** No informer follows aggregated objects, so they are polled. */
const AGGREGATED_POLL_MS = 2_000;

/** The `namespace-deletion` controller. */
export class NamespaceDeletion implements Controller {
  readonly #options: NamespaceDeletionOptions;
  readonly #queue: WorkQueue;
  /** Namespaces whose remaining content waits for finalizers or grace periods. */
  readonly #held = new Set<string>();

  constructor(options: NamespaceDeletionOptions) {
    this.#options = options;
    const { clock, logger } = options;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#empty(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  /** Namespaces and all namespaced resources. */
  concerns(resource: ResourceDefinition): boolean {
    return isNamespaces(resource) || resource.isNamespaced;
  }

  changed(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    if (!isNamespaces(resource) || metadata.deletionTimestamp === undefined) return;
    this.#queue.add(metadata.name ?? '');
  }

  deleted(_resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const { namespace = '' } = metadata;
    if (this.#held.has(namespace)) this.#queue.addAfter(namespace, LOOK_AGAIN_MS);
  }

  /** Deletions may have been missed while no watch was running. */
  listed(): void {
    for (const name of this.#held) this.#queue.addAfter(name, LOOK_AGAIN_MS);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #empty(name: string, signal: AbortSignal): Promise<void> {
    this.#held.delete(name);
    const namespace = await this.#read(name, signal);
    if (namespace?.metadata.deletionTimestamp === undefined) return;
    if (!namespaceFinalizers(namespace).includes(NAMESPACE_FINALIZER)) return;
    const [found, aggregated] = await Promise.all([
      this.#resourcesWithContent(name, signal),
      aggregatedVersions(this.#options.client, signal),
    ]);
    if (found.length > 0) this.#held.add(name);
    const remaining = await this.#deleteContent(name, found, aggregated, signal);
    signal.throwIfAborted();
    if (remaining.isEmpty) {
      if (found.length === 0) await this.#finalize(namespace, signal);
      else this.#queue.add(name);
      return;
    }
    if (aggregated.length > 0) this.#queue.addAfter(name, AGGREGATED_POLL_MS);
    const reported = withConditions(namespace, remaining, formatTime(this.#options.clock.wallMs()));
    if (reported !== undefined) {
      const path = `/api/v1/namespaces/${name}/status`;
      await this.#options.client.send({ method: 'PUT', path, body: reported, signal });
    }
    if (remaining.failures.length > 0) throw new Error(remaining.failures.join(', '));
  }

  async #read(name: string, signal: AbortSignal): Promise<KubernetesObject | undefined> {
    try {
      const path = `/api/v1/namespaces/${name}`;
      return (await this.#options.client.send({ method: 'GET', path, signal })) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  async #resourcesWithContent(
    namespace: string,
    signal: AbortSignal,
  ): Promise<readonly ResourceDefinition[]> {
    const found: ResourceDefinition[] = [];
    const namespaced = this.#options.resources.all().filter((each) => each.isNamespaced);
    await inParallel(namespaced, LOOKS_AT_ONCE, async (resource) => {
      const query = { limit: '1' };
      if ((await this.#list(resource, namespace, query, signal)).length > 0) found.push(resource);
    });
    return found;
  }

  /** Deletes everything of these resources; returns what is still there. */
  async #deleteContent(
    namespace: string,
    found: readonly ResourceDefinition[],
    aggregated: readonly AggregatedVersion[],
    signal: AbortSignal,
  ): Promise<RemainingContent> {
    const { client } = this.#options;
    const remaining = new RemainingContent();
    const deleteAll = (resource: ResourceDefinition): Promise<void> =>
      remaining.record(resource, this.#deleteObjects(resource, namespace, signal));
    const plain = found.filter((resource) => !hasConversionWebhook(resource));
    await inParallel(plain, RESOURCES_AT_ONCE, deleteAll);
    await this.#queue.moveToLane(namespace, laneOf(found));
    await inParallel(found.filter(hasConversionWebhook), RESOURCES_AT_ONCE, deleteAll);
    if (aggregated.length > 0) await this.#queue.moveToLane(namespace, 'aggregated');
    await inParallel(aggregated, RESOURCES_AT_ONCE, (version) =>
      deleteAggregated({ client, namespace, signal }, version, remaining),
    );
    return remaining;
  }

  /** Returns the objects that are still there. */
  async #deleteObjects(
    resource: ResourceDefinition,
    namespace: string,
    signal: AbortSignal,
  ): Promise<readonly KubernetesObject[]> {
    const path = collectionPath(resource, namespace);
    await this.#options.client.send({ method: 'DELETE', path, signal });
    return this.#list(resource, namespace, {}, signal);
  }

  async #list(
    resource: ResourceDefinition,
    namespace: string,
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<readonly KubernetesObject[]> {
    const path = collectionPath(resource, namespace);
    const list = await this.#options.client.send({
      method: 'GET',
      path,
      query: { ...UNCONVERTED, ...query },
      signal,
    });
    return isJsonObject(list) ? (list['items'] as readonly KubernetesObject[]) : [];
  }

  async #finalize(namespace: KubernetesObject, signal: AbortSignal): Promise<void> {
    const finalizers = namespaceFinalizers(namespace).filter(
      (each) => each !== NAMESPACE_FINALIZER,
    );
    const path = `/api/v1/namespaces/${namespace.metadata.name ?? ''}/finalize`;
    const spec = isJsonObject(namespace['spec']) ? namespace['spec'] : {};
    const body = { ...namespace, spec: { ...spec, finalizers } };
    await this.#options.client.send({ method: 'PUT', path, body, signal });
  }
}

function isNamespaces({ group, resource }: ResourceDefinition): boolean {
  return group === '' && resource === 'namespaces';
}
