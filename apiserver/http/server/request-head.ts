/** Converts the URL and headers that Node parsed to the form that handlers use. */
import { decodeHeaderValue } from '../../../base/http';
import { bearerToken } from '../../auth';
import type { ApiRequest } from '../../machinery/api-handler';

/** The header fields of an HTTP/1.1 request. */
interface RequestHead {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly rawHeaders: readonly string[];
}

/** Splits path and query, dropping the `https://host` prefix of a proxy-style request. */
export function splitUrl(url: string): { readonly path: string; readonly query: string } {
  const local = url.startsWith('/') ? url : url.replace(/^https?:\/\/[^/?]*\/?/i, '/');
  const at = local.indexOf('?');
  if (at === -1) return { path: local, query: '' };
  return { path: local.slice(0, at), query: local.slice(at + 1) };
}

/**
 * Joins repeated headers with commas; names are already lower case. Impersonation headers are
 * joined with line feeds, which no value can contain, because a group name may contain commas and
 * splitting it would yield different groups (K69).
 */
export function plainHeaders({ headers, rawHeaders }: RequestHead): ApiRequest['headers'] {
  const plain: Record<string, string | undefined> = {};
  for (const name of Object.keys(headers)) {
    const value = headers[name];
    const joined = name.startsWith('impersonate-')
      ? rawValues(rawHeaders, name).join('\n')
      : Array.isArray(value)
        ? value.join(', ')
        : (value ?? '');
    plain[name] = decodeHeaderValue(joined);
  }
  return withToken(plain);
}

/** Browsers cannot set WebSocket headers, so they send the token as a subprotocol (K35). */
const TOKEN = 'base64url.bearer.authorization.k8s.io.';

/** Whether an offered subprotocol carries a token, and so must not be echoed (K35). */
export function isTokenProtocol(name: string): boolean {
  return name.startsWith(TOKEN);
}

/** Moves the token to `Authorization`. As in k8s, it must be the only one, beside a subprotocol. */
function withToken(headers: ApiRequest['headers']): ApiRequest['headers'] {
  const offered = headers['sec-websocket-protocol']?.split(',').map((name) => name.trim());
  const token = offered?.find(isTokenProtocol)?.slice(TOKEN.length);
  if (token === undefined || bearerToken({ headers }) !== undefined) return headers;
  const others = offered?.filter((name) => !isTokenProtocol(name)) ?? [];
  const isUsable = others.length > 0 && offered?.length === others.length + 1;
  return {
    ...headers,
    // The bare prefix is no valid token, so the request gets 401 instead of being anonymous.
    authorization: `Bearer ${isUsable ? Buffer.from(token, 'base64url').toString() : TOKEN}`,
    'sec-websocket-protocol': others.join(', '),
  };
}

/** The values of a header as sent. `raw` alternates names and values. */
function rawValues(raw: readonly string[], name: string): readonly string[] {
  return raw.filter((_value, at) => at % 2 === 1 && raw[at - 1]?.toLowerCase() === name);
}

/** The protocol to which a request can switch its connection. */
export function upgradeOf(request: {
  readonly method?: string | undefined;
  readonly headers: Partial<
    Record<'upgrade' | 'connection' | 'content-length', string | undefined>
  >;
}): 'websocket' | 'spdy' | undefined {
  if (request.method !== 'GET' && request.method !== 'POST') return undefined;
  const { upgrade, connection = '', 'content-length': length = '0' } = request.headers;
  if (upgrade === undefined || !/\bupgrade\b/i.test(connection)) return undefined;
  if (upgrade.toLowerCase() === 'websocket' && request.method === 'GET') return 'websocket';
  const hasBody = length !== '0' || 'transfer-encoding' in request.headers;
  return upgrade.toLowerCase() === 'spdy/3.1' && !hasBody ? 'spdy' : undefined;
}
