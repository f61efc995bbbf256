/**
 * Which methods and paths a resource has (K26, K28). Kubernetes matches a built-in resource against
 * a table of routes. It dispatches a custom resource by verb alone, which accepts more: a POST to a
 * name, a HEAD, or further segments after a subresource.
 */
import { pathSegmentProblems } from '../machinery/name-validation';
import {
  badRequest,
  methodNotAllowed,
  notAcceptable,
  notFound,
  resourceNotServed,
  verbNotSupported,
} from '../machinery/status';
import type { ResourceDefinition } from '../registry';
import { checkPartialKind, namesServedType, WITHOUT_TABLE } from './encoding/negotiate';
import { patchTypeOf } from './encoding/patch-document';
import { representationFor } from './encoding/respond';
import type { ResourceRequestContext } from './request-context';
import type { ResourceRequestInfo } from './request-info';

/** Subresources that connect the client to something else, and so take any media type. */
const CONNECTIONS: ReadonlySet<string> = new Set(['exec', 'attach', 'portforward', 'proxy']);

const NO_NAME = 'name must be provided';

/** Throws unless a built-in resource has this route: 404, 405, 415 or 406, in that order. */
export function checkBuiltinRoute(
  context: ResourceRequestContext,
  definition: ResourceDefinition,
): void {
  const { info, request } = context;
  const verbs = builtinVerbsAt(definition, info);
  if (verbs.length === 0) throw resourceNotServed();
  if (info.subresource !== '' && !info.isNamed) throw badRequest(NO_NAME);
  const isRouted = info.isWatchPath ? request.method === 'GET' : request.method !== 'HEAD';
  if (info.subresource !== 'proxy' && !(isRouted && verbs.includes(info.verb)))
    throw methodNotAllowed();
  if (info.verb === 'patch' && info.subresource !== 'proxy') patchTypeOf(context, definition);
  const { accept } = request.headers;
  if (!CONNECTIONS.has(info.subresource) && !namesServedType(accept)) throw notAcceptable();
  // A log is plain text, but Kubernetes negotiates it as an object.
  if (info.subresource === 'log')
    checkPartialKind(representationFor(context, WITHOUT_TABLE).form, 'object');
  checkNames(definition, info);
}

/** The verbs that a built-in resource serves at a path; none if there is no such path. */
function builtinVerbsAt(
  definition: ResourceDefinition,
  info: ResourceRequestInfo,
): readonly string[] {
  const { isNamespaced, subresources, verbs } = definition;
  const { subresource, depth, isWatchPath, isBelowNamespace } = info;
  const served = (...all: ResourceDefinition['verbs']): readonly string[] =>
    all.filter((verb) => verbs.includes(verb));
  // This includes Namespaces: otherwise permissions in one namespace would apply to any other.
  if (!isNamespaced && isBelowNamespace) return [];
  const isAcrossNamespaces = isNamespaced && !isBelowNamespace;
  if (isAcrossNamespaces && depth > 1) return [];
  if (isWatchPath) return depth > 2 ? [] : served('watch');
  if (isAcrossNamespaces) return served('list', 'watch');
  if (depth === 1) return served('list', 'watch', 'create', 'deletecollection');
  if (depth === 2) return served('get', 'update', 'patch', 'delete');
  if (depth > 3 && subresource !== 'proxy') return [];
  return subresources.find(({ name }) => name === subresource)?.verbs ?? [];
}

/** k8s: a path that does not match the CRD's scope is a 404. */
export function fitsScope(
  { isNamespaced }: ResourceDefinition,
  info: ResourceRequestInfo,
): boolean {
  return info.namespace === '' ? !isNamespaced || readsCollection(info) : isNamespaced;
}

/** Throws unless a custom resource has this verb and subresource. */
export function checkCustomRoute(
  context: ResourceRequestContext,
  definition: ResourceDefinition,
): void {
  const { info } = context;
  const { verb, subresource } = info;
  const target =
    subresource === ''
      ? definition
      : definition.subresources.find(({ name }) => name === subresource);
  if (target === undefined) throw notFound(definition, info.name);
  if (!target.verbs.some((each) => each === verb)) throw verbNotSupported(definition, verb);
  if (verb === 'patch') patchTypeOf(context, definition);
  checkNames(definition, info);
}

/** Name and namespace become part of a storage key, so each must be one path segment. */
function checkNames({ isNamespaced }: ResourceDefinition, info: ResourceRequestInfo): void {
  const needsName = info.subresource !== '' || info.verb === 'update' || info.verb === 'patch';
  if (needsName && !info.isNamed) throw badRequest(NO_NAME);
  if (isNamespaced && info.namespace === '' && !readsCollection(info)) {
    throw badRequest('Namespace parameter required.');
  }
  for (const name of [info.name, info.namespace]) {
    const problems = pathSegmentProblems(name);
    if (problems.length > 0) {
      throw badRequest(`invalid resource name ${JSON.stringify(name)}: [${problems.join(', ')}]`);
    }
  }
}

function readsCollection({ verb }: ResourceRequestInfo): boolean {
  return verb === 'list' || verb === 'watch';
}
