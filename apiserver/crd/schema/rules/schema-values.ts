/**
 * Converts an object to CEL values, with the types from its schema and escaped field names. k8s:
 * apiserver/pkg/cel/common/valuesunstructured.go.
 */
import {
  parseDuration,
  parseInstant,
  plainName,
  withSchema,
  type CelMap,
  type CelValue,
  type MapSchema,
} from '../../../cel';
import type { FeatureGates } from '../../../features';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../../../machinery/object';
import { spelledDurationNanos } from '../../../machinery/text-formats';
import type { StructuralSchema } from '../../../schema';
import { isEmbedded, withResourceFields } from './schema-types';

/**
 * A value as rules see it. An object's fields are converted on first access and cached, since a
 * rule may access a long list once for each of its items. Without a schema it is plain JSON.
 */
export function valueForRules(
  value: Json,
  schema: StructuralSchema | undefined,
  gates: FeatureGates,
): CelValue {
  if (typeof value === 'string') return textValue(value, schema?.format ?? '');
  if (value instanceof JsonNumber) {
    const isInteger = /^-?\d+$/.test(value.text) && schema?.type !== 'number';
    return isInteger && isInt64(BigInt(value.text)) ? BigInt(value.text) : Number(value.text);
  }
  if (typeof value === 'number') {
    const isInteger = Number.isInteger(value) && schema?.type !== 'number';
    return isInteger && Math.abs(value) < 2 ** 63 ? BigInt(value) : value;
  }
  if (isJsonArray(value)) {
    const list = value.map((item) => valueForRules(item, schema?.items, gates));
    if (schema === undefined) return list;
    const listType = schema['x-kubernetes-list-type'];
    return withSchema(list, {
      listType: listType === 'set' || listType === 'map' ? listType : 'atomic',
      keyFields: schema['x-kubernetes-list-map-keys'] ?? [],
      plain: plainOf(value, gates),
    });
  }
  if (!isJsonObject(value)) return value;
  return new ObjectForRules(
    value,
    schema && isEmbedded(schema) ? withResourceFields(schema) : schema,
    gates,
  );
}

function isInt64(value: bigint): boolean {
  return BigInt.asIntN(64, value) === value;
}

function plainOf(value: Json, gates: FeatureGates): () => CelValue {
  let plain: CelValue | undefined;
  return () => (plain ??= valueForRules(value, undefined, gates));
}

class ObjectForRules implements CelMap {
  readonly kind = 'map';
  readonly schema?: MapSchema;
  readonly #object: JsonObject;
  readonly #schema: StructuralSchema | undefined;
  readonly #gates: FeatureGates;
  readonly #converted = new Map<string, CelValue | undefined>();
  #keys: readonly string[] | undefined;

  constructor(object: JsonObject, schema: StructuralSchema | undefined, gates: FeatureGates) {
    this.#gates = gates;
    this.#object = object;
    this.#schema = schema;
    if (schema === undefined) return;
    const declares = (key: CelValue): boolean =>
      typeof key === 'string' && fieldSchema(schema, key) !== undefined;
    const hasNullEquality = gates.isEnabled('CelNullFieldEquality');
    this.schema = { declares, hasNullEquality, plain: plainOf(object, gates) };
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
    const hasFields = this.#schema?.properties !== undefined;
    const name = hasFields && !Object.hasOwn(this.#object, key) ? plainName(key) : key;
    const value = Object.hasOwn(this.#object, name) ? this.#object[name] : undefined;
    // k8s: a null field counts as absent, but a null map entry does not.
    if (value === undefined || (value === null && hasFields)) return undefined;
    if (this.#schema === undefined) return valueForRules(value, undefined, this.#gates);
    const schema = fieldSchema(this.#schema, name);
    // A value without a type is only preserved, and is compared as plain JSON.
    return (
      schema && valueForRules(value, schema.type === undefined ? undefined : schema, this.#gates)
    );
  }
}

function fieldSchema(schema: StructuralSchema, name: string): StructuralSchema | undefined {
  const { properties = {}, additionalProperties } = schema;
  const found = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
  return typeof found === 'object' ? found : undefined;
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
