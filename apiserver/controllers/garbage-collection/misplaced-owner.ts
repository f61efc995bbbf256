/**
 * An owner must be cluster-scoped or in the namespace of its dependent. Otherwise the dependent is
 * deleted, or never collected if it is cluster-scoped itself. Only a Warning Event explains that.
 */
import { apiVersionOf } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { ResourceDefinition } from '../../registry';
import type { ControllerContext, StoredMeta } from '../framework';
import { collectionPath, UNCONVERTED } from '../resource-table';
import type { GraphNode, OwnerReference } from './owner-graph';

/** A reference that leads to no object in the namespace of the dependent. */
export interface DanglingReference {
  readonly dependent: GraphNode;
  readonly owner: OwnerReference;
  /** The resource of the owner. */
  readonly resource: ResourceDefinition;
}

/** Records the Event if the owner exists in another namespace, and returns whether it does. */
export async function reportMisplacedOwner(
  { client, recorder }: ControllerContext,
  { dependent, owner, resource }: DanglingReference,
): Promise<boolean> {
  if (!resource.isNamespaced) return false;
  const fieldSelector = `metadata.name=${owner.name.replace(/[\\,=]/g, '\\$&')}`;
  try {
    const items = await client.items(collectionPath(resource), { ...UNCONVERTED, fieldSelector });
    if (!items.some(({ metadata }) => metadata.uid === owner.uid)) return false;
  } catch (error) {
    // A failed search must not delay the collection.
    if (isApiError(error)) return false;
    throw error;
  }
  const metadata = dependent.metadata as StoredMeta;
  const { namespace = '' } = metadata;
  const type = `${owner.apiVersion}/${owner.kind}`;
  const identity = `[${type}, namespace: ${namespace}, name: ${owner.name}, uid: ${owner.uid}]`;
  recorder('garbage-collector-controller').warning(
    { apiVersion: apiVersionOf(dependent.resource), kind: dependent.resource.kind, metadata },
    'OwnerRefInvalidNamespace',
    `ownerRef ${identity} does not exist in namespace "${namespace}"`,
  );
  return true;
}
