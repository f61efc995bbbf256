/** How findings name clients and objects. */
import type { FindingClient, FindingTarget } from '../finding-contract';

/** `my-operator (user alice)`. */
export function clientName({ user, manager }: FindingClient): string {
  if (user === '') return manager || 'an unknown client';
  return manager === '' ? `user ${user}` : `${manager} (user ${user})`;
}

/** `configmaps default/settings`, `pods in default` or `/metrics`. */
export function targetName({ resource, namespace, name }: FindingTarget): string {
  if (name === '') return namespace === '' ? resource : `${resource} in ${namespace}`;
  return `${resource} ${namespace === '' ? '' : `${namespace}/`}${name}`.trim();
}
