/** The head of a request as node parsed it, in the form that handlers read. */
import { decodeHeaderValue } from '../../../base/http';
import type { ApiRequest } from '../../machinery/api-handler';

/** What both HTTP versions have of a request's head. */
interface RequestHead {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly rawHeaders: readonly string[];
}

/** Path and query; a client that takes the server for a proxy sends `https://host` before them. */
export function splitUrl(url: string): readonly string[] {
  const local = url.replace(/^https?:\/\/[^/?]*\/?/i, '/');
  const at = local.indexOf('?');
  return at === -1 ? [local] : [local.slice(0, at), local.slice(at + 1)];
}

/**
 * Names are in lower case already; repeated headers are joined as HTTP says. Those of impersonation
 * are joined by line feeds, which no value can contain: the name of a group may have commas, and
 * cut in two it would be other groups (K69).
 */
export function plainHeaders({ headers, rawHeaders }: RequestHead): ApiRequest['headers'] {
  const plain: Record<string, string | undefined> = {};
  for (const [name, value] of Object.entries(headers)) {
    if (name.startsWith(':')) continue;
    const joined = name.startsWith('impersonate-')
      ? rawValues(rawHeaders, name).join('\n')
      : Array.isArray(value)
        ? value.join(', ')
        : (value ?? '');
    plain[name] = decodeHeaderValue(joined);
  }
  return withToken(plain);
}

/** Browsers cannot set headers of a WebSocket: the token is among its subprotocols (K35). */
const TOKEN = 'base64url.bearer.authorization.k8s.io.';

/** Whether a subprotocol that a client offers is its token, which is not sent back (K35). */
export function isTokenProtocol(name: string): boolean {
  return name.startsWith(TOKEN);
}

function withToken(headers: ApiRequest['headers']): ApiRequest['headers'] {
  const offered = (headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  const token = offered.find((name) => name.startsWith(TOKEN))?.slice(TOKEN.length);
  if (token === undefined || headers['authorization'] !== undefined) return headers;
  return { ...headers, authorization: `Bearer ${Buffer.from(token, 'base64url').toString()}` };
}

/** The values of a header as they were sent; names and values take turns. */
function rawValues(raw: readonly string[], name: string): readonly string[] {
  return raw.filter((_value, at) => at % 2 === 1 && raw[at - 1]?.toLowerCase() === name);
}
