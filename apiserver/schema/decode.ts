/**
 * Turns parsed bodies into typed objects, as the typed decoder of Kubernetes does (K30, K32, K50):
 * types are checked with Go's messages, unknown fields are dropped and reported, and the result is
 * in the normal form that `normal-form.ts` describes. Every body and every patched object passes
 * through here, whatever its encoding.
 */
import { isJsonArray, isJsonObject } from '../machinery/json';
import { setField } from '../../base/encoding/json-parser';
import { JsonNumber, type GroupVersionKind, type Json, type JsonObject } from '../machinery/object';
import { defaultsBudget, type SizeBudget } from '../machinery/size-budget';
import { UnknownFields } from '../machinery/unknown-fields';
import type { BuiltinTypes } from './builtin-types';
import { decodeScalar, InvalidValue } from './decode-scalars';
import type { GoType, StructType, UnionType } from './go-types';
import { addZeroFields, isOmitted, zeroValue } from './zero-values';

/** A decoded object, or the reason why the body is invalid. */
export type DecodeResult =
  | {
      readonly kind: 'decoded';
      /** In normal form. */
      readonly object: JsonObject;
      /** Strict decoding errors other than duplicates: `unknown field "spec.zz"` (K50). */
      readonly unknownFields: readonly string[];
    }
  /** `message` is the whole text of the 400 (K30). */
  | {
      readonly kind: 'invalid';
      readonly message: string;
    };

/** k8s: strict errors beyond the hundredth are not listed. */
const unknownFieldsMax = 100;

/**
 * Decodes parsed JSON as a built-in kind. The result's kind and apiVersion are those of `kind`,
 * whatever the body says: the caller has compared them.
 */
export function decodeTyped(
  types: BuiltinTypes,
  kind: GroupVersionKind,
  value: JsonObject,
): DecodeResult {
  const name = types.schemaName(kind);
  if (name === undefined) {
    const version = kind.group === '' ? kind.version : `${kind.group}/${kind.version}`;
    const message = `no kind ${JSON.stringify(kind.kind)} is registered for version "${version}"`;
    return { kind: 'invalid', message };
  }
  const result = decodeDefinition(types, name, { value, at: [], budget: defaultsBudget() });
  if (result.kind === 'decoded') return result;
  return { kind: 'invalid', message: decodeErrorPrefix(kind) + result.message };
}

/** The prefix of the error message for a body that cannot be decoded. */
export function decodeErrorPrefix({ kind, version }: GroupVersionKind): string {
  return `${kind} in version ${JSON.stringify(version)} cannot be handled as a ${kind}: `;
}

/** A part of an object. */
export interface DefinitionValue {
  readonly value: Json;
  /** The value's path in the object, for reporting unknown fields. */
  readonly at: readonly (string | number)[];
  /** For the zero values that decoding adds. A stored value has none. */
  readonly budget?: SizeBudget;
}

/**
 * Decodes a value of one definition, such as the metadata of a custom resource. A failure's
 * `message` is Go's, without a prefix.
 */
export function decodeDefinition(
  types: BuiltinTypes,
  name: string,
  { value, at, budget }: DefinitionValue,
): DecodeResult {
  const decoder = new Decoder(at, budget);
  try {
    const object = decoder.struct(types.typeOfDefinition(name), value);
    return { kind: 'decoded', object, unknownFields: decoder.unknownFields.texts };
  } catch (error) {
    if (!(error instanceof InvalidValue)) throw error;
    return { kind: 'invalid', message: error.message };
  }
}

/** The Go types that custom decoders read first, and that their errors name. */
const READ_AS: Partial<Record<GoType['kind'], string>> = {
  intOrString: 'int32',
  time: 'string',
  microTime: 'string',
};

class Decoder {
  /** The current path, as strict errors show it: `spec.containers[0].name`. */
  readonly #path: (string | number)[];
  /** The current path as Go's type errors show it: only fields, no indices or map keys. */
  readonly #goPath: string[] = [];
  /** The innermost struct, for messages. */
  #owner: StructType | undefined;
  readonly #budget: SizeBudget | undefined;
  /** Go's decoders of unions are not strict: unknown fields below them are not reported. */
  #unionDepth = 0;
  readonly unknownFields = new UnknownFields(unknownFieldsMax);

  constructor(at: readonly (string | number)[], budget: SizeBudget | undefined) {
    this.#path = [...at];
    this.#budget = budget;
  }

  struct(type: StructType, value: Json): JsonObject {
    if (!isJsonObject(value)) throw this.#mismatch(type, value);
    const outer = this.#owner;
    this.#owner = type;
    const object: Record<string, Json> = {};
    for (const name of Object.keys(value)) {
      const given = value[name];
      if (given === undefined) continue;
      const field = type.byName.get(name);
      this.#path.push(name);
      this.#goPath.push(name);
      if (field === undefined) this.#addUnknown();
      else if (given !== null) {
        const decoded = this.#value(field.type, given);
        if (isDefaultedIfNil(type, name) || !isOmitted(field, decoded)) object[name] = decoded;
      }
      this.#path.pop();
      this.#goPath.pop();
    }
    this.#owner = outer;
    return addZeroFields(type, object, this.#budget);
  }

  #value(type: GoType, value: Json): Json {
    if (type.kind === 'struct') return this.struct(type, value);
    if (type.kind === 'union') return this.#union(type, value);
    if (type.kind === 'slice') {
      if (!isJsonArray(value)) throw this.#mismatch(type, value);
      return value.map((item, index) => this.#item(type.item, index, item));
    }
    if (type.kind === 'map') {
      if (!isJsonObject(value)) throw this.#mismatch(type, value);
      return this.#map(type.item, value);
    }
    const scalar = decodeScalar(type, value);
    if (scalar === undefined) throw this.#mismatch(type, value);
    return scalar;
  }

  #map(itemType: GoType, map: JsonObject): JsonObject {
    const decoded: Record<string, Json> = {};
    for (const key of Object.keys(map).sort()) {
      const item = map[key];
      if (item !== undefined) setField(decoded, key, this.#item(itemType, key, item));
    }
    return decoded;
  }

  /** In a list or map, null keeps its place and is the zero value. */
  #item(type: GoType, step: string | number, item: Json): Json {
    if (item === null) {
      const zero = zeroValue(type);
      this.#budget?.spendOn(zero);
      return zero;
    }
    this.#path.push(step);
    const decoded = this.#value(type, item);
    this.#path.pop();
    return decoded;
  }

  #union({ schema, other }: UnionType, value: Json): Json {
    if (other.kind === 'bool' && !isJsonObject(value)) {
      if (typeof value !== 'boolean') throw new InvalidValue('boolean or JSON schema expected');
      return value;
    }
    if (!isJsonObject(value) && !(isJsonArray(value) && value.length > 0)) return null;
    this.#unionDepth++;
    const decoded = this.#value(isJsonArray(value) ? other : schema, value);
    this.#unionDepth--;
    return decoded;
  }

  #addUnknown(): void {
    if (this.#unionDepth === 0) this.unknownFields.add(this.#path);
  }

  #mismatch(type: GoType, value: Json): InvalidValue {
    const owner = this.#owner?.name.replace(/^\w+\./, '');
    const place = owner === undefined ? 'value' : `struct field ${owner}.${this.#goPath.join('.')}`;
    const name = READ_AS[type.kind] ?? type.name;
    const found = describeValue(value, type);
    return new InvalidValue(`json: cannot unmarshal ${found} into Go ${place} of type ${name}`);
  }
}

/**
 * Whether a collection gets a default if it is nil. If so, an empty one must not become nil yet.
 */
function isDefaultedIfNil(type: StructType, name: string): boolean {
  if (name === 'policies') return type.name.endsWith('HPAScalingRules');
  return name === 'allocatable' && type.name.endsWith('.NodeStatus');
}

/** The name that Go's decoder gives a value. It shows the digits of a number that does not fit. */
function describeValue(value: Json, expected: GoType): string {
  if (value instanceof JsonNumber || typeof value === 'number') {
    const text = value instanceof JsonNumber ? value.text : String(value);
    return expected.kind.startsWith('int') ? `number ${text}` : 'number';
  }
  if (value === null) return 'null';
  if (typeof value === 'boolean') return 'bool';
  return isJsonArray(value) ? 'array' : typeof value;
}
