/**
 * Conforms a value to its schema in one walk (K89): drops unknown fields and disallowed nulls, and
 * fills in defaults. This applies both to request bodies and to objects read from the store, so a
 * default that is added to a schema takes effect at once.
 *
 * An object that already conforms is returned as it is, not copied.
 */
import { isJsonArray, isJsonObject, sameJson } from '../../../machinery/json';
import { setField } from '../../../../base/encoding/json-parser';
import type { Json, JsonObject } from '../../../machinery/object';
import { defaultsBudget, type SizeBudget } from '../../../machinery/size-budget';
import { UnknownFields } from '../../../machinery/unknown-fields';
import type { StructuralSchema } from '../../../schema';
import { isResourceField } from './embedded-resources';

/** Decodes the `apiVersion`, `kind` or `metadata` of an embedded resource, found at this path. */
export type DecodeResourceField = (value: Json, path: readonly (string | number)[]) => DecodedPart;

/** A part of an object that has a type of its own. */
export interface DecodedPart {
  /** Undefined to drop the field. */
  readonly value: Json | undefined;
  /** Strict decoding errors: `unknown field "spec.template.metadata.zz"`. */
  readonly unknownFields: readonly string[];
}

/** The conformed object, and the fields that were dropped from it. */
export interface Conformed {
  readonly object: JsonObject;
  /** `unknown field "spec.zz"`, in order (K50). */
  readonly unknownFields: readonly string[];
}

/**
 * Prunes and defaults an object. Its own kind, apiVersion and metadata are left unchanged, as are
 * those of embedded resources unless `decodeResourceField` is given. Throws `TooLarge` if the
 * defaults are.
 */
export function conform(
  schema: StructuralSchema,
  object: JsonObject,
  decodeResourceField?: DecodeResourceField,
  options: Pick<WalkOptions, 'keepsNulls'> = {},
): Conformed {
  const walk = new Walk({ ...options, decodeResourceField });
  const conformed = walk.object(schema, object, { isRoot: true, isKept: isOpen(schema) });
  return { object: conformed, unknownFields: walk.unknownFields.texts.sort() };
}

/**
 * The object without its unknown fields. Kubernetes only prunes when it serves an object in another
 * version; the defaults remain those of the version that it was written in.
 */
export function pruned(schema: StructuralSchema, object: JsonObject): JsonObject {
  const walk = new Walk({ isPruningOnly: true });
  return walk.object(schema, object, { isRoot: true, isKept: isOpen(schema) });
}

/** The unknown fields in a part of an object, each as `unknown field "a.b"`. */
export function unknownFieldsOf(schema: StructuralSchema, value: Json): readonly string[] {
  const walk = new Walk({ isPruningOnly: true });
  walk.value(schema, value, false);
  return walk.unknownFields.texts;
}

interface Place {
  readonly isRoot: boolean;
  /** Whether unknown fields are preserved. */
  readonly isKept: boolean;
}

interface Field {
  readonly name: string;
  readonly value: Json;
}

interface WalkOptions {
  readonly decodeResourceField?: DecodeResourceField | undefined;
  /** Fill in no defaults, and keep the nulls that one would replace. */
  readonly isPruningOnly?: boolean;
  /** Fill in defaults, and drop no unknown field. */
  readonly isDefaultingOnly?: boolean;
  /** Keep a null that no default replaces, for validation to reject: server-side apply does. */
  readonly keepsNulls?: boolean;
}

class Walk {
  readonly #options: WalkOptions;
  readonly #path: (string | number)[] = [];
  readonly #budget: SizeBudget;
  /** How many defaults enclose the current value. The client is not warned about their fields. */
  #defaultDepth = 0;
  readonly unknownFields = new UnknownFields();

  constructor(options: WalkOptions, budget = defaultsBudget()) {
    this.#options = options;
    this.#budget = budget;
  }

  object(schema: StructuralSchema | undefined, object: JsonObject, place: Place): JsonObject {
    const found: Record<string, Json> = {};
    let isSame = true;
    for (const [name, value] of Object.entries(object)) {
      if (value === undefined) continue;
      this.#path.push(name);
      const conformed = this.#field(schema, { name, value }, place);
      this.#path.pop();
      if (conformed !== value) isSame = false;
      if (conformed !== undefined) setField(found, name, conformed);
    }
    if (this.#options.isPruningOnly === true) return isSame ? object : found;
    for (const field of defaultsOf(schema)) {
      const { name } = field;
      if (Object.hasOwn(found, name)) continue;
      this.#budget.spendOn(field.value, name);
      // k8s decodes each default in metadata on its own, which leaves nothing of an empty map.
      if (this.#options.isDefaultingOnly === true && sameJson(field.value, {})) continue;
      const value = this.#default(schema, field, place);
      if (value !== undefined) setField(found, name, value);
      isSame = false;
    }
    return isSame ? object : found;
  }

  /** A default is conformed like a given value. */
  #default(schema: StructuralSchema | undefined, field: Field, place: Place): Json | undefined {
    this.#defaultDepth++;
    this.#path.push(field.name);
    const value = this.#field(schema, field, place);
    this.#path.pop();
    this.#defaultDepth--;
    return value;
  }

  /** Undefined for a field that is to be left out. */
  #field(
    schema: StructuralSchema | undefined,
    { name, value }: Field,
    { isRoot, isKept }: Place,
  ): Json | undefined {
    if (isRoot && isResourceField(name)) return value;
    const { properties = {}, additionalProperties } = schema ?? {};
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    if (schema?.['x-kubernetes-embedded-resource'] === true && isResourceField(name)) {
      return this.#resourceField(property, value);
    }
    if (property === undefined && additionalProperties === undefined) {
      if (isKept || this.#options.isDefaultingOnly === true) return value;
      if (this.#defaultDepth === 0) this.unknownFields.add(this.#path);
      return undefined;
    }
    const values = typeof additionalProperties === 'object' ? additionalProperties : undefined;
    const own = property ?? values;
    if (value === null && own !== undefined && !this.#mayBeNull(own)) {
      if (this.#options.keepsNulls === true && own.default === undefined) return null;
      // A property's default is applied later, as for an absent one.
      const fallback = property === undefined ? values?.default : undefined;
      this.#budget.spendOn(fallback);
      return fallback === undefined ? undefined : this.value(own, fallback, false);
    }
    return this.value(own, value, false);
  }

  /**
   * Conforms a standard field of an embedded resource. The field's Go type prunes it; its schema
   * only gives it defaults.
   */
  #resourceField(schema: StructuralSchema | undefined, value: Json): Json | undefined {
    const { decodeResourceField, isPruningOnly = false } = this.#options;
    if (isPruningOnly) return value;
    const dropsNull = schema !== undefined && !schema.nullable && schema.default === undefined;
    if (value === null && dropsNull) return undefined;
    const decoded = decodeResourceField?.(value, this.#path) ?? { value, unknownFields: [] };
    if (this.#defaultDepth === 0) {
      for (const text of decoded.unknownFields) this.unknownFields.addText(text);
    }
    if (schema === undefined || decoded.value === undefined) return decoded.value;
    const walk = new Walk({ isDefaultingOnly: true }, this.#budget);
    const defaulted = walk.value(schema, decoded.value, false);
    if (defaulted === decoded.value || decodeResourceField === undefined) return defaulted;
    return decodeResourceField(defaulted, this.#path).value;
  }

  value(schema: StructuralSchema | undefined, value: Json, isKeptAround: boolean): Json {
    const isKept = isKeptAround || isOpen(schema);
    if (isJsonObject(value)) return this.object(schema, value, { isRoot: false, isKept });
    return isJsonArray(value) ? this.#list(schema, value, isKept) : value;
  }

  #mayBeNull(schema: StructuralSchema): boolean {
    if (schema.nullable === true) return true;
    return this.#options.isPruningOnly === true && schema.default !== undefined;
  }

  #list(
    schema: StructuralSchema | undefined,
    list: readonly Json[],
    isKept: boolean,
  ): readonly Json[] {
    const items = schema?.items;
    const conformed = list.map((item, index) => {
      this.#path.push(index);
      const isReplaced = item === null && items?.default !== undefined && !this.#mayBeNull(items);
      if (isReplaced) this.#budget.spendOn(items.default);
      const found = this.value(items, isReplaced ? items.default : item, isKept);
      this.#path.pop();
      return found;
    });
    return conformed.every((item, index) => item === list[index]) ? list : conformed;
  }
}

const knownDefaults = new WeakMap<StructuralSchema, readonly Field[]>();

/** The properties that have a default. An item must not cost a walk of all properties. */
function defaultsOf(schema: StructuralSchema | undefined): readonly Field[] {
  if (schema?.properties === undefined) return [];
  const { properties } = schema;
  return knownDefaults.getOrInsertComputed(schema, () =>
    Object.entries(properties).flatMap(([name, { default: value }]) =>
      value === undefined ? [] : [{ name, value }],
    ),
  );
}

function isOpen(schema: StructuralSchema | undefined): boolean {
  return schema?.['x-kubernetes-preserve-unknown-fields'] === true;
}
