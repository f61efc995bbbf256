/** Sets a condition in a status. */
import { objectsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';

/** Replaces the condition of the same type, or appends it; its time changes with its status. */
export function withStatusCondition(
  status: JsonObject,
  condition: JsonObject,
  now: string,
): JsonObject {
  const known = objectsAt(status, 'conditions');
  const old = known.find(({ type }) => type === condition['type']);
  const isSame = old !== undefined && old['status'] === condition['status'];
  const dated = { ...condition, lastTransitionTime: isSame ? old['lastTransitionTime'] : now };
  return {
    ...status,
    conditions: old === undefined ? [...known, dated] : known.with(known.indexOf(old), dated),
  };
}
