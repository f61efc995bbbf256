/** Combinators that fill in defaults. */
import type { ByField, Field, FieldName, PrefixedKey } from '../../../machinery/field-names';
import { textAt, withoutFields } from '../../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../../machinery/object';
import { formatQuantity, parseQuantity } from '../../../machinery/quantity';

/** Applies defaults to one object. Returns the same object if nothing is missing. */
export type Fill = (object: JsonObject) => JsonObject;

/** Sets fields that are absent. */
export const absent = filling();

/** Sets fields that are absent or empty strings, which Go cannot tell apart. */
export const emptyText = filling('');

/** Sets fields that are absent or zero, which Go cannot tell apart. */
export const nonzero = filling(0);

function filling(
  unset?: string | number,
): <Name extends string>(defaults: ByField<Name, Json | undefined>) => Fill {
  return (defaults: JsonObject) => {
    const names = Object.keys(defaults);
    return (object) => {
      let filled: Record<string, Json | undefined> | undefined;
      for (const name of names) {
        if ((object[name] ?? unset) !== unset) continue;
        filled ??= { ...object };
        filled[name] = defaults[name];
      }
      return filled ?? object;
    };
  };
}

/** Removes fields. */
export function without(...names: readonly (FieldName | PrefixedKey)[]): Fill {
  return (object) =>
    names.some((name) => object[name] !== undefined) ? withoutFields(object, ...names) : object;
}

const NANOS_PER_MILLI = 1_000_000n;

/** Rounds the amounts of a ResourceList away from zero, to thousandths. */
export const roundedAmounts: Fill = (list) => {
  let rounded: Record<string, Json | undefined> | undefined;
  for (const name of Object.keys(list)) {
    const amount = textAt(list, name);
    // In canonical form, only these suffixes can be finer.
    const quantity = /[un]$|e-/i.test(amount) ? parseQuantity(amount) : undefined;
    if (quantity === undefined) continue;
    const carry = quantity.nanos < 0n ? 1n - NANOS_PER_MILLI : NANOS_PER_MILLI - 1n;
    const nanos = ((quantity.nanos + carry) / NANOS_PER_MILLI) * NANOS_PER_MILLI;
    const text = formatQuantity({ family: quantity.family, nanos });
    if (text !== amount) (rounded ??= { ...list })[name] = text;
  }
  return rounded ?? list;
};

/** Rounds `resources.limits` and `resources.requests`. */
export const roundedResources = inside(
  'resources',
  inside('limits', roundedAmounts),
  inside('requests', roundedAmounts),
);

/** Applies fills to a nested object, if it is present. */
export function inside<Name extends string>(name: Field<Name>, ...fills: readonly Fill[]): Fill {
  const fill = all(...fills);
  return (object) => {
    const value = object[name];
    return isJsonObject(value) ? withField(object, name, fill(value)) : object;
  };
}

/** Applies fills to a nested object, creating it if it is absent. */
export function ensured(name: FieldName, ...fills: readonly Fill[]): Fill {
  const fill = all(...fills);
  return (object) => {
    const value = object[name];
    if (value !== undefined && value !== null && !isJsonObject(value)) return object;
    return withField(object, name, fill(isJsonObject(value) ? value : {}));
  };
}

/** Applies fills to each object of a list, if the list is present. */
export function each(name: FieldName, ...fills: readonly Fill[]): Fill {
  const fill = all(...fills);
  return (object) => {
    const value = object[name];
    if (!isJsonArray(value)) return object;
    const items = value.map((item) => (isJsonObject(item) ? fill(item) : item));
    return items.every((item, i) => item === value[i]) ? object : withField(object, name, items);
  };
}

/** Applies fills in order. */
export function all(...fills: readonly Fill[]): Fill {
  return (object) => fills.reduce((filled, fill) => fill(filled), object);
}

/** Applies fills only if the object meets a condition. */
export function when(condition: (object: JsonObject) => boolean, ...fills: readonly Fill[]): Fill {
  const fill = all(...fills);
  return (object) => (condition(object) ? fill(object) : object);
}

/** Adapts a fill to a whole object. It may change the metadata, but must not remove it. */
export function ofObject(fill: Fill): (object: KubernetesObject) => KubernetesObject {
  return (object) => fill(object) as KubernetesObject;
}

function withField(object: JsonObject, name: string, value: Json): JsonObject {
  return object[name] === value ? object : { ...object, [name]: value };
}
