/**
 * How values of a schema are owned, compared and merged (K55; k8s: structured-merge-diff). Built-in
 * and custom types share this representation. A type may allow several shapes, and the value
 * selects one. Where there is no schema, objects are merged and lists are replaced.
 */
import type { Json } from '../machinery/object';
import type { SchemaLookup, StructuralSchema } from '../schema';

/** The shapes that a type allows: at least one of the three. */
export interface MergeType {
  readonly scalar?: ScalarKind;
  readonly list?: ListType;
  readonly map?: MapType;
}

/** The kinds of scalars. `any` also covers quantities and times. */
export type ScalarKind = 'string' | 'numeric' | 'boolean' | 'any';

/** The merge semantics of a list. */
export interface ListType {
  /** Owned and replaced as a whole. */
  readonly isAtomic: boolean;
  /** The fields that identify an item. If there are none, the list is a set of scalars. */
  readonly keys: readonly string[];
  readonly items: MergeType;
  /** The defaults for the keys that an item omits. */
  readonly keyDefaults: readonly (readonly [key: string, value: Json])[];
}

/** An object with fields, a map, or both. */
export interface MapType {
  readonly isAtomic: boolean;
  /** The type of a declared field. */
  field(name: string): MergeType | undefined;
  /** The type of all other fields; undefined: there are no others. */
  readonly values: MergeType | undefined;
}

/** Types that are written as texts or numbers although they have a definition. */
const scalarDefinitions = /\.(?:resource\.Quantity|intstr\.IntOrString|v1\.(?:Micro)?Time)$/;

const anyScalar: MergeType = { scalar: 'any' };

/** Any object: its fields are merged. */
const anythingMap: MapType = {
  isAtomic: false,
  get values() {
    return anything;
  },
  field: () => undefined,
};

/** Anything: objects are merged, everything else is replaced. */
const anything: MergeType = {
  scalar: 'any',
  list: {
    isAtomic: true,
    keys: [],
    get items() {
      return anything;
    },
    keyDefaults: [],
  },
  map: anythingMap,
};

/** Any object as one value. */
const anyWholeMap: MergeType = { map: { ...anythingMap, isAtomic: true } };

const objectMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';
const headTypes: ReadonlyMap<string, MergeType> = new Map([
  ['kind', { scalar: 'string' }],
  ['apiVersion', { scalar: 'string' }],
]);

/** Converts schemas to merge types, lazily and once per schema. */
export class MergeTypes {
  readonly #lookup: SchemaLookup;
  readonly #made = new WeakMap<StructuralSchema, MergeType>();

  constructor(lookup: SchemaLookup) {
    this.#lookup = lookup;
  }

  of(schema: StructuralSchema): MergeType {
    const known = this.#made.get(schema);
    if (known !== undefined) return known;
    const made = this.#make(schema);
    this.#made.set(schema, made);
    return made;
  }

  /**
   * The type of a top-level object. Its metadata is always ObjectMeta, whatever its schema says.
   */
  ofObject(schema: StructuralSchema): MergeType {
    return this.#withHead({ ...(this.of(schema).map ?? anythingMap), isAtomic: false });
  }

  #withHead(map: MapType): MergeType {
    const metadata = this.of({ $ref: objectMeta });
    return {
      map: {
        isAtomic: map.isAtomic,
        values: map.values,
        field: (name) => headTypes.get(name) ?? (name === 'metadata' ? metadata : map.field(name)),
      },
    };
  }

  #make(schema: StructuralSchema): MergeType {
    if (schema.$ref !== undefined) return this.#reference(schema, schema.$ref);
    if (schema['x-kubernetes-int-or-string'] === true) return anyScalar;
    if (schema['x-kubernetes-embedded-resource'] === true) return this.#withHead(this.#map(schema));
    switch (schema.type) {
      case 'string':
        return { scalar: 'string' };
      case 'boolean':
        return { scalar: 'boolean' };
      case 'integer':
      case 'number':
        return { scalar: 'numeric' };
      case 'array':
        return { list: this.#list(schema) };
      case 'object':
        if (!isOpen(schema)) return { map: this.#map(schema) };
        return schema['x-kubernetes-map-type'] === 'atomic' ? anyWholeMap : anything;
      default:
        return anything;
    }
  }

  #reference(schema: StructuralSchema, name: string): MergeType {
    if (scalarDefinitions.test(name)) return anyScalar;
    if (name.endsWith('.runtime.RawExtension')) return { ...anything, ...anyWholeMap };
    const definition = this.#lookup(name);
    if (definition === undefined) return anything;
    // A map type next to a `$ref` overrides that of the definition.
    const own = schema['x-kubernetes-map-type'];
    return own === undefined
      ? this.of(definition)
      : this.#make({ ...definition, 'x-kubernetes-map-type': own });
  }

  #list(schema: StructuralSchema): ListType {
    const items = schema.items ?? {};
    const type = schema['x-kubernetes-list-type'] ?? 'atomic';
    const itemType = (): MergeType => this.of(items);
    const keys = type === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [];
    return {
      isAtomic: type === 'atomic',
      keys,
      get items() {
        return itemType();
      },
      keyDefaults: keys.flatMap((key) => {
        const value = this.#defaultKey(items, key);
        return value === undefined ? [] : [[key, value] as const];
      }),
    };
  }

  #defaultKey(items: StructuralSchema, key: string): Json | undefined {
    const item = items.$ref === undefined ? items : this.#lookup(items.$ref);
    return item?.properties?.[key]?.default;
  }

  #map(schema: StructuralSchema): MapType {
    const { properties = {}, additionalProperties } = schema;
    const isAnyKept = schema['x-kubernetes-preserve-unknown-fields'] === true;
    const typeOf = (found: StructuralSchema): MergeType => this.of(found);
    return {
      isAtomic: schema['x-kubernetes-map-type'] === 'atomic',
      field: (name) => {
        const found = Object.hasOwn(properties, name) ? properties[name] : undefined;
        return found === undefined ? undefined : typeOf(found);
      },
      get values() {
        if (typeof additionalProperties === 'object') return typeOf(additionalProperties);
        return isAnyKept || additionalProperties === true ? anything : undefined;
      },
    };
  }
}

/** Whether an object schema declares neither properties nor additionalProperties. */
function isOpen(schema: StructuralSchema): boolean {
  return schema.properties === undefined && schema.additionalProperties === undefined;
}

/** The type of a field or map key. An undeclared field may hold any value. */
export function fieldTypeOf(map: MapType, name: string): MergeType {
  return map.field(name) ?? map.values ?? anything;
}
