/**
 * Rewrites headers between a client and an aggregated API server. The backend trusts the identity
 * headers of any request with the front-proxy certificate, so a client's own must never reach it.
 */
import { decodeHeaderValue } from '../../base/http';
import type { HttpsRequest, HttpsResponse } from '../../base/ports/https-client';
import type { RequestHeaderConfig, UserInfo } from '../auth';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import { badRequest } from '../machinery/status';

type Headers = HttpsRequest['headers'];

/** RFC 9110 7.6.1, and the framing that each connection sets for itself. */
const HOP_BY_HOP =
  /^(:.*|connection|keep-alive|proxy-.*|te|trailer|transfer-encoding|upgrade|content-length)$/;

/** Consumed by this server. A WebSocket subprotocol can carry a bearer token. */
const CONSUMED =
  /^(authorization|impersonate-.*|x-remote-.*|sec-websocket-.*|host|expect|http2-settings)$/;

/** The backend's parser trims a header, and would read the group ` system:masters` as another. */
const PADDED = /^[ \t]|[ \t]$/;

/** The client's headers without its credentials and identity claims. */
export function forwardedHeaders(
  { headers, remoteAddress, path }: ApiRequest,
  config: RequestHeaderConfig | undefined,
): Headers {
  const isHopByHop = hopByHopTest(headers['connection'] ?? '');
  const kept = Object.entries(headers).filter(([name]) => {
    // Some servers treat underscores in header names as dashes.
    const canonical = canonicalName(name);
    return !isHopByHop(name) && !CONSUMED.test(canonical) && !isIdentityHeader(canonical, config);
  });
  return {
    ...Object.fromEntries(kept.map(([name, value = '']) => [name, value])),
    'x-forwarded-for': [headers['x-forwarded-for'] ?? [], remoteAddress].flat().join(', '),
    'x-forwarded-proto': 'https',
    'x-forwarded-uri': path,
  };
}

/** As upstream, the names are fixed, whatever the `--requestheader-*` flags publish. */
export function identityHeaders({ name, uid, groups, extra }: UserInfo): Headers {
  const extras = Object.entries(extra).map(
    ([key, values]) => [`x-remote-extra-${escapeExtraKey(key)}`, values] as const,
  );
  if (PADDED.test(name)) throw badRequest('the username starts or ends with white space');
  return {
    'x-remote-user': name,
    'x-remote-group': groups.filter((group) => !PADDED.test(group)),
    ...(uid === '' ? {} : { 'x-remote-uid': uid }),
    ...Object.fromEntries(extras),
  };
}

/** The backend's headers that the client gets. */
export function returnedHeaders({ headers }: HttpsResponse): ApiResponse['headers'] {
  const isHopByHop = hopByHopTest(headers['connection']?.join() ?? '');
  const kept = Object.entries(headers).filter(([name]) => !isHopByHop(name) && name !== 'audit-id');
  return Object.fromEntries(
    kept.map(([name, values = []]) => {
      const decoded = values.map(decodeHeaderValue);
      // Node's HTTP/2 throws if a header such as `content-type` is repeated.
      return [name, name === 'warning' || name === 'set-cookie' ? decoded : decoded.join(', ')];
    }),
  );
}

function hopByHopTest(connection: string): (name: string) => boolean {
  const listed = connection.split(',').map((name) => name.trim().toLowerCase());
  return (name) => HOP_BY_HOP.test(name) || listed.includes(name);
}

function isIdentityHeader(name: string, config: RequestHeaderConfig | undefined): boolean {
  if (config === undefined) return false;
  const names = [...config.usernameHeaders, ...config.uidHeaders, ...config.groupHeaders];
  return (
    names.some((each) => canonicalName(each) === name) ||
    config.extraHeaderPrefixes.some((prefix) => name.startsWith(canonicalName(prefix)))
  );
}

function canonicalName(name: string): string {
  return name.toLowerCase().replaceAll('_', '-');
}

/** Percent-encodes what a header name cannot contain, and `%` itself. */
function escapeExtraKey(key: string): string {
  return key.replace(/[^\w!#$&'*+.^`|~-]+/g, (text) =>
    Buffer.from(text).toString('hex').replace(/../g, '%$&'),
  );
}
