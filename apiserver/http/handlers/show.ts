/** Responses for one object: the object, a one-row Table, or its metadata alone (K36, K37). */
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { partialObjectMetadata, tableOf, type TableObjectPolicy } from '../../machinery/table';
import { badRequest } from '../../machinery/status';
import { scaleOf, scalePrinter } from '../../registry';
import { checkPartialKind, type Representation } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { bytesResponse } from '../encoding/respond';
import type { HandlerParts, ServedObject, ServedResource } from '../served-resource';

/** Responds with an object, or for `/scale` with its Scale, in the negotiated form. */
export function showObject(
  context: ResourceRequestContext,
  representation: Representation,
  answer: {
    readonly status: number;
    readonly served: ServedObject;
    readonly resource: ServedResource;
    readonly parts: HandlerParts;
  },
): ApiResponse {
  const { status, resource } = answer;
  const isScale = context.info.subresource === 'scale';
  const served = isScale ? servedScale(answer.served, resource) : answer.served;
  const { form } = representation;
  if (form.kind !== 'table') return showDocument(context, representation, { status, served });
  const { resourceVersion } = served.object.metadata;
  const table = tableOf({
    printer: isScale ? scalePrinter(resource.definition) : resource.printer,
    objects: [served],
    metadata: resourceVersion === undefined ? {} : { resourceVersion },
    includeObject: includeObjectOf(context.request.query),
    version: form.version,
    includeColumns: true,
    nowMs: answer.parts.clock.wallMs(),
  });
  return bytesResponse(context, representation, { status, json: encodeJson(table) });
}

function servedScale(scaled: ServedObject, { definition }: ServedResource): ServedObject {
  const object = scaleOf(scaled.object, definition.custom?.scale);
  return { object, json: encodeJson(object) };
}

/** Responds with an object or its metadata. */
export function showDocument(
  context: ResourceRequestContext,
  representation: Representation,
  { status, served }: { readonly status: number; readonly served: ServedObject },
): ApiResponse {
  const { form } = representation;
  checkPartialKind(form, 'object');
  const json =
    form.kind === 'partial'
      ? encodeJson(partialObjectMetadata(served.object, form.version))
      : served.json;
  return bytesResponse(context, representation, { status, json });
}

/** How much of the objects a Table carries (K36). */
export function includeObjectOf(query: URLSearchParams): TableObjectPolicy {
  const asked = query.get('includeObject') ?? '';
  switch (asked) {
    case '':
    case 'Metadata':
      return 'Metadata';
    case 'None':
    case 'Object':
      return asked;
    default:
      throw badRequest(`unrecognized includeObject value: ${JSON.stringify(asked)}`);
  }
}

/** List metadata, or that of one event. */
export function listMetadata(list: {
  readonly resourceVersion: string;
  readonly continueToken: string | undefined;
  readonly remainingItemCount: number | undefined;
  readonly omitted?: readonly string[];
}): JsonObject {
  return {
    resourceVersion: list.resourceVersion,
    ...(list.continueToken === undefined ? {} : { continue: list.continueToken }),
    ...(list.remainingItemCount === undefined
      ? {}
      : { remainingItemCount: list.remainingItemCount }),
    ...(list.omitted?.length ? { omitted: list.omitted } : {}),
  };
}
