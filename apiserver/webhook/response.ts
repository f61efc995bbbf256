/** Decodes a webhook's HTTP response, with client-go's messages for what can be wrong with it. */
import { textAt } from '../machinery/fields';
import { goQuote } from '../machinery/go-quote';
import { isJsonArray, isJsonObject, parseJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { OBJECT_VALUES_MAX } from '../machinery/size-budget';

/** A failed call. The caller adds which webhook it was. */
export class WebhookError extends Error {
  override readonly name = 'WebhookError';
  /** The HTTP status, if that is what made the call fail. */
  readonly statusCode: number | undefined;
  /** Whether the URL or the CA bundle is unusable, so that nothing was sent. */
  readonly isClientConfigInvalid: boolean;

  constructor(
    message: string,
    options: ErrorOptions & {
      statusCode?: number | undefined;
      isClientConfigInvalid?: boolean;
    } = {},
  ) {
    super(message, options);
    this.statusCode = options.statusCode;
    this.isClientConfigInvalid = options.isClientConfigInvalid ?? false;
  }
}

/** A response that was read to its end. */
export interface WholeResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, readonly string[] | undefined>>;
  readonly body: Uint8Array;
}

const QUOTED_BYTES_MAX = 2048;

const STATUS_MESSAGES: Readonly<Record<number, string>> = {
  400: 'the server rejected our request for an unknown reason',
  401: 'the server has asked for the client to provide credentials',
  404: 'the server could not find the requested resource',
  405: 'the server does not allow this method on the requested resource',
  406: 'the server was unable to respond with a content type that the client supports',
  409: 'the server reported a conflict',
  422: 'the server rejected our request due to an error in our request',
  429: 'the server has received too many requests and has asked us to try again later',
  503: 'the server is currently unable to handle the request',
  504: 'the server was unable to return a response in the time allotted, but may still be processing the request',
};

const TYPE_META =
  'struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }';

/**
 * Returns the JSON object in a successful response, whatever its content type says. It may hold a
 * request of `requestBytes` twice, at two bytes a value, and one more object.
 */
export function decodeResponse(response: WholeResponse, requestBytes: number): JsonObject {
  const { status, headers, body } = response;
  if (status < 200 || status > 206) {
    throw new WebhookError(statusMessage(response), { statusCode: status });
  }
  if (body.length === 0) {
    const type = headers['content-type']?.[0] ?? 'application/json';
    throw new WebhookError(
      `0-length response with status code: ${status} and content type: ${type}`,
    );
  }
  const parsed = parseJson(body, { valuesMax: requestBytes + OBJECT_VALUES_MAX });
  if (parsed.kind === 'parsed' && isJsonObject(parsed.value)) return parsed.value;
  if (parsed.kind === 'parsed' && parsed.value === null) return {};
  // client-go reads what does not start like JSON as YAML, in which plain text is a string.
  const found = parsed.kind === 'parsed' ? goJsonType(parsed.value) : 'string';
  const problem =
    parsed.kind === 'invalid' && leadingText(body).startsWith('{')
      ? parsed.message
      : `json: cannot unmarshal ${found} into Go value of type ${TYPE_META}`;
  throw new WebhookError(`couldn't get version/kind; json parse error: ${problem}`);
}

/** The word for a value's type in the errors of Go's JSON decoder. */
export function goJsonType(value: Json): string {
  if (isJsonArray(value)) return 'array';
  if (isJsonObject(value)) return 'object';
  if (typeof value === 'boolean') return 'bool';
  return typeof value === 'string' ? 'string' : 'number';
}

function statusMessage({ status, headers, body }: WholeResponse): string {
  const parsed = parseJson(body, { valuesMax: OBJECT_VALUES_MAX });
  if (parsed.kind === 'parsed' && isFailureStatus(parsed.value))
    return textAt(parsed.value, 'message');
  const isText = headers['content-type']?.[0]?.startsWith('text/') ?? true;
  const text = isText ? leadingText(body) : 'unknown';
  if (status === 403 || status === 415 || (status === 406 && isText && text !== '')) return text;
  const fallback =
    status >= 500
      ? `an error on the server (${goQuote(text)}) has prevented the request from succeeding`
      : `the server responded with the status code ${status} but did not return more information`;
  return STATUS_MESSAGES[status] ?? fallback;
}

function isFailureStatus(value: Json): boolean {
  return textAt(value, 'kind') === 'Status' && textAt(value, 'status') === 'Failure';
}

function leadingText(body: Uint8Array): string {
  return Buffer.from(body.subarray(0, QUOTED_BYTES_MAX)).toString().trim();
}
