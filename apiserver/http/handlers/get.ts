/** GET of one object, of its status, and of its scale (K5, K46). */
import type { ApiResponse } from '../../machinery/api-handler';
import { booleanParameter, getFreshness } from '../../machinery/list-options';
import { badRequest } from '../../machinery/status';
import { checkScalable } from '../../registry';
import { ALL_FORMS } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import { readerOf, type HandlerParts, type ServedResource } from '../served-resource';
import { showObject } from './show';

/** Responds with the object. `/status` also returns the whole object. */
export async function handleGet(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const isScale = context.info.subresource === 'scale';
  const representation = representationFor(context, ALL_FORMS);
  if (booleanParameter(context.request.query, 'export') === true) {
    throw badRequest('the export parameter, deprecated since v1.14, is no longer supported');
  }
  const freshness = getFreshness(context.request.query.get('resourceVersion') ?? '');
  const served = await readerOf(context.request, resource, parts).get(
    context.info,
    context.freshness ?? freshness,
    context.signal,
    context.record,
  );
  if (isScale) checkScalable(resource.definition, served.object);
  return showObject(context, representation, { status: 200, served, resource, parts });
}
