/** Finds the stored values that reading discards for not being of their field's type (K32). */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json } from '../../machinery/object';

/** The paths at which `stored` has a value and `served`, its persisted form, has none or zero. */
export function droppedFields(stored?: Json, served?: Json, path = ''): readonly string[] {
  if (stored === undefined || stored === served) return [];
  if (isJsonArray(stored)) {
    const items = served !== undefined && isJsonArray(served) ? served : [];
    return stored.flatMap((item, i) => droppedFields(item, items[i], `${path}[${i}]`));
  }
  if (isJsonObject(stored)) {
    const fields = served !== undefined && isJsonObject(served) ? served : {};
    return Object.entries(stored).flatMap(([name, value]) =>
      droppedFields(value, fields[name], path === '' ? name : `${path}.${name}`),
    );
  }
  const isGone = served === undefined || isJsonObject(served) || isZero(served);
  return isGone && !isZero(stored) ? [path] : [];
}

/** Includes a zero quantity in any unit. */
function isZero(value: Json): boolean {
  if (typeof value === 'string') return value === '' || Number.parseFloat(value) === 0;
  return value === null || value === false || value === 0;
}
