/** Go's zero values, and which of them the normal form of an object omits. */
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import type { SizeBudget } from '../machinery/size-budget';
import type { GoField, GoType, StructType } from './go-types';

/** The zero value of a type, in normal form. It is null where Go's JSON says so. */
export function zeroValue(type: GoType): Json {
  switch (type.kind) {
    case 'string':
    case 'bytes':
      return '';
    case 'bool':
      return false;
    case 'int32':
    case 'int64':
    case 'float64':
    case 'intOrString':
      return 0;
    case 'quantity':
      return '0';
    case 'struct':
      return addZeroFields(type, {});
    case 'slice':
    case 'map':
    case 'time':
    case 'microTime':
    case 'raw':
    case 'union':
      return null;
  }
}

/** The value of a field that is not set; undefined if the normal form omits it. */
export function unsetValue(field: GoField): Json | undefined {
  if (field.isPointer || field.omitsZero || field.type.kind === 'bytes') return undefined;
  return zeroValue(field.type) ?? undefined;
}

/** Completes a struct under construction with the fields that are always present. */
export function addZeroFields(
  type: StructType,
  object: Record<string, Json>,
  budget?: SizeBudget,
): JsonObject {
  for (const field of type.alwaysWritten) {
    const given = object[field.name];
    if (given !== undefined && given !== null) continue;
    const value = unsetValue(field);
    if (value === undefined) continue;
    budget?.spendOn(value, field.name);
    object[field.name] = value;
  }
  return object;
}

/** Whether a decoded object omits a field with this value. */
export function isOmitted({ type, isPointer, omitsZero }: GoField, value: Json): boolean {
  if (value === null) return true;
  if (!omitsZero || isPointer) return false;
  return value === '' || value === 0 || value === false || isEmptyCollection(type, value);
}

/** Whether a value is a slice or map that is empty but not nil. */
export function isEmptyCollection({ kind }: GoType, value: Json): boolean {
  if (kind === 'slice') return isJsonArray(value) && value.length === 0;
  if (kind === 'map') return isJsonObject(value) && Object.keys(value).length === 0;
  return false;
}
