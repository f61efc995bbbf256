/**
 * Makes a value what its schema says it is (K89), in one walk: fields the schema does not know are
 * dropped, nulls too where none may be, and defaults are filled in. The same is done to bodies and
 * to what is read from the store, so a default that was added to a schema shows at once.
 *
 * An object that is like that already comes back as it is, not as a copy.
 */
import { goQuote } from '../../../machinery/go-quote';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import { fieldPath, setField } from '../../../machinery/json-parser';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';

/** Decodes the `apiVersion`, `kind` or `metadata` of an embedded resource, found at this path. */
export type DecodeResourceField = (value: Json, path: readonly (string | number)[]) => DecodedPart;

/** A part of an object that has a type of its own. */
export interface DecodedPart {
  readonly value: Json;
  /** Texts of strict decoding: `unknown field "spec.template.metadata.zz"`. */
  readonly unknownFields: readonly string[];
}

/** What conforming gave. */
export interface Conformed {
  readonly object: JsonObject;
  /** `unknown field "spec.zz"`, in order (K50). */
  readonly unknownFields: readonly string[];
}

/** Fields that every resource has, whatever its schema says. */
const resourceFields: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata']);

/**
 * The object as its schema wants it. Its own kind, apiVersion and metadata are left alone; those of
 * embedded resources as well, unless there is a function that decodes them.
 */
export function conform(
  schema: StructuralSchema,
  object: JsonObject,
  decodeResourceField?: DecodeResourceField,
  options: Pick<WalkOptions, 'keepsNulls'> = {},
): Conformed {
  const walk = new Walk({ ...options, decodeResourceField });
  const conformed = walk.object(schema, object, { isRoot: true, isKept: isOpen(schema) });
  return { object: conformed, unknownFields: walk.unknownFields.sort() };
}

/**
 * The object without what its schema does not know. Kubernetes does no more than that when it shows
 * an object in another version; defaults are those of the version that it was written in.
 */
export function pruned(schema: StructuralSchema, object: JsonObject): JsonObject {
  const walk = new Walk({ isPruningOnly: true });
  return walk.object(schema, object, { isRoot: true, isKept: isOpen(schema) });
}

/** The fields of a part of an object that its schema does not know: `unknown field "a.b"`. */
export function unknownFieldsOf(schema: StructuralSchema, value: Json): readonly string[] {
  const walk = new Walk({});
  walk.value(schema, value, false);
  return walk.unknownFields;
}

/** Where an object stands. */
interface Place {
  readonly isRoot: boolean;
  /** Whether fields that the schema does not know stay. */
  readonly isKept: boolean;
}

interface WalkOptions {
  readonly decodeResourceField?: DecodeResourceField | undefined;
  /** Fill in no defaults, and keep the nulls that one would replace. */
  readonly isPruningOnly?: boolean;
  /** Keep a null that no default replaces, for validation to reject: server-side apply does. */
  readonly keepsNulls?: boolean;
}

class Walk {
  readonly #options: WalkOptions;
  readonly #path: (string | number)[] = [];
  readonly unknownFields: string[] = [];

  constructor(options: WalkOptions) {
    this.#options = options;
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
    for (const [name, property] of Object.entries(schema?.properties ?? {})) {
      if (property.default === undefined || Object.hasOwn(found, name)) continue;
      setField(found, name, this.value(property, property.default, false));
      isSame = false;
    }
    return isSame ? object : found;
  }

  /** Undefined for a field that is to be left out. */
  #field(
    schema: StructuralSchema | undefined,
    { name, value }: { readonly name: string; readonly value: Json },
    { isRoot, isKept }: Place,
  ): Json | undefined {
    const isResource = isRoot || schema?.['x-kubernetes-embedded-resource'] === true;
    if (isResource && resourceFields.has(name)) return this.#resourceField(value, isRoot);
    const { properties = {}, additionalProperties } = schema ?? {};
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    if (property === undefined && additionalProperties === undefined) {
      if (isKept) return value;
      this.unknownFields.push(`unknown field ${goQuote(fieldPath(this.#path))}`);
      return undefined;
    }
    const values = typeof additionalProperties === 'object' ? additionalProperties : undefined;
    const own = property ?? values;
    if (value === null && own !== undefined && !this.#mayBeNull(own)) {
      if (this.#options.keepsNulls === true && own.default === undefined) return null;
      // A property's default comes later, as for one that is not there.
      const fallback = property === undefined ? values?.default : undefined;
      return fallback === undefined ? undefined : this.value(own, fallback, false);
    }
    return this.value(own, value, false);
  }

  #resourceField(value: Json, isRoot: boolean): Json {
    const { decodeResourceField } = this.#options;
    if (isRoot || decodeResourceField === undefined) return value;
    const { value: decoded, unknownFields } = decodeResourceField(value, this.#path);
    this.unknownFields.push(...unknownFields);
    return decoded;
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
      const found = this.value(items, isReplaced ? (items.default ?? null) : item, isKept);
      this.#path.pop();
      return found;
    });
    return conformed.every((item, index) => item === list[index]) ? list : conformed;
  }
}

function isOpen(schema: StructuralSchema | undefined): boolean {
  return schema?.['x-kubernetes-preserve-unknown-fields'] === true;
}
