/**
 * An owner must be cluster-scoped or in the namespace of its dependent. Otherwise the dependent is
 * deleted, or never collected if it is cluster-scoped itself. Only a Warning Event explains that.
 */
import { objectsAt, textAt } from '../../machinery/fields';
import { apiVersionOf, type JsonObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import type { ResourceDefinition } from '../../registry';
import type { ControllerContext } from '../controller';
import { collectionPath, UNCONVERTED } from '../resource-table';
import type { GraphNode, OwnerReference } from './owner-graph';

/** A reference that leads to no object in the namespace of the dependent. */
export interface DanglingReference {
  readonly dependent: GraphNode;
  readonly owner: OwnerReference;
  /** The resource of the owner. */
  readonly resource: ResourceDefinition;
}

const COMPONENT = 'garbage-collector-controller';
const NAME_PREFIX_LENGTH_MAX = 200;

/** Records the Event if the owner exists in another namespace, and returns whether it does. */
export async function reportMisplacedOwner(
  { client, clock }: Pick<ControllerContext, 'client' | 'clock'>,
  reference: DanglingReference,
  signal: AbortSignal,
): Promise<boolean> {
  const { dependent, owner, resource } = reference;
  if (!resource.isNamespaced) return false;
  const fieldSelector = `metadata.name=${owner.name.replace(/[\\,=]/g, '\\$&')}`;
  try {
    const query = { ...UNCONVERTED, fieldSelector };
    const list = await client.send({
      method: 'GET',
      path: collectionPath(resource),
      query,
      signal,
    });
    const items = objectsAt(list, 'items');
    if (!items.some((item) => textAt(item, 'metadata', 'uid') === owner.uid)) return false;
    const path = `/api/v1/namespaces/${dependent.metadata.namespace ?? 'default'}/events`;
    const body = eventOf(reference, formatTime(clock.wallMs()));
    await client.send({ method: 'POST', path, body, signal });
    return true;
  } catch (error) {
    // A rejected Event, as in a terminating namespace, must not delay the collection.
    if (!isApiError(error)) throw error;
    return isApiError(error, 'AlreadyExists');
  }
}

/** The name is derived from the uids, so that a repeated check creates no second Event. */
function eventOf({ dependent, owner }: DanglingReference, now: string): JsonObject {
  const { resource, uid } = dependent;
  const { name = '', namespace = '' } = dependent.metadata;
  const type = `${owner.apiVersion}/${owner.kind}`;
  const identity = `[${type}, namespace: ${namespace}, name: ${owner.name}, uid: ${owner.uid}]`;
  const suffix = uid.slice(0, 8) + owner.uid.slice(0, 8);
  return {
    metadata: { name: `${name.slice(0, NAME_PREFIX_LENGTH_MAX)}.${suffix}` },
    involvedObject: {
      apiVersion: apiVersionOf(resource),
      kind: resource.kind,
      namespace,
      name,
      uid,
    },
    type: 'Warning',
    reason: 'OwnerRefInvalidNamespace',
    message: `ownerRef ${identity} does not exist in namespace "${namespace}"`,
    source: { component: COMPONENT },
    reportingComponent: COMPONENT,
    firstTimestamp: now,
    lastTimestamp: now,
    count: 1,
  };
}
