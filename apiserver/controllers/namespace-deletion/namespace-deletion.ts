/**
 * Deletes the content of a terminating namespace, then removes its finalizer (K87).
 *
 *   marked, phase Terminating ─► is anything left? ── no ──► /finalize without `kubernetes` ─► gone
 *                                 ▲      │ yes
 *       an object of it is gone ──┘      └─► delete the Pods, and once they are gone all else;
 *                                            what stays (finalizers, grace) is reported in status
 *
 * The finalizer is removed only after a check finds nothing. That catches objects created by a
 * server that had not yet seen the namespace terminate.
 */
import { inParallel } from '../../../base/async/in-parallel';
import type { FeatureGates } from '../../features';
import { DECODABLE } from '../../loopback';
import { objectsAt } from '../../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import { formatTime } from '../../machinery/time';
import { NAMESPACE_FINALIZER, namespaceFinalizers, type ResourceDefinition } from '../../registry';
import { deleteInPages, readMetadata } from '../collection-pages';
import { DEFINITIONS } from '../definitions';
import {
  NAMESPACES,
  watchChanges,
  type Controller,
  type ControllerContext,
  type Namespace,
  type Observer,
} from '../framework';
import { collectionPath, hasConversionWebhook, laneOf, UNCONVERTED } from '../resource-table';
import { aggregatedVersions, deleteAggregated, type AggregatedVersion } from './aggregated-content';
import { withConditions } from './conditions';
import { RemainingContent } from './remaining-content';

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

export class NamespaceDeletion implements Controller, Observer {
  readonly watches = [
    watchChanges(NAMESPACES, (_, current) =>
      current?.metadata.deletionTimestamp === undefined ? [] : [current.metadata.name],
    ),
  ];
  readonly observes = this;
  readonly workers = WORKERS;
  readonly #context: ControllerContext;
  readonly #queue: ControllerContext['queue'];
  readonly #isOrdered: boolean;
  /** Namespaces whose remaining content waits for finalizers or grace periods. */
  readonly #held = new Set<string>();

  constructor(context: ControllerContext, gates: FeatureGates) {
    this.#context = context;
    this.#isOrdered = gates.isEnabled('OrderedNamespaceDeletion');
    this.#queue = context.queue;
  }

  concerns(resource: ResourceDefinition): boolean {
    return resource.isNamespaced;
  }

  deleted(_resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const { namespace = '' } = metadata;
    if (this.#held.has(namespace)) this.#queue.addAfter(namespace, LOOK_AGAIN_MS);
  }

  /** Deletions may have been missed while no watch was running. */
  listed(): void {
    for (const name of this.#held) this.#queue.addAfter(name, LOOK_AGAIN_MS);
  }

  async reconcile(name: string): Promise<void> {
    this.#held.delete(name);
    // Read consistently: a new namespace of this name must not lose its content.
    const namespace = await this.#context.client.get(NAMESPACES, name);
    if (namespace?.metadata.deletionTimestamp === undefined) return;
    if (!namespaceFinalizers(namespace).includes(NAMESPACE_FINALIZER)) return;
    const [found, aggregated] = await Promise.all([
      this.#resourcesWithContent(name),
      aggregatedVersions(this.#context.client),
    ]);
    if (found.length > 0) this.#held.add(name);
    const remaining = await this.#deleteContent(name, found, aggregated);
    this.#context.signal.throwIfAborted();
    if (remaining.isEmpty) {
      if (found.length === 0) await this.#finalize(namespace);
      else this.#queue.add(name);
      return;
    }
    if (aggregated.length > 0) this.#queue.addAfter(name, AGGREGATED_POLL_MS);
    const reported = withConditions(namespace, remaining, formatTime(this.#context.clock.wallMs()));
    if (reported !== undefined) {
      const path = `/api/v1/namespaces/${name}/status`;
      await this.#context.client.send({ method: 'PUT', path, body: reported });
    }
    if (remaining.failures.length > 0) throw new Error(remaining.failures.join(', '));
  }

  async #resourcesWithContent(namespace: string): Promise<readonly ResourceDefinition[]> {
    const found: ResourceDefinition[] = [];
    const namespaced = this.#context.resources.all().filter((each) => each.isNamespaced);
    await inParallel(namespaced, LOOKS_AT_ONCE, async (resource) => {
      const query = { ...UNCONVERTED, ...DECODABLE, limit: '1' };
      const path = collectionPath(resource, namespace);
      const page = await this.#context.client.send({ method: 'GET', path, query });
      // The deletion of an undecodable value fails, and the namespace's conditions then name it.
      const hasOmitted = (page as KubernetesObject).metadata['omitted'] !== undefined;
      if (hasOmitted || objectsAt(page, 'items').length > 0) found.push(resource);
    });
    return found;
  }

  /** Deletes everything of these resources; returns what is still there. */
  async #deleteContent(
    namespace: string,
    found: readonly ResourceDefinition[],
    aggregated: readonly AggregatedVersion[],
  ): Promise<RemainingContent> {
    const { client } = this.#context;
    const remaining = new RemainingContent();
    const deleteAll = (resource: ResourceDefinition): Promise<void> =>
      remaining.record(resource, async (left) => {
        const path = collectionPath(resource, namespace);
        await deleteInPages(client, path);
        await readMetadata(client, path, left);
      });
    // k8s: Pods must not outlive what restricts them, such as NetworkPolicies.
    const pods = found.find((each) => this.#isOrdered && groupResourceName(each) === 'pods');
    if (pods !== undefined) await deleteAll(pods);
    if (remaining.resources.size > 0) return remaining;
    const plain = found.filter((resource) => resource !== pods && !hasConversionWebhook(resource));
    await inParallel(plain, RESOURCES_AT_ONCE, deleteAll);
    await this.#queue.moveToLane(namespace, laneOf(found));
    await inParallel(found.filter(hasConversionWebhook), RESOURCES_AT_ONCE, deleteAll);
    if (aggregated.length > 0) await this.#queue.moveToLane(namespace, 'aggregated');
    await inParallel(aggregated, RESOURCES_AT_ONCE, (version) =>
      deleteAggregated({ client, namespace }, version, remaining),
    );
    await remaining.record(DEFINITIONS, () => this.#requireDecodableDefinitions());
    return remaining;
  }

  /** An undecodable CRD may have objects here that no list shows. A list of no CRD fails for it. */
  async #requireDecodableDefinitions(): Promise<void> {
    const query = { labelSelector: 'keelson.dev/none,!keelson.dev/none' };
    await this.#context.client.send({ method: 'GET', path: collectionPath(DEFINITIONS), query });
  }

  async #finalize(namespace: Namespace): Promise<void> {
    const finalizers = namespaceFinalizers(namespace).filter(
      (each) => each !== NAMESPACE_FINALIZER,
    );
    const path = `/api/v1/namespaces/${namespace.metadata.name}/finalize`;
    const body = { ...namespace, spec: { finalizers } };
    await this.#context.client.send({ method: 'PUT', path, body });
  }
}
