/** Maps a request to authorization attributes, and a denial to a 403 (K39, K72). */
import { refusalText, type AuthorizationAttributes, type Authorizer } from '../../auth';
import { forbidden, type ApiError } from '../../machinery/status';
import type { RequestContext } from '../request-context';

const SELECTING_VERBS = ['list', 'watch', 'deletecollection'];

/** The attributes that the authorizer decides on. */
export function authorizationAttributes(context: RequestContext): AuthorizationAttributes {
  const { info, user, request } = context;
  if (info.kind === 'nonResource') {
    return { user, verb: info.verb, target: { kind: 'nonResource', path: info.path } };
  }
  const { verb, group, version, resource, subresource, namespace, name } = info;
  const target = {
    kind: 'resource',
    group,
    version,
    resource,
    subresource,
    namespace,
    name,
  } as const;
  // k8s: an aggregated server may ignore the selectors of a `/watch/` path.
  const maySelect = !info.isNamed && !info.isWatchPath && SELECTING_VERBS.includes(verb);
  if (!maySelect) return { user, verb, target };
  const selectors = {
    fieldSelector: { rawSelector: request.query.get('fieldSelector') },
    labelSelector: { rawSelector: request.query.get('labelSelector') },
  };
  return { user, verb, target, selectors };
}

/** The 403 that a client gets. */
export function refusal(attributes: AuthorizationAttributes, reason: string): ApiError {
  const { target } = attributes;
  const text = refusalText(attributes, reason);
  if (target.kind === 'nonResource') return forbidden({ group: '', resource: '' }, '', text);
  return forbidden(target, target.name, text);
}

/** Throws a 403 unless the authorizer allows the request. */
export async function demand(
  authorizer: Authorizer,
  attributes: AuthorizationAttributes,
): Promise<void> {
  const { isAllowed, reason } = await authorizer.authorize(attributes);
  if (!isAllowed) throw refusal(attributes, reason);
}
