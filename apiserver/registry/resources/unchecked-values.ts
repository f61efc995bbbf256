/** The invalid values that 0.1.0 could store through the API. They count as not set (K81). */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';

/** A time outside the years 0000 to 9999, which an offset or a long grace period gave. */
const FAR_TIME = /^(?:\d{5,}|0*-\d+)-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{6})?Z$/;

/** The fields of Pods and ResourceSlices in which it took any text for a quantity. */
const UNCHECKED_FIELDS = new Set(['nodeAllocatableResourceClaimStatuses', 'allocationMultiplier']);

/** The object with null in place of each value that may be one of those. */
export function withoutUnchecked(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).map(([name, value = null]) => [
      name,
      UNCHECKED_FIELDS.has(name) ? null : checkedPart(value),
    ]),
  );
}

function checkedPart(value: Json): Json {
  if (typeof value === 'string') return FAR_TIME.test(value) ? null : value;
  if (isJsonArray(value)) return value.map(checkedPart);
  return isJsonObject(value) ? withoutUnchecked(value) : value;
}
