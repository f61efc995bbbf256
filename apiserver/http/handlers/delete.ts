/** DELETE of one object (K47, K48). */
import type { ApiResponse } from '../../machinery/api-handler';
import type { Status } from '../../machinery/status';
import { policyWarning, readDeleteOptions } from '../encoding/delete-options';
import { ALL_FORMS } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor, successResponse } from '../encoding/respond';
import type { HandlerParts, ServedResource } from '../served-resource';
import { showObject } from './show';
import { writeContext } from './write-context';

/** Deletes the object or marks it for deletion. The response shows which (K47). */
export async function handleDelete(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { definition, store } = resource;
  const representation = representationFor(context, ALL_FORMS);
  const options = await readDeleteOptions(context, parts);
  const warning = policyWarning(definition, options);
  if (warning !== undefined) context.warnings.add(warning);
  const { name } = context.info;
  const { kind, stored } = await store.delete(name, options, writeContext(context, options));
  if (kind === 'marked' || definition.strategy.returnsDeletedObject) {
    const isAsked = options.orphanDependents === false;
    const status = kind === 'marked' && isAsked ? 202 : 200;
    return showObject(context, representation, { status, served: stored, resource, parts });
  }
  const { group, resource: plural } = definition;
  const { uid } = stored.object.metadata;
  const document: Status = {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: {},
    status: 'Success',
    details: {
      name,
      ...(group === '' ? {} : { group }),
      kind: plural,
      ...(uid === undefined ? {} : { uid }),
    },
  };
  return successResponse(context, representation, { status: 200, document });
}
