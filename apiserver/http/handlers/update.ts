/** PUT on an object, its status, its scale, or a namespace's finalize (K43, K46). */
import type { ApiResponse } from '../../machinery/api-handler';
import type { KubernetesObject } from '../../machinery/object';
import {
  checkName,
  checkNamespace,
  type ResourceDefinition,
  type UpdateTarget,
} from '../../registry';
import { readWrite } from '../encoding/body';
import type { ResourceRequestContext } from '../request-context';
import { bodyTypeOf, type HandlerParts, type ServedResource } from '../served-resource';
import { showWritten, writtenRepresentation } from './show-written';
import { withNamespace, writeContext } from './write-context';

/** Replaces the object, or the part of it that the subresource covers. */
export async function handleUpdate(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { definition, store } = resource;
  const { info } = context;
  const representation = writtenRepresentation(context);
  const { body, document, options } = await readWrite(context, parts.limits.requestBodyBytesMax, {
    ...bodyTypeOf(definition, info.subresource),
    types: parts.types,
    defaulted: (object) => (info.subresource === 'scale' ? object : store.defaulted(object)),
  });
  checkUrlMatch(context, resource, body);
  const named = withUrlIdentity(context, resource, body);
  const result = await store.update(
    info.name,
    {
      target: updateTarget(definition, info.subresource),
      mayCreate: store.createsOnUpdate(info.subresource),
      apply: () => Promise.resolve({ object: named, document }),
    },
    writeContext(context, options),
  );
  return showWritten(context, representation, { result, resource, parts });
}

/** Which part of the object a subresource writes; scale writes the object's spec. */
export function updateTarget({ strategy }: ResourceDefinition, subresource: string): UpdateTarget {
  if (subresource === 'status' || subresource === 'finalize') return subresource;
  return strategy.parts[subresource] ?? 'object';
}

/** Checks that the object has the URL's name and no conflicting namespace (K43). */
export function checkUrlMatch(
  { info }: ResourceRequestContext,
  { definition }: ServedResource,
  object: KubernetesObject,
): void {
  checkNamespace(definition, object, info.namespace);
  checkName(object, info.name);
}

function withUrlIdentity(
  { info }: ResourceRequestContext,
  { definition }: ServedResource,
  body: KubernetesObject,
): KubernetesObject {
  const named = withNamespace(definition, body, info.namespace);
  return { ...named, metadata: { ...named.metadata, name: info.name } };
}
