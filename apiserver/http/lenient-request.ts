/**
 * Rewrites requests that Kubernetes rejects or reads differently, and that programs written for
 * keelson 0.4.0 may send, into their correct form. It runs before authorization, so every stage
 * sees the same request. A server with `failAsKubernetes` leaves it out.
 */
import type { ApiRequest } from '../machinery/api-handler';
import { booleanParameter } from '../machinery/list-options';
import { bodyMediaType } from './encoding/body';
import { ALL_FORMS, namesServedType, negotiate } from './encoding/negotiate';
import type { OpenContext, RequestContext } from './request-context';
import { requestInfoOf, type RequestInfo, type ResourceRequestInfo } from './request-info';

type Change = Partial<Pick<ApiRequest, 'method' | 'path' | 'query' | 'headers'>> & {
  /** What Kubernetes does with the request as it was sent. */
  readonly verdict: string;
};

type Repair = (context: OpenContext, info: ResourceRequestInfo) => Change | undefined;

/** Replaces the context's request where needed, with a warning for each change. */
export function repairRequest(context: OpenContext, isKnown: (info: RequestInfo) => boolean): void {
  context.isLenient = true;
  // `namespaces//pods` is valid as it is.
  const { info: sent } = context;
  const isAcrossNamespaces =
    sent.kind === 'resource' && sent.isBelowNamespace && sent.namespace === '' && isKnown(sent);
  if (!isAcrossNamespaces) change(context, doubledSlashes(context.request));
  for (const repair of REPAIRS) {
    const { info } = context;
    if (info.kind !== 'resource' || info.subresource === 'proxy') return;
    const needed = repair(context, info);
    // An aggregated API server judges its own requests.
    if (needed !== undefined && isKnown(info)) change(context, needed);
  }
}

function change(context: OpenContext, needed: Change | undefined): void {
  if (needed === undefined) return;
  const { verdict, ...fields } = needed;
  context.request = { ...context.request, ...fields };
  context.info = requestInfoOf(context.request);
  tolerate(context, verdict);
}

/** Whether a request may proceed despite Kubernetes' verdict. If so, the response warns of it. */
export function tolerate(
  { isLenient, warnings }: Pick<RequestContext, 'isLenient' | 'warnings'>,
  verdict: string,
): boolean {
  if (isLenient) warnings.add(`keelson accepts this request, but Kubernetes ${verdict}`);
  return isLenient;
}

/** Collapses doubled slashes in a path, except after `/proxy/`, where it belongs to the Pod. */
function doubledSlashes({ path }: ApiRequest): Change | undefined {
  if (!path.includes('//') || !/^\/+apis?(\/|$)/.test(path)) return undefined;
  const [own = '', ...proxied] = path.split('/proxy/');
  const single = [own.replace(/\/+/g, '/'), ...proxied].join('/proxy/');
  return path.startsWith(single) ? undefined : { path: single, verdict: 'rejects doubled slashes' };
}

const head: Repair = ({ request, types }, { group }) =>
  request.method === 'HEAD' && types.resources.some((each) => each.group === group)
    ? { method: 'GET', verdict: 'rejects HEAD on a built-in resource' }
    : undefined;

const watchByName: Repair = ({ request }, { verb, subresource, name }) => {
  if (verb !== 'get' || subresource !== '' || booleanParameter(request.query, 'watch') !== true)
    return undefined;
  const query = new URLSearchParams(request.query);
  const selector = query.get('fieldSelector') ?? '';
  if (selector !== '') query.set('fieldSelector', `metadata.name=${name},${selector}`);
  const path = request.path.replace(/^\/(api|apis\/[^/]+)\/[^/]+/, '$&/watch');
  return { path, query, verdict: "ignores watch on an object's path: select by metadata.name" };
};

const NEVER_EMPTY = [
  'dryRun',
  'gracePeriodSeconds',
  'limit',
  'orphanDependents',
  'propagationPolicy',
  'timeoutSeconds',
];

const ignoredParameters: Repair = ({ request: { query } }) => {
  if (query.size === 0) return undefined;
  const isIgnored = ([name, value]: readonly [string, string]): boolean =>
    name === 'export'
      ? booleanParameter(query, name) === true
      : value === '' && NEVER_EMPTY.includes(name);
  const found = [...query].find(isIgnored);
  return (
    found && {
      query: new URLSearchParams([...query].filter((each) => !isIgnored(each))),
      verdict: `does not ignore "${found.join('=')}"`,
    }
  );
};

const contentType: Repair = (context, { verb }) => {
  const { headers } = context.request;
  const [sent = ''] = (headers['content-type'] ?? '').split(';');
  const type = sent.trim().toLowerCase();
  if (verb === 'patch' ? sent === type : bodyMediaType(context) !== undefined) return undefined;
  return { headers: { ...headers, 'content-type': type }, verdict: 'rejects its Content-Type' };
};

/** The usual `Accept` headers, which need no repair and so skip a second negotiation. */
const PLAIN_ACCEPT =
  /^(application\/vnd\.kubernetes\.protobuf, ?)?(application\/json|\*\/\*)(, ?\*\/\*)?$/;

const accept: Repair = ({ request: { headers } }, { verb, subresource }) => {
  const sent = headers['accept'];
  if (sent === undefined || PLAIN_ACCEPT.test(sent) || isServed(sent, verb)) return undefined;
  const clauses = (subresource === 'log' ? '*/*' : sent)
    .replaceAll('"', '')
    .replace(/(^|[,;])[^,;=]*/g, (name) => name.toLowerCase())
    .replaceAll('application/*', '*/*')
    .split(',')
    .map((clause) => (clause.includes('as=') ? clause : clause.replace(/;(?! *q=)[^;]*/g, '')))
    .filter((clause) => clause.trim() !== '' && isServed(clause, verb));
  if (clauses.length === 0) return undefined;
  return {
    headers: { ...headers, accept: clauses.join() },
    verdict: 'may reject its Accept header',
  };
};

function isServed(accepted: string, verb: string): boolean {
  const best = negotiate(accepted, { ...ALL_FORMS, protobuf: true });
  if (best === undefined || !namesServedType(accepted)) return false;
  if (verb === 'watch' && best.mediaType === 'application/yaml') return false;
  const isList = verb === 'list' || verb === 'deletecollection';
  return best.form.kind !== 'partial' || best.form.isList === isList;
}

const REPAIRS: readonly Repair[] = [head, watchByName, ignoredParameters, contentType, accept];
