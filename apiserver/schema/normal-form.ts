/**
 * The forms of a built-in object (K32).
 *
 *   marshalled  What Go's JSON encoder writes for the typed value. Patches and field ownership
 *               work on it.
 *   persisted   The same after Kubernetes' storage, which turns an empty slice or map into nil.
 *               It is what keelson stores and serves.
 *   normal      The persisted form without the fields that are null, so that strategies,
 *               validation and admission have one way to say "not set", and equal objects have
 *               equal JSON.
 *
 * Decoding gives the normal form, except that an empty list without `omitempty` stays until its
 * manager has been recorded. {@link toForm} returns its argument wherever nothing changes.
 */
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { decodeScalar, InvalidValue, withoutSpareBits } from './decode-scalars';
import type { GoField, GoType, ScalarType, StructType } from './go-types';
import { isEmptyCollection, isOmitted, unsetValue, zeroValue } from './zero-values';

export type ObjectForm = 'marshalled' | 'persisted' | 'normal';

type Draft = Record<string, Json | undefined>;

/**
 * An object in the given form. Unknown fields stay. A value that is not of its type counts as not
 * set: one such stored value would make every Go client's list of the resource fail.
 */
export function toForm(type: StructType, object: JsonObject, form: ObjectForm): JsonObject {
  let draft: Draft | undefined;
  for (const name in object) {
    const field = type.byName.get(name);
    const value = object[name];
    if (field === undefined || value === undefined) continue;
    // Most fields are strings that are set, and every write takes several of these walks.
    if (field.type.kind === 'string' && typeof value === 'string' && value !== '') continue;
    const formed = fieldInForm(field, value, form);
    if (formed === value) continue;
    draft ??= { ...object };
    if (formed === undefined) Reflect.deleteProperty(draft, name);
    else draft[name] = formed;
  }
  for (const field of type.alwaysWritten) {
    if (object[field.name] !== undefined) continue;
    const formed = fieldInForm(field, null, form);
    if (formed !== undefined) (draft ??= { ...object })[field.name] = formed;
  }
  return draft ?? object;
}

function fieldInForm(field: GoField, value: Json, form: ObjectForm): Json | undefined {
  const { type } = field;
  const formed = inForm(type, value, form) ?? inForm(type, unsetValue(field) ?? null, form);
  const becomesNil = form !== 'marshalled' && isEmptyCollection(type, formed);
  if (!becomesNil && !isOmitted(field, formed)) return formed;
  return form !== 'normal' && !field.omitsZero ? null : undefined;
}

function itemInForm(type: GoType, item: Json, form: ObjectForm): Json {
  return inForm(type, item, form) ?? inForm(type, zeroValue(type), form);
}

/** Converts a value to `form`. Returns null if it is not set, or not of its type. */
function inForm(type: GoType, value: Json, form: ObjectForm): Json {
  if (value === null) return null;
  if (type.kind === 'struct') return isJsonObject(value) ? toForm(type, value, form) : null;
  if (type.kind === 'map') return isJsonObject(value) ? mapInForm(type.item, value, form) : null;
  if (type.kind === 'slice') return isJsonArray(value) ? listInForm(type.item, value, form) : null;
  if (type.kind !== 'union') return scalarInForm(type, value);
  return inForm(isJsonObject(value) ? type.schema : type.other, value, form);
}

function listInForm(type: GoType, list: readonly Json[], form: ObjectForm): Json {
  let draft: Json[] | undefined;
  for (let index = 0; index < list.length; index++) {
    const formed = itemInForm(type, list[index] as Json, form);
    if (formed !== list[index]) (draft ??= [...list])[index] = formed;
  }
  return draft ?? list;
}

function mapInForm(type: GoType, map: JsonObject, form: ObjectForm): Json {
  let draft: Draft | undefined;
  for (const key in map) {
    const item = map[key];
    if (type.kind === 'string' && typeof item === 'string') continue;
    const formed = item === undefined ? undefined : itemInForm(type, item, form);
    if (formed === undefined) Reflect.deleteProperty((draft ??= { ...map }), key);
    else if (formed !== item) (draft ??= { ...map })[key] = formed;
  }
  return draft ?? map;
}

/** A scalar in canonical form, or null. Embedded JSON and bytes may be large: they are trusted. */
function scalarInForm(type: ScalarType, value: Json): Json {
  if (type.kind === 'raw') return value;
  if (type.kind === 'bytes') return typeof value === 'string' ? withoutSpareBits(value) : null;
  try {
    return decodeScalar(type, value) ?? null;
  } catch (error) {
    if (error instanceof InvalidValue) return null;
    throw error;
  }
}
