/**
 * Kinds that the API server stores but does not act on yet (K91). That is otherwise invisible, so
 * each write gets a Warning header. A test compares the list with the one in
 * docs/kubernetes/compatibility.md.
 */
import type { GroupResource } from '../../machinery/object';

const FLOW = 'requests are queued per user only';

/** Maps `group/resource` to a description of the missing behavior. */
export const INERT_KINDS: ReadonlyMap<string, string> = new Map([
  ['flowcontrol.apiserver.k8s.io/flowschemas', FLOW],
  ['flowcontrol.apiserver.k8s.io/prioritylevelconfigurations', FLOW],
]);

/** The warning for a write of an inert kind; undefined for other kinds. */
export function inertWarning({ group, resource }: GroupResource): string | undefined {
  const effect = INERT_KINDS.get(`${group}/${resource}`);
  if (effect === undefined) return undefined;
  return `${resource} are stored but have no effect in keelson yet: ${effect}`;
}
