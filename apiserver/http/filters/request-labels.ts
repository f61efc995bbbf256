/**
 * The labels that kube-apiserver gives a request in its metrics (K65). Their verbs are mostly HTTP
 * methods, and not those of authorization.
 */
import { APPLY_TYPE } from '../encoding/patch-document';
import type { RequestContext } from '../request-context';
import { isConnection, type ResourceRequestInfo } from '../request-info';

type Labelled = Pick<RequestContext, 'request' | 'info'>;

const VERBS = new Map([
  ['get', 'GET'],
  ['list', 'LIST'],
  ['watch', 'WATCH'],
  ['create', 'POST'],
  ['post', 'POST'],
  ['update', 'PUT'],
  ['put', 'PUT'],
  ['patch', 'PATCH'],
  ['delete', 'DELETE'],
  ['deletecollection', 'DELETE'],
]);

/** The only other paths that are measured. kube-apiserver reports them as subresources. */
const PAGES = new Map([
  ['/healthz', '/healthz'],
  ['/livez', '/livez'],
  ['/readyz', '/readyz'],
  ['/openapi/v3', 'openapi/v3'],
]);

/** In the order of `TARGET_LABELS`. Clients choose paths, so unserved ones get empty labels. */
export function targetLabels(context: Labelled, isKnown: boolean): readonly string[] {
  const { info } = context;
  const verb = verbOf(context);
  if (info.kind === 'nonResource' || !isKnown) return [verb, '', '', '', '', '', 'apiserver'];
  const { group, version, resource, subresource } = info;
  return [verb, group, version, resource, subresource, scopeOf(info), 'apiserver'];
}

/** The labels of a path that names no resource; undefined if it is not measured. */
export function pageLabels(context: Labelled): readonly string[] | undefined {
  const page = pageOf(context);
  const component = page === 'api' || page === 'apis' ? 'apiserver' : '';
  return page === undefined ? undefined : [verbOf(context), '', '', '', page, '', component];
}

/** The label `dry_run`. */
export function dryRunLabel(query: URLSearchParams): string {
  if (!query.has('dryRun')) return '';
  return query.getAll('dryRun').every((value) => value === 'All') ? 'All' : 'invalid';
}

function pageOf({ info: { path }, request }: Labelled): string | undefined {
  if (path.startsWith('/openapi/v3/')) return 'openapi/v3/';
  if (path !== '/api' && path !== '/apis') return PAGES.get(path);
  const isAggregated = request.headers['accept']?.includes('as=APIGroupDiscoveryList') === true;
  return isAggregated ? path.slice(1) : undefined;
}

function verbOf({ info, request }: Labelled): string {
  if (isConnection(info)) return 'CONNECT';
  const isApply = info.verb === 'patch' && request.headers['content-type'] === APPLY_TYPE;
  return isApply ? 'APPLY' : (VERBS.get(info.verb) ?? 'other');
}

function scopeOf({ isNamed, namespace, verb }: ResourceRequestInfo): string {
  if (isNamed || verb === 'create') return 'resource';
  return namespace === '' ? 'cluster' : 'namespace';
}
