/**
 * Many operators add a condition such as `Progressing` only when it becomes true, and later set it
 * to False. One that has not seen the passing state lacks the condition, which says the same.
 */
import { objectAt, objectsAt, textAt, withoutFields } from '../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { ObjectChange } from './recording';

/** The objects of one identity in one run, normalized. */
interface Side {
  readonly objects: readonly JsonObject[];
  readonly trueConditions: readonly string[];
}

/** The types of the conditions that have been True in any of these changes. */
export function trueConditionsIn(changes: readonly ObjectChange[]): readonly string[] {
  const conditions = changes.flatMap(({ current }) => objectsAt(current, 'status', 'conditions'));
  const types = conditions
    .filter(({ status }) => status === 'True')
    .map((each) => textAt(each, 'type'));
  return [...new Set(types)];
}

/** The objects of `own`, without the conditions that were True, are False, and `other` lacks. */
export function withoutLapsed(own: Side, other: Side): readonly JsonObject[] {
  const conditionsOf = (object: JsonObject): JsonObject => objectAt(object, 'status', 'conditions');
  const lacking = own.trueConditions
    .map((type) => `[${type}]`)
    .filter((key) => other.objects.some((object) => !(key in conditionsOf(object))));
  return own.objects.map((object) => {
    const all = conditionsOf(object);
    const lapsed = lacking.filter((key) => textAt(all, key, 'status') === 'False');
    if (lapsed.length === 0) return object;
    const status = withField(
      objectAt(object, 'status'),
      'conditions',
      withoutFields(all, ...lapsed),
    );
    return withField(object, 'status', status);
  });
}

/** Sets a field, or removes it if `value` is empty: `{}` would differ from an absent field. */
function withField(map: JsonObject, name: string, value: JsonObject): JsonObject {
  return Object.keys(value).length === 0 ? withoutFields(map, name) : { ...map, [name]: value };
}
