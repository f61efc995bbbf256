/** DELETE of a collection (K49). The response lists the deleted objects. */
import type { ApiResponse } from '../../machinery/api-handler';
import { policyWarning, readDeleteOptions } from '../encoding/delete-options';
import { ALL_FORMS } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import type { HandlerParts, ServedResource } from '../served-resource';
import { showList } from './list';
import { listSelection, readSelection } from './selection';
import { writeContext } from './write-context';

/** Deletes the objects that match the selectors. */
export async function handleDeleteCollection(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const representation = representationFor(context, ALL_FORMS);
  const { options: listOptions, selection } = readSelection(context, resource, parts);
  const options = await readDeleteOptions(context, parts);
  const warning = policyWarning(resource.definition, options);
  if (warning !== undefined) context.warnings.add(warning);
  // It always reads in pages, which makes a resourceVersion exact (K5).
  const paged = { options: { ...listOptions, limit: 1 }, selection };
  const list = {
    ...selection,
    ...listSelection(context, paged, resource, parts),
    limit: listOptions.limit,
    flow: context.flow,
    signal: context.signal,
  };
  // As in Kubernetes, no webhook or policy can block deleting the objects of a deleted CRD.
  const isCleanup = parts.isOwn(context.request) && context.request.query.has('unadmitted');
  const store = isCleanup ? resource.store.withoutAdmission() : resource.store;
  const deleted = await store.deleteCollection(list, options, writeContext(context, options));
  const { shard } = selection.predicate;
  return showList(context, representation, { list: deleted, shard, resource, parts });
}
