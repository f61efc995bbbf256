/**
 * Derives a request's verb and target from its method and URL alone (K26, K27). The authorizer,
 * metrics and router all use this result, so they cannot disagree.
 *
 *   /api/v1/[watch/][namespaces/<ns>/]<resource>[/<name>[/<subresource>]]
 *   /apis/<group>/<version>/[watch/]…
 *
 * Everything else, including `/api/v1` itself, is a non-resource request.
 */
import type { ApiRequest } from '../machinery/api-handler';
import { booleanParameter } from '../machinery/list-options';
import { pathSegmentProblems } from '../machinery/name-validation';

/** A request for an object or a collection. */
export interface ResourceRequestInfo {
  readonly kind: 'resource';
  /** `get`, `list`, `watch`, `create`, `update`, `patch`, `delete`, `deletecollection` or ``. */
  readonly verb: string;
  readonly path: string;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  /** Empty for the resource itself. */
  readonly subresource: string;
  /** Empty for cluster scope and all namespaces; a namespace itself is in its own namespace. */
  readonly namespace: string;
  /** Whether `namespaces/<ns>` precedes the resource in the path. False for a Namespace itself. */
  readonly isBelowNamespace: boolean;
  /** Empty for a collection; set for a list or watch narrowed by `metadata.name` too (K27). */
  readonly name: string;
  /** Whether the path names one object; a narrowed collection does not. */
  readonly isNamed: boolean;
  /** The number of segments from the resource on: 2 for an object. */
  readonly depth: number;
  /** Whether the path has the deprecated `/watch/`. */
  readonly isWatchPath: boolean;
}

/** Anything else: discovery, health, metrics, unknown paths. */
export interface NonResourceRequestInfo {
  readonly kind: 'nonResource';
  /** The method in lower case. */
  readonly verb: string;
  /** Decoded, without a slash at the end. */
  readonly path: string;
}

export type RequestInfo = ResourceRequestInfo | NonResourceRequestInfo;

/** Subresources of a namespace itself; anything else after its name is a resource inside it. */
const NAMESPACE_SUBRESOURCES = new Set(['status', 'finalize']);

/** Reads method, path and query. A path that cannot be decoded is a non-resource path as sent. */
export function requestInfoOf(request: Pick<ApiRequest, 'method' | 'path' | 'query'>): RequestInfo {
  const segments = decodedSegments(request.path);
  const path = `/${segments.join('/')}`;
  const nonResource = { kind: 'nonResource', verb: request.method.toLowerCase(), path } as const;
  const isCore = segments[0] === 'api';
  if (!isCore && segments[0] !== 'apis') return nonResource;
  const prefixLength = isCore ? 2 : 3;
  if (segments.length <= prefixLength) return nonResource;
  const group = isCore ? '' : (segments[1] ?? '');
  const version = segments[prefixLength - 1] ?? '';
  if (!isCore && group === '') return nonResource;
  let rest = segments.slice(prefixLength);
  const isWatchPath = rest[0] === 'watch' && rest.length > 1;
  if (isWatchPath) rest = rest.slice(1);

  const namespace = rest[0] === 'namespaces' ? (rest[1] ?? '') : '';
  const isBelowNamespace =
    rest[0] === 'namespaces' && rest.length > 2 && !NAMESPACE_SUBRESOURCES.has(rest[2] ?? '');
  if (isBelowNamespace) rest = rest.slice(2);
  const [resource = '', pathName = '', subresource = ''] = rest;
  const isNamed = pathName !== '';
  const verb = isWatchPath ? 'watch' : verbOf(request, isNamed);
  const isSelecting = !isWatchPath && (verb === 'list' || verb === 'watch');
  const selected = isSelecting ? selectedName(request.query) : '';
  return {
    kind: 'resource',
    verb,
    path,
    group,
    version,
    resource,
    subresource,
    namespace,
    isBelowNamespace,
    name: isNamed ? pathName : selected,
    isNamed,
    depth: rest.length,
    isWatchPath,
  };
}

/** The root of keelson's own routes. */
export const CONTROL_PREFIX = '/keelson/v1';

/** Whether a path belongs to keelson's own routes. */
export function isControlPath(path: string): boolean {
  return path === CONTROL_PREFIX || path.startsWith('/keelson/v1/');
}

/** Whether a request is long-running, and so exempt from deadline and rate limit (K41, K71). */
export function isLongRunning(info: RequestInfo): boolean {
  if (info.kind === 'nonResource') {
    return isControlPath(info.path) && /\/(wait|clock\/advance)$/.test(info.path);
  }
  return info.verb === 'watch' || isConnection(info);
}

/** Whether a request connects its client to a container, a Service or a Node. */
export function isConnection(info: RequestInfo): boolean {
  return info.kind === 'resource' && CONNECTING_SUBRESOURCES.has(info.subresource);
}

const CONNECTING_SUBRESOURCES = new Set(['attach', 'exec', 'proxy', 'log', 'portforward']);

/**
 * As in Kubernetes, `%2F` separates segments below `/api` and `/apis`, and only trailing slashes
 * are ignored there: `namespaces//pods` is the Pods of all namespaces, not a Namespace (K26).
 */
function decodedSegments(path: string): readonly string[] {
  if (!/^\/+apis?(\/|$)/.test(path)) return path.split('/').filter(Boolean).map(decoded);
  const segments = decoded(path).slice(1).split('/');
  while (segments.at(-1) === '') segments.pop();
  return segments;
}

function decoded(text: string): string {
  try {
    return text.includes('%') ? decodeURIComponent(text) : text;
  } catch {
    // A stray `%`. The name is rejected later, as names may not contain `%` (K26).
    return text;
  }
}

function verbOf(request: Pick<ApiRequest, 'method' | 'query'>, isNamed: boolean): string {
  switch (request.method) {
    case 'POST':
      return 'create';
    case 'GET':
    case 'HEAD':
      if (isNamed) return 'get';
      return booleanParameter(request.query, 'watch') === true ? 'watch' : 'list';
    case 'PUT':
      return 'update';
    case 'PATCH':
      return 'patch';
    case 'DELETE':
      return isNamed ? 'delete' : 'deletecollection';
    default:
      return '';
  }
}

/** The name a collection request is narrowed to, so that RBAC's resourceNames apply (K27). */
function selectedName(query: URLSearchParams): string {
  for (const term of (query.get('fieldSelector') ?? '').split(',')) {
    const name = /^metadata\.name==?([^=].*)$/.exec(term.trim())?.[1];
    if (name === undefined || name.includes('\\')) continue;
    return pathSegmentProblems(name).length === 0 ? name : '';
  }
  return '';
}

/** Whether a message about the request may quote a credential from its body. */
export function carriesCredentials(info: RequestInfo): boolean {
  return info.kind === 'resource' && ['secrets', 'tokenreviews'].includes(info.resource);
}
