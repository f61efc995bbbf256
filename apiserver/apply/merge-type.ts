/**
 * How values of a schema are owned, compared and merged (K55; k8s: structured-merge-diff). One
 * form for built-in and custom types. A type may allow several forms, of which the value decides;
 * what a schema says nothing about is merged where it is an object and replaced where it is a list.
 */
import type { Json } from '../machinery/object';
import type { SchemaLookup, StructuralSchema } from '../schema';

/** What a type allows: at least one of the three. */
export interface MergeType {
  readonly scalar?: ScalarKind;
  readonly list?: ListType;
  readonly map?: MapType;
}

/** Scalars as conflicts and errors know them; `any` also stands for quantities and times. */
export type ScalarKind = 'string' | 'numeric' | 'boolean' | 'any';

/** A list. */
export interface ListType {
  /** Owned and replaced as a whole. */
  readonly isAtomic: boolean;
  /** Fields that tell items apart; none: the list is a set of scalars. */
  readonly keys: readonly string[];
  readonly items: MergeType;
  /** What an item that leaves a key out means; undefined: there is no default. */
  defaultOf(key: string): Json | undefined;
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
    defaultOf: () => undefined,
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

/** Makes types of schemas; each is made once, when it is first looked at. */
export class MergeTypes {
  readonly #lookup: SchemaLookup;
  readonly #made = new WeakMap<StructuralSchema, MergeType>();

  constructor(lookup: SchemaLookup) {
    this.#lookup = lookup;
  }

  /** The type of a schema. */
  of(schema: StructuralSchema): MergeType {
    const known = this.#made.get(schema);
    if (known !== undefined) return known;
    const made = this.#make(schema);
    this.#made.set(schema, made);
    return made;
  }

  /** The type of a whole object: its metadata is the same whatever its own schema says. */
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
    // What stands beside a reference goes before what the definition says.
    const own = schema['x-kubernetes-map-type'];
    return own === undefined
      ? this.of(definition)
      : this.#make({ ...definition, 'x-kubernetes-map-type': own });
  }

  #list(schema: StructuralSchema): ListType {
    const items = schema.items ?? {};
    const type = schema['x-kubernetes-list-type'] ?? 'atomic';
    const itemType = (): MergeType => this.of(items);
    return {
      isAtomic: type === 'atomic',
      keys: type === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [],
      get items() {
        return itemType();
      },
      defaultOf: (key) => this.#defaultKey(items, key),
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

/** An object of which the schema says nothing more. */
function isOpen(schema: StructuralSchema): boolean {
  return schema.properties === undefined && schema.additionalProperties === undefined;
}

/** The type of a field or a key of a map; what is not declared holds anything. */
export function fieldTypeOf(map: MapType, name: string): MergeType {
  return map.field(name) ?? map.values ?? anything;
}
