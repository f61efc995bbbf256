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
  type Representation,
  type Servable,
} from './negotiate';
import type { RequestContext } from '../request-context';

const encoder = new TextEncoder();
const NEWLINE = encoder.encode('\n');

/** Negotiates the response's representation. Throws 406 if the client accepts none. */
export function representationFor(context: RequestContext, servable: Servable): Representation {
  const { accept } = context.request.headers;
  const protobuf = accept?.includes(PROTOBUF_TYPE) === true && hasProtobuf(context);
  const representation = negotiate(accept, protobuf ? { ...servable, protobuf } : servable);
  if (representation === undefined) throw notAcceptable();
  return representation;
}

/** A custom resource has no protobuf encoding, and in Kubernetes neither has its Scale (K31). */
function hasProtobuf({ info, types }: RequestContext): boolean {
  if (info.kind !== 'resource') return false;
  return types.resources.some(
    ({ group, version, resource }) =>
      group === info.group && version === info.version && resource === info.resource,
  );
}

/** A document of a built-in kind, given as JSON bytes, in protobuf. */
function protobufResponse(types: BuiltinTypes, status: number, json: Uint8Array): ApiResponse {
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
  context: StatusContext,
  representation: Representation,
  { status, json }: { readonly status: number; readonly json: Uint8Array },
): ApiResponse {
  if (representation.mediaType === PROTOBUF_TYPE && context.types !== undefined)
    return protobufResponse(context.types, status, json);
  const { query, headers } = context.request;
  const pretty = representation.isIndented === true || isPretty(query, headers['user-agent']);
  if (representation.mediaType === 'application/yaml') {
    return respond(
      status,
      'application/yaml',
      encoder.encode(stringifyYaml(parseTrustedJson(json), 'kubernetes')),
    );
  }
  if (!pretty) return respond(status, 'application/json', withNewline(json));
  const text = stringifyJson(parseTrustedJson(json), 2);
  return respond(status, 'application/json', encoder.encode(`${text}\n`));
}

/** Kubernetes ends a JSON response with a newline, and some clients' tests compare the bytes. */
export function withNewline(json: Uint8Array): Uint8Array {
  return Buffer.concat([json, NEWLINE]);
}

/** A document given as a value. */
export function documentResponse(
  context: RequestContext,
  representation: Representation,
  { status, document }: { readonly status: number; readonly document: JsonObject },
): ApiResponse {
  return bytesResponse(context, representation, { status, json: encodeJson(document) });
}

/** The Status with which a request succeeds. */
export function successResponse(
  context: RequestContext,
  representation: Representation,
  answer: { readonly status: number; readonly document: Status },
): ApiResponse {
  context.record.success = answer.document;
  return documentResponse(context, representation, answer);
}

/** What a Status response needs. A request can fail before it has a whole context. */
type StatusContext = Pick<RequestContext, 'request'> & Partial<Pick<RequestContext, 'types'>>;

/** A Status, in the negotiated media type or indented JSON if none fits (K39). */
export function statusResponse(context: StatusContext, code: number, status: Status): ApiResponse {
  const servable = { ...PLAIN, protobuf: context.types !== undefined };
  const representation = negotiate(context.request.headers['accept'], servable) ?? {
    ...JSON_OBJECT,
    isIndented: true,
  };
  return bytesResponse(context, representation, { status: code, json: encodeJson(status) });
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
