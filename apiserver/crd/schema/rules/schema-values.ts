/**
 * What rules see of an object: its values with the types that the schema gives them, under names
 * that are names in CEL. k8s: apiserver/pkg/cel/common/valuesunstructured.go.
 */
import { parseDuration, parseInstant, withKeys, type CelMap, type CelValue } from '../../../cel';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../../../machinery/object';
import { spelledDurationNanos } from '../../../machinery/text-formats';
import type { StructuralSchema } from '../../../schema';
import { plainName } from './field-names';

/**
 * A value as rules see it; objects are converted field by field, each when it is looked at first: a
 * rule can ask for a long list as often as the list has items.
 */
export function valueForRules(value: Json, schema: StructuralSchema | undefined): CelValue {
  if (typeof value === 'string') return textValue(value, schema?.format ?? '');
  if (value instanceof JsonNumber) {
    return /^-?\d+$/.test(value.text) ? BigInt(value.text) : Number(value.text);
  }
  if (typeof value === 'number') {
    return Number.isInteger(value) && schema?.type !== 'number' ? BigInt(value) : value;
  }
  if (isJsonArray(value)) {
    const list = value.map((item) => valueForRules(item, schema?.items));
    switch (schema?.['x-kubernetes-list-type']) {
      case 'set':
        return withKeys(list);
      case 'map':
        return withKeys(list, schema['x-kubernetes-list-map-keys']);
      default:
        return list;
    }
  }
  return isJsonObject(value) ? new ObjectForRules(value, schema) : value;
}

class ObjectForRules implements CelMap {
  readonly kind = 'map';
  readonly #object: JsonObject;
  readonly #schema: StructuralSchema | undefined;
  readonly #converted = new Map<string, CelValue | undefined>();
  #keys: readonly string[] | undefined;

  constructor(object: JsonObject, schema: StructuralSchema | undefined) {
    this.#object = object;
    this.#schema = schema;
  }

  get keys(): readonly string[] {
    return (this.#keys ??= Object.keys(this.#object).filter(
      (name) => this.#object[name] !== undefined,
    ));
  }

  get(key: CelValue): CelValue | undefined {
    if (typeof key !== 'string') return undefined;
    if (!this.#converted.has(key)) this.#converted.set(key, this.#convert(key));
    return this.#converted.get(key);
  }

  #convert(key: string): CelValue | undefined {
    const { properties = {}, additionalProperties } = this.#schema ?? {};
    const name = Object.hasOwn(this.#object, key) ? key : plainName(key);
    const value = Object.hasOwn(this.#object, name) ? this.#object[name] : undefined;
    const own = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    const schema = typeof own === 'object' ? own : undefined;
    // k8s: a field that is null is as absent as one that is not there; an entry of a map is not.
    const isAbsent =
      value === undefined || (value === null && this.#schema?.properties !== undefined);
    return isAbsent ? undefined : valueForRules(value, schema);
  }
}

function textValue(value: string, format: string): CelValue {
  switch (format) {
    case 'byte':
      return Buffer.from(value, 'base64');
    case 'date':
      return parseInstant(`${value}T00:00:00Z`) ?? value;
    case 'date-time':
      return parseInstant(value) ?? value;
    case 'duration':
      return parseDuration(value) ?? spelledDuration(value);
    default:
      return value;
  }
}

function spelledDuration(text: string): CelValue {
  const nanos = spelledDurationNanos(text);
  return nanos === undefined ? text : { kind: 'duration', nanos };
}
