/** Admission for objects that are posted but never stored: evictions, bindings and reviews. */
import { type Eventual } from '../../../base/async/eventual';
import type { AdmissionAttributes } from '../../admission';
import { withOwners, type Owner } from '../../apply';
import { apiVersionOf, type GroupVersionKind, type KubernetesObject } from '../../machinery/object';
import { formatTime } from '../../machinery/time';
import { operationOptions, plainKind, singleVersion, type WriteContext } from '../../registry';
import type { WriteOptions } from '../encoding/write-options';
import type { ResourceRequestContext } from '../request-context';
import type { HandlerParts } from '../served-resource';
import { writeContext } from './write-context';

/** A decoded request body. */
export interface Posted {
  readonly kind: GroupVersionKind;
  readonly object: KubernetesObject;
  readonly options: WriteOptions;
}

/** A body after mutating admission. */
export interface Mutated {
  readonly object: KubernetesObject;
  /** Runs validating admission, which follows the handler's own validation. */
  readonly validate: (object: KubernetesObject) => Promise<void>;
}

/** Records the field manager and runs mutating admission. */
export async function admitPosted(
  context: ResourceRequestContext,
  posted: Posted,
  parts: HandlerParts,
): Promise<Mutated> {
  const { group, version, resource, name } = context.info;
  const { admission, types } = parts;
  const write = writeContext(context, posted.options);
  const object = await withManager(posted, write, parts);
  const attributes: AdmissionAttributes = {
    ...write,
    operation: 'create',
    resource: { group, version, resource },
    kind: posted.kind,
    // If the URL has no name, use the object's.
    name: name || (object.metadata.name ?? ''),
    object,
    oldObject: undefined,
    options: operationOptions('create', write),
    versions: singleVersion(types),
  };
  return {
    object: (await admission.mutate(attributes)) ?? object,
    validate: (valid) => admission.validate({ ...attributes, object: valid }),
  };
}

/** Kubernetes records the field manager of every created object, even if it is not stored. */
function withManager(
  { kind, object }: Posted,
  { fieldManager: manager, subresource }: WriteContext,
  { types, clock }: HandlerParts,
): Eventual<KubernetesObject> {
  const { kind: owned } = plainKind(types, kind);
  const owner: Owner = {
    manager,
    operation: 'Update',
    apiVersion: apiVersionOf(kind),
    subresource,
  };
  return withOwners({ kind: owned, owner, now: formatTime(clock.wallMs()) }, undefined, object);
}
