/** The response to a PUT or PATCH: the updated object, or its Scale (K46). */
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import { scaleOf, type UpdateResult } from '../../registry';
import { PLAIN, type Representation } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { bytesResponse, representationFor } from '../encoding/respond';
import type { HandlerParts, ServedResource } from '../served-resource';
import { SERVABLE_OBJECT, showObject } from './show';

/** Negotiates the response's form, so that a 406 is thrown before anything is written. */
export function writtenRepresentation(context: ResourceRequestContext): Representation {
  const isScale = context.info.subresource === 'scale';
  return representationFor(context, isScale ? PLAIN : SERVABLE_OBJECT);
}

/** Responds with the result of a write: 201 if it created the object, else 200. */
export function showWritten(
  context: ResourceRequestContext,
  representation: Representation,
  answer: {
    readonly result: UpdateResult;
    readonly resource: ServedResource;
    readonly parts: HandlerParts;
  },
): ApiResponse {
  const { result, resource, parts } = answer;
  const { definition } = resource;
  const served = result.stored;
  if (context.info.subresource === 'scale') {
    const json = encodeJson(scaleOf(served.object, definition.custom?.scale));
    return bytesResponse(context, representation, { status: 200, json });
  }
  const status = result.isCreated ? 201 : 200;
  return showObject(context, representation, { status, served, resource, parts });
}
