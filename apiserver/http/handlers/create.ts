/** POST (K42): a new object of a collection. */
import type { ApiResponse } from '../../machinery/api-handler';
import { readWrite } from '../encoding/body';
import { ALL_FORMS } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import { bodyTypeOf, type HandlerParts, type ServedResource } from '../served-resource';
import { checkNamespace } from '../../registry';
import { nameOfPath } from '../../storage';
import { showObject } from './show';
import { withNamespace, writeContext } from './write-context';

/** Creates the object of the body. */
export async function handleCreate(
  context: ResourceRequestContext,
  resource: ServedResource,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const { definition, store } = resource;
  const representation = representationFor(context, ALL_FORMS);
  const { body, options } = await readWrite(context, parts.limits.requestBodyBytesMax, {
    types: parts.types,
    ...bodyTypeOf(definition),
    defaulted: (sent) => store.defaulted(sent),
  });
  const { namespace } = context.info;
  checkNamespace(definition, body, namespace);
  const object = withNamespace(definition, body, namespace);
  const served = await store.create(object, writeContext(context, options));
  context.record.objectName = nameOfPath(served.path);
  return showObject(context, representation, { status: 201, served, resource, parts });
}
