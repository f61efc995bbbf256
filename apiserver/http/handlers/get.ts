/** GET of one object, of its status, and of its scale (K5, K46). */
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import { getFreshness } from '../../machinery/list-options';
import { checkScalable, scaleOf, scalePrinter } from '../../registry';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import { readerOf, type HandlerParts, type ServedResource } from '../served-resource';
import { SERVABLE_OBJECT, showObject } from './show';

/** Responds with the object. `/status` also returns the whole object. */
export async function handleGet(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const isScale = context.info.subresource === 'scale';
  const representation = representationFor(context, SERVABLE_OBJECT);
  const freshness = getFreshness(context.request.query.get('resourceVersion') ?? '');
  const served = await readerOf(context.request, resource, parts).get(
    context.info,
    context.freshness ?? freshness,
    context.signal,
    context.record,
  );
  if (isScale) {
    checkScalable(resource.definition, served.object);
    const object = scaleOf(served.object, resource.definition.custom?.scale);
    return showObject(context, representation, {
      status: 200,
      served: { object, json: encodeJson(object) },
      resource: { ...resource, printer: scalePrinter(resource.definition) },
      parts,
    });
  }
  return showObject(context, representation, { status: 200, served, resource, parts });
}
