/**
 * Kinds that are stored as they should be, but by which the API server itself does not go yet
 * (K91). Nothing else shows that, so whoever writes one is told by a Warning header. A test
 * compares the list with that of docs/compatibility.md.
 */
import type { GroupResource } from '../../machinery/object';

const FLOW = 'requests are queued per user only';

/** By `group/resource`, with what does not happen. */
export const INERT_KINDS: ReadonlyMap<string, string> = new Map([
  ['flowcontrol.apiserver.k8s.io/flowschemas', FLOW],
  ['flowcontrol.apiserver.k8s.io/prioritylevelconfigurations', FLOW],
]);

/** What to tell the one who writes such an object. */
export function inertWarning({ group, resource }: GroupResource): string | undefined {
  const effect = INERT_KINDS.get(`${group}/${resource}`);
  if (effect === undefined) return undefined;
  return `${resource} are stored but have no effect in keelson yet: ${effect}`;
}
