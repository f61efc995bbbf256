/**
 * Deletes objects whose owners are gone (K87). Dependents are deleted after their owner
 * (Background) or before it (Foreground), or lose their reference to it (Orphan). The registry
 * records the policy as a finalizer, so no work is lost if this server dies.
 *
 *   owner marked, `orphan`              ─► references removed ────────► finalizer removed
 *   owner marked, `foregroundDeletion`  ─► all dependents are deleted ► finalizer removed
 *                                          (at once, if none has `blockOwnerDeletion`)
 *   owner gone, or never there          ─► each dependent is checked ─► deleted if no owner is left
 *
 * An owner counts as absent only after a read from the store or its deletion event. Each write has
 * the checked resourceVersion as a precondition, so an object that changed is checked again.
 */
import type { Eventual } from '../../../base/async/eventual';
import { inParallel } from '../../../base/async/in-parallel';
import {
  groupResourceName,
  isEventResource,
  type Json,
  type KubernetesObject,
  type ObjectMeta,
} from '../../machinery/object';
import { type ResourceDefinition } from '../../registry';
import { DEFINITIONS } from '../definitions';
import {
  keyOf,
  type Controller,
  type ControllerContext,
  type Listing,
  type Observer,
} from '../framework';
import {
  collectionPath,
  groupOf,
  kindKey,
  laneOf,
  objectPath,
  UNCONVERTED,
} from '../resource-table';
import { reportMisplacedOwner } from './misplaced-owner';
import { OwnerGraph, ownersOf, waitsFor, type GraphNode, type OwnerReference } from './owner-graph';

const WORKERS = 20;
/** Tells a full store that the deletion of an owner waits for this patch of a dependent (S59). */
const AWAITED = { deletionStep: 'true' };

/** An owner's state. `waiting` means that it is being deleted in the foreground. */
type OwnerState = 'present' | 'absent' | 'waiting';

/** An owner's dependents by key segment, for the resources in which the graph may lack some. */
type ReadDependents = ReadonlyMap<string, readonly GraphNode[]>;

export class GarbageCollector implements Controller, Observer {
  readonly observes = this;
  readonly workers = WORKERS;
  readonly #context: ControllerContext;
  readonly #queue: ControllerContext['queue'];
  readonly #graph = new OwnerGraph();
  /** The kinds of owners that could not be checked, because they were not served. */
  readonly #unserved = new Set<string>();
  /** The name of the CRD of each kind that has been served. */
  readonly #definitions = new Map<string, string>();
  /** Owners in foreground deletion whose dependents are queued. `changed` queues later ones. */
  readonly #preceded = new WeakSet<GraphNode>();

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#queue = context.queue;
  }

  /** Events are skipped: they expire, are numerous, and own nothing. */
  concerns(resource: ResourceDefinition): boolean {
    return !isEventResource(resource);
  }

  changed(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const node = nodeOf(resource, metadata);
    const previous = this.#graph.update(node);
    if (this.#graph.node(node.uid) === undefined && previous === undefined) return;
    this.#wakeOwners(previous);
    const { namespace = '', deletionTimestamp } = metadata;
    // An object that is being deleted checks no owner.
    const owners = deletionTimestamp === undefined ? node.owners : [];
    this.#passOnChecks(previous, owners);
    const ownersToCheck = owners.filter((each) => this.#graph.mustCheck(each, namespace));
    const isAwaited = owners.some(({ uid }) => this.#isInForeground(uid));
    if (ownersToCheck.length > 0 || isAwaited || deletionTimestamp !== undefined)
      this.#queue.add(node.uid);
  }

  deleted(_resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    this.#forget(metadata);
  }

  listed(
    listed: ResourceDefinition,
    { uids, omitted }: Listing,
    signal: AbortSignal,
  ): Eventual<void> {
    const { resources, flow } = this.#context;
    // Compare key segments: a custom resource gets a new definition whenever its CRD changes.
    const { keySegment } = listed;
    const listedKind = kindKey(listed.group, listed.kind);
    const wasUnserved = this.#unserved.delete(listedKind);
    if (listed.custom) this.#definitions.set(listedKind, groupResourceName(listed));
    const mustCheck = ({ uid, apiVersion, kind }: OwnerReference): boolean =>
      kind === listed.kind &&
      (wasUnserved || !uids.has(uid)) &&
      resources.ofKind(apiVersion, kind)?.keySegment === keySegment;
    const visit = ({ uid, resource, metadata, owners }: GraphNode): void => {
      const isUnlisted = resource.keySegment === keySegment && !uids.has(uid);
      if (isUnlisted && !omitted.has(keyOf({ metadata }))) this.#forget(metadata);
      const namespace = listed.isNamespaced ? metadata.namespace : '';
      for (const owner of owners.filter(mustCheck)) {
        // The CRD may be gone before the check. Revision 0 leaves the proof to a read.
        const isMissing = listed.custom && !uids.has(owner.uid) && namespace !== undefined;
        if (isMissing && this.#graph.goneAt(owner.uid, namespace) === undefined) {
          this.#graph.setGone(owner.uid, namespace, 0);
        }
        this.#queue.add(uid);
      }
    };
    // The nodes of this resource do not change meanwhile, because its informer waits.
    return flow.each(this.#graph.nodesAround(listed), visit, signal);
  }

  #forget({ uid = '', namespace = '', resourceVersion }: ObjectMeta): void {
    const previous = this.#graph.remove(uid);
    this.#wakeOwners(previous);
    this.#passOnChecks(previous, []);
    this.#graph.setGone(uid, namespace, Number(resourceVersion));
    for (const dependent of this.#graph.dependentsOf(uid)) this.#queue.add(dependent.uid);
  }

  /** Requeues the owners whose foreground deletion waits for this dependent. */
  #wakeOwners(dependent: GraphNode | undefined): void {
    for (const { uid } of dependent?.owners ?? []) {
      if (this.#isInForeground(uid)) this.#queue.add(uid);
    }
  }

  #isInForeground(uid: string): boolean {
    const owner = this.#graph.node(uid);
    return owner !== undefined && waitsFor(owner.metadata, 'foregroundDeletion');
  }

  /** Rechecks the owners that a dependent drops: other dependents may rely on its checks. */
  #passOnChecks(dependent: GraphNode | undefined, kept: readonly OwnerReference[]): void {
    const { namespace = '' } = dependent?.metadata ?? {};
    for (const owner of dependent?.owners ?? []) {
      if (kept.some(({ uid }) => uid === owner.uid)) continue;
      if (this.#graph.isCheckPending(owner, namespace)) this.#recheck(owner, namespace);
    }
  }

  async reconcile(uid: string): Promise<void> {
    const seen = this.#graph.node(uid);
    if (seen === undefined) return;
    // A dependent that is first seen after its owner has gone would be deleted.
    const read = waitsFor(seen.metadata, 'orphan') ? await this.#catchUp(seen) : undefined;
    const written = [seen, ...(read === undefined ? [] : this.#orphansOf(uid, read))];
    await this.#queue.moveToLane(uid, laneOf(written.map(({ resource }) => resource)));
    const node = this.#graph.node(uid);
    if (node === undefined) return;
    if (waitsFor(node.metadata, 'orphan')) {
      // If it was marked during the wait for a lane, that has queued it again.
      if (read !== undefined) await this.#orphan(node, read);
    } else if (waitsFor(node.metadata, 'foregroundDeletion')) await this.#precede(node);
    else if (node.metadata.deletionTimestamp === undefined) await this.#collect(node);
  }

  /**
   * Waits until the graph has all dependents of a marked owner, and lists those of the resources
   * whose watch does not work. Only an undecodable value in the owner's namespace fails that.
   */
  async #catchUp({ uid, resource, metadata }: GraphNode): Promise<ReadDependents> {
    const { catchUp, client } = this.#context;
    const mayDepend = (each: ResourceDefinition): boolean =>
      each.isNamespaced || !resource.isNamespaced;
    const read = new Map<string, GraphNode[]>();
    for (const behind of await catchUp(metadata.resourceVersion ?? '', mayDepend)) {
      const path = collectionPath(behind, metadata.namespace);
      const found: GraphNode[] = [];
      for await (const page of client.pages({ method: 'GET', path, query: UNCONVERTED })) {
        const nodes = page.map((object) => nodeOf(behind, object.metadata));
        found.push(...nodes.filter(({ owners }) => owners.some((each) => each.uid === uid)));
      }
      read.set(behind.keySegment, found);
    }
    return read;
  }

  #orphansOf(uid: string, read: ReadDependents): readonly GraphNode[] {
    return [...this.#graph.dependentsOf(uid)]
      .filter(({ resource }) => !read.has(resource.keySegment))
      .concat(...read.values());
  }

  /** Removes the owner's reference from its dependents, then the owner's finalizer. */
  async #orphan(owner: GraphNode, read: ReadDependents): Promise<void> {
    await inParallel(this.#orphansOf(owner.uid, read), WORKERS, async (dependent) => {
      const ownerReferences = dependent.owners.filter(({ uid }) => uid !== owner.uid);
      await this.#patch(dependent, { ownerReferences }, AWAITED);
    });
    await this.#removeFinalizer(owner, 'orphan');
  }

  /**
   * Foreground deletion: removes the finalizer if no dependent blocks, or else queues them all. A
   * blocking one may wait for one that is not, as a claim does for the Pod that uses it.
   */
  async #precede(owner: GraphNode): Promise<void> {
    const dependents = this.#graph.dependentsOf(owner.uid);
    if (!isBlocked(owner, dependents)) return this.#removeFinalizer(owner, 'foregroundDeletion');
    // Each dependent that goes wakes the owner, so reading all of them each time is quadratic.
    if (this.#preceded.has(owner)) return;
    this.#preceded.add(owner);
    const visit = (each: GraphNode): void => {
      if (each.metadata.deletionTimestamp === undefined) this.#queue.add(each.uid);
    };
    await this.#context.flow.each([...dependents], visit, this.#context.signal);
  }

  /** Deletes an object if none of its owners is left, or else drops the dangling references. */
  async #collect(node: GraphNode): Promise<void> {
    const states = new Map<OwnerReference, OwnerState>();
    for (const owner of node.owners) {
      const state = await this.#stateOf(owner, node);
      states.set(owner, state);
      if (state !== 'absent') this.#graph.endCheck(owner, node.metadata.namespace ?? '');
    }
    const ownerReferences = node.owners.filter((owner) => states.get(owner) === 'present');
    const isAwaited = [...states.values()].includes('waiting');
    if (ownerReferences.length > 0) {
      if (ownerReferences.length === node.owners.length) return;
      await this.#patch(node, { ownerReferences }, isAwaited ? AWAITED : {});
      return;
    }
    const dependents = [...this.#graph.dependentsOf(node.uid)];
    const isBefore = isAwaited && dependents.length > 0;
    if (!isBefore) {
      await this.#delete(node, policyOf(node.metadata));
      return;
    }
    // k8s: in a cycle each object would wait for the next, so this one stops blocking its owners.
    const isCircle = dependents.some(({ metadata }) => waitsFor(metadata, 'foregroundDeletion'));
    const unblocked = node.owners.map((owner) => ({ ...owner, blockOwnerDeletion: false }));
    const current = isCircle
      ? await this.#patch(node, { ownerReferences: unblocked }, AWAITED)
      : node.metadata;
    await this.#delete({ ...node, metadata: current }, 'Foreground');
  }

  async #stateOf(owner: OwnerReference, dependent: GraphNode): Promise<OwnerState> {
    const { namespace = '', resourceVersion } = dependent.metadata;
    const goneAt = this.#graph.goneAt(owner.uid, namespace);
    const resource = this.#context.resources.ofKind(owner.apiVersion, owner.kind);
    // A later dependent may be restored by `keelson undelete`, with an owner that is not yet seen.
    if (goneAt !== undefined && Number(resourceVersion) <= goneAt) return 'absent';
    if (resource === undefined) {
      const kind = kindKey(groupOf(owner.apiVersion), owner.kind);
      this.#unserved.add(kind);
      // An owner whose kind is not served cannot be read, but a deleted one returns after its CRD.
      const name = this.#definitions.get(kind);
      if (goneAt === undefined || name === undefined) return 'present';
      return (await this.#context.client.get(DEFINITIONS, name)) ? 'present' : 'absent';
    }
    const reference = { dependent, owner, resource };
    // A namespaced owner of a cluster-scoped dependent cannot be shown to be absent.
    if (resource.isNamespaced && namespace === '') {
      if (await reportMisplacedOwner(this.#context, reference)) this.#recheck(owner, namespace);
      return 'present';
    }
    const place = resource.isNamespaced ? { namespace } : {};
    const path = objectPath(resource, { ...place, name: owner.name });
    const found = (await this.#context.client.find(path, UNCONVERTED))?.metadata;
    if (found?.uid === owner.uid) {
      return waitsFor(found, 'foregroundDeletion') ? 'waiting' : 'present';
    }
    if (goneAt !== undefined) return 'absent';
    await reportMisplacedOwner(this.#context, reference);
    this.#recheck(owner, namespace);
    return 'absent';
  }

  /** Queues all dependents of an owner, when the one that checks it for all cannot confirm it. */
  #recheck(owner: OwnerReference, namespace: string): void {
    if (!this.#graph.uncheck(owner, namespace)) return;
    for (const { uid } of this.#graph.dependentsOf(owner.uid)) this.#queue.add(uid);
  }

  async #removeFinalizer(node: GraphNode, finalizer: string): Promise<void> {
    const finalizers = (node.metadata.finalizers ?? []).filter((each) => each !== finalizer);
    await this.#patch(node, { finalizers });
  }

  /** Patches metadata, provided that the object is unchanged since it was checked. */
  async #patch(
    { resource, metadata }: GraphNode,
    changes: { readonly [field: string]: Json },
    flags: Readonly<Record<string, string>> = {},
  ): Promise<ObjectMeta> {
    const query = { ...flags, ...UNCONVERTED };
    const { uid = '', resourceVersion = '' } = metadata;
    const body = { metadata: { uid, resourceVersion, ...changes } };
    const path = objectPath(resource, metadata);
    const object = await this.#context.client.send({ method: 'PATCH', path, query, body });
    return (object as KubernetesObject).metadata;
  }

  /** Deletes the object, provided that it is unchanged since it was checked. */
  async #delete({ resource, uid, metadata }: GraphNode, propagationPolicy: string): Promise<void> {
    const { resourceVersion = '' } = metadata;
    const body = { propagationPolicy, preconditions: { uid, resourceVersion } };
    await this.#context.client.send({
      method: 'DELETE',
      path: objectPath(resource, metadata),
      body,
    });
  }
}

/** Whether the foreground deletion of an owner waits for this dependent. */
function blocks({ uid, owners }: GraphNode, ownerUid: string): boolean {
  return (
    uid !== ownerUid &&
    owners.some((each) => each.uid === ownerUid && each.blockOwnerDeletion === true)
  );
}

function isBlocked(owner: GraphNode, dependents: Iterable<GraphNode>): boolean {
  for (const each of dependents) if (blocks(each, owner.uid)) return true;
  return false;
}

/** Keeps only the metadata that the collector needs, because annotations can be large. */
function nodeOf(resource: ResourceDefinition, metadata: ObjectMeta): GraphNode {
  const { name, namespace, uid = '', resourceVersion, deletionTimestamp, finalizers } = metadata;
  return {
    resource,
    uid,
    metadata: {
      uid,
      ...(name === undefined ? {} : { name }),
      ...(namespace === undefined ? {} : { namespace }),
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
      ...(deletionTimestamp === undefined ? {} : { deletionTimestamp }),
      ...(finalizers === undefined ? {} : { finalizers }),
    },
    owners: ownersOf(metadata),
  };
}

/** A finalizer that was set in advance selects the propagation policy. */
function policyOf({ finalizers = [] }: ObjectMeta): string {
  if (finalizers.includes('orphan')) return 'Orphan';
  return finalizers.includes('foregroundDeletion') ? 'Foreground' : 'Background';
}
