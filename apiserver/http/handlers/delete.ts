/** DELETE of one object (K47, K48). */
import type { ApiResponse } from '../../machinery/api-handler';
import { isApiError, type Status } from '../../machinery/status';
import type { DeletionRequest, DeletionResult, ResourceDefinition } from '../../registry';
import { isDecodeFailure } from '../../storage';
import { policyWarning, readDeleteOptions } from '../encoding/delete-options';
import { ALL_FORMS, type Representation } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor, successResponse } from '../encoding/respond';
import type { HandlerParts, ServedResource } from '../served-resource';
import { revisionShown } from './revision-shown';
import { showObject } from './show';
import { writeContext } from './write-context';

/** k8s: the verb that the deletion of a corrupt object needs. */
const UNSAFE_DELETE = 'unsafe-delete-ignore-read-errors';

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
  const write = writeContext(context, options);
  let result: DeletionResult;
  try {
    result = await store.delete(name, options, write);
  } catch (error) {
    const isDeleted =
      (await mayDeleteUnread(error, context, options, parts)) &&
      (await store.deleteUndecodable(name, write));
    if (!isDeleted) throw error;
    context.warnings.add(
      'the stored value was undecodable, so finalizers and admission were skipped, and any objects in it or of it stay',
    );
    return removalResponse(context, representation, definition, {});
  }
  const { kind, stored } = result;
  if (kind === 'marked' || definition.strategy.returnsDeletedObject) {
    const isAsked = options.orphanDependents === false;
    const status = kind === 'marked' && isAsked ? 202 : 200;
    return showObject(context, representation, { status, served: stored, resource, parts });
  }
  const { uid } = stored.object.metadata;
  return removalResponse(context, representation, definition, {
    uid,
    ...revisionShown(parts, stored),
  });
}

/**
 * Whether a failed deletion may go on without reading its object (K81). That passes by admission,
 * so it takes a further right. No controller decides it, and no precondition can be checked.
 */
async function mayDeleteUnread(
  error: unknown,
  context: ResourceRequestContext,
  { preconditions, propagationPolicy }: DeletionRequest,
  { isOwn }: HandlerParts,
): Promise<boolean> {
  if (!isApiError(error) || !isDecodeFailure(error.message) || isOwn(context.request)) return false;
  if (preconditions.uid !== undefined || preconditions.resourceVersion !== undefined) return false;
  // Without its uid, nothing can release its dependents, and they would be collected.
  if (propagationPolicy === 'Orphan') return false;
  try {
    await context.authorize(UNSAFE_DELETE);
    return true;
  } catch (refusal) {
    if (isApiError(refusal, 'Forbidden')) return false;
    throw refusal;
  }
}

function removalResponse(
  context: ResourceRequestContext,
  representation: Representation,
  { group, resource: plural }: ResourceDefinition,
  { uid, ...metadata }: { readonly uid?: string | undefined; readonly resourceVersion?: string },
): ApiResponse {
  const { name } = context.info;
  const document: Status = {
    kind: 'Status',
    apiVersion: 'v1',
    metadata,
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
