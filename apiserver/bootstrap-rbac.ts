/**
 * Reconciles the default roles and bindings at startup (K73), through the loopback client. Several
 * API servers may do so at once: after a lost race, the object is read and compared again.
 */
import {
  BOOTSTRAP_CLUSTER_ROLE_BINDINGS,
  BOOTSTRAP_CLUSTER_ROLES,
  BOOTSTRAP_ROLE_BINDINGS,
  BOOTSTRAP_ROLES,
  changeFor,
  RBAC_GROUP,
  type Change,
} from './auth';
import { objectsFor, type FeatureGates } from './features';
import { DECODABLE, type Loopback } from './loopback';
import type { KubernetesObject } from './machinery/object';
import { isApiError } from './machinery/status';

const API = `/apis/${RBAC_GROUP}/v1`;
/** Races end after a round or two. A client that reverts every write must not block startup. */
const ROUNDS_MAX = 5;
/** The errors of a write that lost a race with another server. */
const LOST_RACES = ['AlreadyExists', 'Conflict', 'NotFound'];

const RESOURCES = [
  ['clusterroles', BOOTSTRAP_CLUSTER_ROLES],
  ['clusterrolebindings', BOOTSTRAP_CLUSTER_ROLE_BINDINGS],
  ['roles', BOOTSTRAP_ROLES],
  ['rolebindings', BOOTSTRAP_ROLE_BINDINGS],
] as const;

/** Resolves when every default object is up to date or has been skipped. */
export async function bootstrapRbac(
  loopback: Loopback,
  gates: FeatureGates,
  signal: AbortSignal,
): Promise<void> {
  const collections = new Map<string, KubernetesObject[]>();
  for (const [resource, objects] of RESOURCES) {
    for (const object of objectsFor(gates, objects)) {
      const { namespace } = object.metadata;
      const place = namespace === undefined ? '' : `/namespaces/${namespace}`;
      const path = `${API}${place}/${resource}`;
      collections.getOrInsert(path, []).push(object);
    }
  }
  // Concurrently: run in sequence, these hundreds of writes would dominate the first startup.
  await Promise.all(
    [...collections].map(([path, wanted]) => reconcile({ loopback, path, signal }, wanted)),
  );
}

/** A collection's path, and the client that accesses it. */
interface Collection {
  readonly loopback: Loopback;
  readonly path: string;
  readonly signal: AbortSignal;
}

async function reconcile(
  collection: Collection,
  wanted: readonly KubernetesObject[],
): Promise<void> {
  const { loopback, path, signal } = collection;
  for (let round = 1; round <= ROUNDS_MAX; round++) {
    const list = await loopback.send({
      method: 'GET',
      path,
      query: DECODABLE,
      signal: AbortSignal.any([signal]),
    });
    const { items } = list as unknown as { readonly items: readonly KubernetesObject[] };
    const existing = new Map(items.map((item) => [item.metadata.name, item]));
    const changes = wanted
      .map((object) => changeFor(existing.get(object.metadata.name), object))
      .filter((change) => change !== undefined);
    const isDone = await Promise.all(changes.map((change) => apply(collection, change)));
    if (isDone.every(Boolean)) return;
  }
}

/** Makes a change. Returns false if the object needs another round. */
async function apply(
  { loopback, path, signal }: Collection,
  { method, object }: Change,
): Promise<boolean> {
  const own = `${path}/${encodeURIComponent(object.metadata.name ?? '')}`;
  try {
    await loopback.send({
      method,
      path: method === 'POST' ? path : own,
      body: object,
      // A signal per request: a hundred listeners on one signal look like a leak.
      signal: AbortSignal.any([signal]),
    });
    return method !== 'DELETE';
  } catch (error) {
    if (LOST_RACES.some((reason) => isApiError(error, reason))) return false;
    throw error;
  }
}
