/**
 * Builds responses from bytes, text, objects and Status bodies (K38, K39). Lists are encoded item
 * by item in `list-response.ts`, never as one string.
 */
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson, parseTrustedJson, stringifyJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { notAcceptable, type ApiError, type Status } from '../../machinery/status';
import { stringifyYaml } from '../../machinery/yaml';
import { encodeProtobuf, PROTOBUF_TYPE, type BuiltinTypes } from '../../schema';
import {
  isPretty,
  JSON_OBJECT,
  negotiate,
  PLAIN,
  type Form,
  type Representation,
  type Servable,
} from './negotiate';
import type { RequestContext } from '../request-context';

const encoder = new TextEncoder();

/** Negotiates the response's representation. Throws 406 if the client accepts none. */
export function representationFor(context: RequestContext, servable: Servable): Representation {
  const { accept } = context.request.headers;
  const representation =
    negotiate(accept, servable) ??
    negotiate(accept, { ...servable, protobuf: protobufForms(context) });
  if (representation === undefined) throw notAcceptable();
  return representation;
}

/** A custom resource has no protobuf encoding, but its Scale does (K31). */
function protobufForms({ info, types }: RequestContext): readonly Form['kind'][] {
  if (info.kind !== 'resource') return [];
  const isBuiltin = types.resources.some(
    ({ group, version, resource }) =>
      group === info.group && version === info.version && resource === info.resource,
  );
  return isBuiltin || info.subresource === 'scale' ? ['object'] : [];
}

/** Whether a client accepts a plain built-in object as protobuf and as nothing else. */
export function needsProtobuf({ request }: Pick<RequestContext, 'request'>): boolean {
  const representation = negotiate(request.headers['accept'], { ...PLAIN, protobuf: ['object'] });
  return representation?.mediaType === PROTOBUF_TYPE;
}

/** A document of a built-in kind, given as JSON bytes, in protobuf. */
export function protobufResponse(
  types: BuiltinTypes,
  status: number,
  json: Uint8Array,
): ApiResponse {
  return respond(
    status,
    PROTOBUF_TYPE,
    encodeProtobuf(types, parseTrustedJson(json) as JsonObject),
  );
}

/** A plain-text response. */
export function textResponse(
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): ApiResponse {
  return {
    status,
    headers: { 'content-type': 'text/plain; charset=utf-8', ...headers },
    body: encoder.encode(text),
  };
}

/** A document given as JSON bytes, in the negotiated media type. */
export function bytesResponse(
  context: RequestContext,
  representation: Representation,
  { status, json }: { readonly status: number; readonly json: Uint8Array },
): ApiResponse {
  if (representation.mediaType === PROTOBUF_TYPE)
    return protobufResponse(context.types, status, json);
  const { query, headers } = context.request;
  const pretty = isPretty(query, headers['user-agent']);
  if (representation.mediaType === 'application/yaml') {
    return respond(
      status,
      'application/yaml',
      encoder.encode(stringifyYaml(parseTrustedJson(json), 'kubernetes')),
    );
  }
  if (!pretty) return respond(status, 'application/json', json);
  const text = stringifyJson(parseTrustedJson(json), 2);
  return respond(status, 'application/json', encoder.encode(`${text}\n`));
}

/** A document given as a value. */
export function documentResponse(
  context: RequestContext,
  representation: Representation,
  { status, document }: { readonly status: number; readonly document: JsonObject },
): ApiResponse {
  return bytesResponse(context, representation, { status, json: encodeJson(document) });
}

/** A request can fail before the pipeline has given it a context. */
type StatusContext = Pick<RequestContext, 'request'> & Partial<Pick<RequestContext, 'types'>>;

/** A Status, in the negotiated media type or JSON if none fits (K39). */
export function statusResponse(context: StatusContext, code: number, status: Status): ApiResponse {
  if (context.types !== undefined && needsProtobuf(context)) {
    return protobufResponse(context.types, code, encodeJson(status));
  }
  const representation = negotiate(context.request.headers['accept'], PLAIN) ?? JSON_OBJECT;
  const isYaml = representation.mediaType === 'application/yaml';
  const body = isYaml ? encoder.encode(stringifyYaml(status, 'kubernetes')) : encodeJson(status);
  return respond(code, representation.mediaType, body);
}

/** The Status response for a failed request, with Retry-After if the error has one. */
export function errorResponse(context: StatusContext, error: ApiError): ApiResponse {
  const response = statusResponse(context, error.code, error.status);
  const seconds = error.retryAfterSeconds;
  if (seconds === undefined) return response;
  return { ...response, headers: { ...response.headers, 'retry-after': String(seconds) } };
}

/** Adds headers to a response. Existing headers take precedence. */
export function withHeaders(
  response: ApiResponse,
  headers: Readonly<Record<string, string | readonly string[]>>,
): ApiResponse {
  return { ...response, headers: { ...headers, ...response.headers } };
}

function respond(status: number, mediaType: string, body: Uint8Array): ApiResponse {
  return { status, headers: { 'content-type': mediaType }, body };
}
