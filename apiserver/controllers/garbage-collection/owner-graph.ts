/**
 * The ownership graph, by uid. It holds only objects that have owner references or that wait for
 * their dependents before deletion, so most objects cost nothing here.
 */
import type { Json, ObjectMeta } from '../../machinery/object';
import { isJsonObject } from '../../machinery/json';
import type { ResourceDefinition } from '../../registry';

/** An entry of `metadata.ownerReferences`, with all its fields. */
export interface OwnerReference {
  readonly [field: string]: Json | undefined;
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  /** Foreground deletion of the owner waits for this dependent. */
  readonly blockOwnerDeletion?: boolean;
}

export interface GraphNode {
  readonly resource: ResourceDefinition;
  readonly uid: string;
  readonly metadata: ObjectMeta;
  readonly owners: readonly OwnerReference[];
}

/** The state of a referenced owner. */
interface Owner {
  readonly dependents: Set<GraphNode>;
  /** The state of the check that one dependent makes for all, by the `formOf` of its reference. */
  readonly checks: Map<string, 'pending' | 'done'>;
  /** The owner's deletion, once that is seen. The namespace is empty for cluster scope. */
  gone: { readonly namespace: string; readonly revision: number } | undefined;
}

/** The finalizers that the garbage collector removes (K48). */
export const GARBAGE_COLLECTION_FINALIZERS = ['foregroundDeletion', 'orphan'] as const;

/** Whether the object is being deleted and still has this finalizer. */
export function waitsFor(
  { deletionTimestamp, finalizers = [] }: ObjectMeta,
  finalizer: (typeof GARBAGE_COLLECTION_FINALIZERS)[number],
): boolean {
  return deletionTimestamp !== undefined && finalizers.includes(finalizer);
}

/** Tracks owners and dependents. It makes no decisions; the collector does. */
export class OwnerGraph {
  readonly #nodes = new Map<string, GraphNode>();
  readonly #owners = new Map<string, Owner>();
  /** The nodes by each of their `termsOf`. */
  readonly #byTerm = new Map<string, Set<GraphNode>>();

  node(uid: string): GraphNode | undefined {
    return this.#nodes.get(uid);
  }

  /** The nodes of a resource, and those with an owner of its kind. */
  nodesAround({ keySegment, kind }: Pick<ResourceDefinition, 'keySegment' | 'kind'>): GraphNode[] {
    const own = this.#byTerm.get(resourceTerm(keySegment)) ?? [];
    return [...new Set([...own, ...(this.#byTerm.get(ownerTerm(kind)) ?? [])])];
  }

  /** The objects that reference this uid as an owner. */
  dependentsOf(uid: string): Iterable<GraphNode> {
    return this.#owners.get(uid)?.dependents ?? [];
  }

  /** Records an object's current state, and returns its previous node. */
  update(node: GraphNode): GraphNode | undefined {
    const previous = this.#nodes.get(node.uid);
    // `keelson undelete` brings an owner back under its uid.
    const asOwner = this.#owners.get(node.uid);
    if (asOwner !== undefined) asOwner.gone = undefined;
    // Add the new links first: an owner's state is kept only while a dependent references it.
    for (const { uid } of node.owners) this.#ownerOf(uid).dependents.add(node);
    this.remove(node.uid);
    const isWaiting = GARBAGE_COLLECTION_FINALIZERS.some((each) => waitsFor(node.metadata, each));
    if (node.owners.length === 0 && !isWaiting) return previous;
    this.#nodes.set(node.uid, node);
    for (const term of termsOf(node))
      this.#byTerm.getOrInsertComputed(term, () => new Set()).add(node);
    return previous;
  }

  /** Forgets an object; its dependents stay. */
  remove(uid: string): GraphNode | undefined {
    const node = this.#nodes.get(uid);
    if (node === undefined) return undefined;
    this.#nodes.delete(uid);
    for (const term of termsOf(node)) {
      const nodes = this.#byTerm.get(term);
      nodes?.delete(node);
      if (nodes?.size === 0) this.#byTerm.delete(term);
    }
    for (const { uid: ownerUid } of node.owners) {
      const owner = this.#owners.get(ownerUid);
      owner?.dependents.delete(node);
      if (owner?.dependents.size === 0) this.#owners.delete(ownerUid);
    }
    return node;
  }

  /**
   * Whether a dependent with this reference must be checked. True for the first such dependent, and
   * for all once the owner is gone, because each resource has its own watch and a dependent may be
   * observed after its owner's deletion.
   */
  mustCheck(reference: OwnerReference, namespace: string): boolean {
    const { checks, gone } = this.#ownerOf(reference.uid);
    const form = formOf(reference, namespace);
    if (gone !== undefined) return true;
    if (checks.has(form)) return false;
    checks.set(form, 'pending');
    return true;
  }

  /** Whether a dependent was told to check this reference, and has not found the owner yet. */
  isCheckPending(reference: OwnerReference, namespace: string): boolean {
    return this.#owners.get(reference.uid)?.checks.get(formOf(reference, namespace)) === 'pending';
  }

  /** Records that a pending check has found the owner. */
  endCheck(reference: OwnerReference, namespace: string): void {
    if (!this.isCheckPending(reference, namespace)) return;
    this.#ownerOf(reference.uid).checks.set(formOf(reference, namespace), 'done');
  }

  /**
   * Makes the next use of a dangling reference be checked. Returns false if that was already so.
   */
  uncheck(reference: OwnerReference, namespace: string): boolean {
    return this.#owners.get(reference.uid)?.checks.delete(formOf(reference, namespace)) === true;
  }

  /** Records an owner's deletion, for its current and future dependents. */
  setGone(uid: string, namespace: string, revision: number): void {
    const owner = this.#owners.get(uid);
    if (owner === undefined) return;
    owner.gone = { namespace, revision };
  }

  /** The revision of the owner's deletion, if it was cluster-scoped or in this namespace. */
  goneAt(uid: string, namespace: string): number | undefined {
    const gone = this.#owners.get(uid)?.gone;
    return gone?.namespace === '' || gone?.namespace === namespace ? gone.revision : undefined;
  }

  #ownerOf(uid: string): Owner {
    return this.#owners.getOrInsertComputed(uid, () => ({
      dependents: new Set(),
      checks: new Map(),
      gone: undefined,
    }));
  }
}

function termsOf({ resource, owners }: GraphNode): readonly string[] {
  return [resourceTerm(resource.keySegment), ...owners.map(({ kind }) => ownerTerm(kind))];
}

function resourceTerm(keySegment: string): string {
  return `resource ${keySegment}`;
}

function ownerTerm(kind: string): string {
  return `owner ${kind}`;
}

/** A key for how a reference names its owner. With a valid uid, it may still lead nowhere. */
function formOf({ apiVersion, kind, name }: OwnerReference, namespace: string): string {
  return [apiVersion, kind, namespace, name].join('/');
}

/** The owners that an object names. */
export function ownersOf({ ownerReferences }: ObjectMeta): readonly OwnerReference[] {
  if (!Array.isArray(ownerReferences)) return [];
  return (ownerReferences as readonly Json[]).filter(isOwnerReference);
}

function isOwnerReference(value: Json): value is OwnerReference {
  return isJsonObject(value) && typeof value['uid'] === 'string';
}
