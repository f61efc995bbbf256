/**
 * Kubernetes' Go types as data. They decide what JSON and protobuf look like: which zero values are
 * omitted, which fields are always present, and the number of each field. The build writes the
 * facts (`tools/generate-api`); {@link GoTypes} links them into a graph as they are first used.
 */
import { assert } from '../../base/assert';

/** A struct field in the generated table. */
export interface FieldFacts {
  /** The protobuf field number; 0 if protobuf does not have the field. */
  readonly number: number;
  /** The JSON name; empty for an embedded struct, whose fields JSON inlines. */
  readonly name: string;
  /** `*int64`, `[]core.v1.Container`, `map[string]string`. */
  readonly type: string;
  readonly omitempty?: true | undefined;
  readonly omitzero?: true | undefined;
}

/** A named type in the generated table. */
export interface TypeFacts {
  /** `struct`, `custom` (see {@link hasCustomEncoding}), or a type expression. */
  readonly underlying: string;
  readonly fields: readonly FieldFacts[];
  /** Set on a list that protobuf wraps in a message of its own. */
  readonly wrapped?: true | undefined;
  /** The beta versions of a kind whose stored values can be read as this type. */
  readonly betas?: readonly string[] | undefined;
}

interface NamedType {
  /** As Go's error messages show it: `[]v1.Container`. */
  readonly name: string;
}

/** A type that JSON holds as one value. `raw` is any JSON. */
export interface ScalarType extends NamedType {
  readonly kind: PrimitiveKind | 'quantity' | 'intOrString' | 'time' | 'microTime' | 'raw';
}

type PrimitiveKind = 'string' | 'bool' | 'int32' | 'int64' | 'float64' | 'bytes';

/** A Go slice. `isWrapped` is set if protobuf wraps it in a message of its own. */
export interface SliceType extends NamedType {
  readonly kind: 'slice';
  readonly item: GoType;
  readonly isWrapped: boolean;
}

/** A map with string keys. */
export interface StringMapType extends NamedType {
  readonly kind: 'map';
  readonly item: GoType;
}

/** A place in a CRD's schema that holds either a schema or something else. */
export interface UnionType extends NamedType {
  readonly kind: 'union';
  readonly schema: GoType;
  readonly other: GoType;
}

/** A Go struct, with its fields indexed for JSON and for protobuf. */
export interface StructType extends NamedType {
  readonly kind: 'struct';
  /** The fields of the JSON object, with those of embedded structs. */
  readonly byName: ReadonlyMap<string, GoField>;
  /** The fields of the protobuf message, in ascending order. */
  readonly byNumber: ReadonlyMap<number, GoField>;
  /** The fields that JSON never omits. */
  readonly alwaysWritten: readonly GoField[];
}

/** A field of a struct. */
export interface GoField {
  /** Empty for an embedded struct. */
  readonly name: string;
  readonly type: GoType;
  readonly isPointer: boolean;
  /** Whether JSON omits the zero value, which for a pointer is nil. */
  readonly omitsZero: boolean;
}

/** A node of the linked type graph. */
export type GoType = ScalarType | SliceType | StringMapType | UnionType | StructType;

const PRIMITIVES: ReadonlyMap<string, PrimitiveKind> = new Map([
  ['string', 'string'],
  ['bool', 'bool'],
  ['int32', 'int32'],
  ['int64', 'int64'],
  ['float64', 'float64'],
  ['[]byte', 'bytes'],
]);

const CUSTOM_SCALARS: ReadonlyMap<string, ScalarType['kind']> = new Map([
  ['api.resource.Quantity', 'quantity'],
  ['util.intstr.IntOrString', 'intOrString'],
  ['meta.v1.Time', 'time'],
  ['meta.v1.MicroTime', 'microTime'],
  ['meta.v1.FieldsV1', 'raw'],
  ['pkg.runtime.RawExtension', 'raw'],
  ['apiextensions.v1.JSON', 'raw'],
]);

const SCHEMA = 'apiextensions.v1.JSONSchemaProps';

/** What each union holds if not a schema. */
const UNIONS: ReadonlyMap<string, string> = new Map([
  [`${SCHEMA}OrBool`, 'bool'],
  [`${SCHEMA}OrArray`, `[]${SCHEMA}`],
  [`${SCHEMA}OrStringArray`, '[]string'],
]);

/** Whether a type is a Go struct whose JSON is not an object of its fields. */
export function hasCustomEncoding(name: string): boolean {
  return CUSTOM_SCALARS.has(name) || UNIONS.has(name);
}

/** The linked types of a table. */
export class GoTypes {
  readonly #facts: Readonly<Record<string, TypeFacts>>;
  readonly #linked = new Map<string, GoType>();

  constructor(facts: Readonly<Record<string, TypeFacts>>) {
    this.#facts = facts;
  }

  /** The struct with a qualified name such as `core.v1.Pod`. */
  struct(name: string): StructType {
    const type = this.#type(name);
    assert(type.kind === 'struct', 'the type is a struct', { name });
    return type;
  }

  #type(expression: string): GoType {
    const type = this.#linked.get(expression) ?? this.#link(expression);
    this.#linked.set(expression, type);
    return type;
  }

  #link(expression: string): GoType {
    const name = expression.replace(/\w+\.(?=\w+\.)/, '').replace('[]byte', '[]uint8');
    const kind = PRIMITIVES.get(expression) ?? CUSTOM_SCALARS.get(expression);
    if (kind !== undefined) return { kind, name };
    const [, container, item = ''] = /^(\[\]|map\[string\])(.*)/.exec(expression) ?? [];
    if (container === '[]')
      return { kind: 'slice', name, item: this.#type(item), isWrapped: false };
    if (container !== undefined) return { kind: 'map', name, item: this.#type(item) };
    const other = UNIONS.get(expression);
    if (other !== undefined) {
      return { kind: 'union', name, schema: this.#type(SCHEMA), other: this.#type(other) };
    }
    const facts = this.#facts[expression];
    assert(facts !== undefined, 'the table has every type that it refers to', { expression });
    if (facts.underlying === 'struct') return this.#linkStruct(expression, name, facts);
    const type = { ...this.#type(facts.underlying), name };
    return type.kind === 'slice' ? { ...type, isWrapped: facts.wrapped === true } : type;
  }

  #linkStruct(expression: string, name: string, { fields }: TypeFacts): StructType {
    const byName = new Map<string, GoField>();
    const byNumber = new Map<number, GoField>();
    const alwaysWritten: GoField[] = [];
    const struct: StructType = { kind: 'struct', name, byName, byNumber, alwaysWritten };
    // Set before the fields are linked, because types are recursive.
    this.#linked.set(expression, struct);
    for (const facts of fields.toSorted((a, b) => a.number - b.number)) {
      const field = this.#linkField(facts);
      if (facts.number > 0) byNumber.set(facts.number, field);
      const inJson = field.name === '' ? this.struct(facts.type).byName.values() : [field];
      for (const each of inJson) byName.set(each.name, each);
    }
    alwaysWritten.push(...[...byName.values()].filter((field) => !field.omitsZero));
    return struct;
  }

  #linkField({ name, type: expression, omitempty, omitzero }: FieldFacts): GoField {
    const isPointer = expression.startsWith('*');
    const type = this.#type(isPointer ? expression.slice(1) : expression);
    // `omitempty` has no effect on a struct that is held by value.
    const isStructValue = !isPointer && (type.kind === 'struct' || hasCustomEncoding(expression));
    const omitsZero = omitzero === true || (omitempty === true && !isStructValue);
    return { name, type, isPointer, omitsZero };
  }
}
