/** The response to a PUT or PATCH: the updated object, or its Scale (K46). */
import type { ApiResponse } from '../../machinery/api-handler';
import type { UpdateResult } from '../../registry';
import { ALL_FORMS, WITHOUT_TABLE, type Representation } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import type { HandlerParts, ServedResource } from '../served-resource';
import { showObject } from './show';

/** Negotiates the response's form, so that a 406 is thrown before anything is written. */
export function writtenRepresentation(context: ResourceRequestContext): Representation {
  return representationFor(
    context,
    context.info.subresource === 'finalize' ? WITHOUT_TABLE : ALL_FORMS,
  );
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
  const served = result.stored;
  const status = result.isCreated ? 201 : 200;
  return showObject(context, representation, { status, served, resource, parts });
}
