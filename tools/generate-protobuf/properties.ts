/** How each field appears in TypeScript, by the rules in `base/protobuf/options.proto`. */
import { Enum, Type, types, type Field, type OneOf } from 'protobufjs';
import { camelCase, hasOption, isOwnFormat, optionValues } from './schema';

/** The wire type of strings, bytes, messages and packed lists. */
export const LENGTH_DELIMITED = 2;

/** How one value of a field is represented. All strings are source code. */
interface Representation {
  readonly type: string;
  readonly zero: string;
  /** The `FieldKind` of the descriptor. */
  readonly kind: string;
  /** The call of a `CheckedWriter` method, and the expression that reads. A message has neither. */
  readonly write?: (value: string) => string;
  readonly read?: string;
}

/** A field as a property. `zero` is its value when the field is absent. */
export interface Property extends Representation {
  readonly field: Field;
  readonly name: string;
  /** Of one value. */
  readonly wireType: number;
  /** The tagged oneof that it belongs to. */
  readonly variantOf: OneOf | undefined;
  readonly under: string | undefined;
}

/** The property of a field. */
export function propertyOf(field: Field): Property {
  const value = representationOf(field);
  const [name = camelCase(field.name)] = optionValues(field, 'ts_name');
  const [type = value.type] = optionValues(field, 'ts_type');
  const [under] = optionValues(field, 'under');
  const variantOf = field.partOf && hasOption(field.partOf, 'tagged') ? field.partOf : undefined;
  const common = { ...value, field, name, wireType: wireTypeOf(field), variantOf, under };
  if (field.repeated) return { ...common, type: `readonly ${type}[]`, zero: '[]' };
  return { ...common, type, zero: field.partOf === null ? value.zero : 'undefined' };
}

/** The oneof that becomes a discriminated union. */
export function taggedOneof(message: Type): OneOf | undefined {
  const [oneof, second] = message.oneofsArray.filter((each) => hasOption(each, 'tagged'));
  if (second !== undefined) throw new Error(`${message.fullName}: only one oneof may be tagged`);
  return oneof;
}

/** The properties of all fields outside the {@link taggedOneof}. */
export function plainProperties(message: Type): readonly Property[] {
  return message.fieldsArray.map(propertyOf).filter(({ variantOf }) => variantOf === undefined);
}

/** Whether a message has nothing but a tagged oneof, and so is that union. */
export function isUnion(message: Type): boolean {
  return taggedOneof(message)?.fieldsArray.length === message.fieldsArray.length;
}

/** The number that precedes a field's value. */
export function tagOf({ id }: Field, wireType: number): number {
  return id * 8 + wireType;
}

/** The string literals of an enum's values, indexed by number; `undefined` where there is none. */
export function enumLiterals({ values, valuesById }: Enum): readonly string[] {
  return Array.from({ length: Math.max(...Object.values(values)) + 1 }, (_, number) => {
    const name = valuesById[number];
    const isAbsent = name === undefined || name.endsWith('_UNSPECIFIED');
    return isAbsent ? 'undefined' : `'${camelCase(name)}'`;
  });
}

function wireTypeOf({ type, resolvedType }: Field): number {
  if (resolvedType instanceof Type) return LENGTH_DELIMITED;
  return types.basic[resolvedType instanceof Enum ? 'int32' : (type as keyof typeof types.basic)];
}

function representationOf(field: Field): Representation {
  const { type, resolvedType } = field;
  if (field.map) throw new Error(`${field.fullName}: maps are not supported`);
  const needsPresence = hasOption(field, 'mandatory') || hasOption(field, 'omit_empty');
  if (needsPresence && (field.repeated || (type === 'bytes' && field.partOf === null))) {
    throw new Error(`${field.fullName}: an empty value cannot be told from an absent one`);
  }
  if (resolvedType instanceof Enum) return enumRepresentation(field, resolvedType);
  if (resolvedType instanceof Type) {
    const { name } = resolvedType;
    return { type: name, zero: 'undefined', kind: `{ name: 'message', type: ${name} }` };
  }
  if (type === 'fixed64' || hasOption(field, 'hex_id')) {
    const kind = `{ name: 'id', isSigned: ${type === 'int64'} }`;
    const method = type === 'fixed64' ? 'fixedId' : 'varintId';
    return { type: 'string', zero: 'NO_ID', kind, ...calls(method) };
  }
  const kind = `{ name: '${type}' }`;
  switch (type) {
    case 'int64':
    case 'uint64': {
      const name = `'${field.name}'`;
      if (isOwnFormat(field)) return { type: 'number', zero: '0', kind, ...calls('counter', name) };
      const read = `reader.integer(${type === 'int64'})`;
      return { type: 'number', zero: '0', kind, ...calls('integer', name), read };
    }
    case 'uint32':
    case 'fixed32':
      return { type: 'number', zero: '0', kind: `{ name: 'uint32' }`, ...calls(type) };
    case 'bool':
      return { type: 'boolean', zero: 'false', kind, ...calls(type) };
    case 'bytes':
      return { type: 'Uint8Array', zero: 'EMPTY_BYTES', kind, ...calls(type) };
    case 'string': {
      // protobufjs writes a lone surrogate as invalid UTF-8, which no member could then decode.
      const write = (value: string): string => `string(${value}.toWellFormed())`;
      return { type: 'string', zero: `''`, kind, write, read: 'reader.stringVerify()' };
    }
    default:
      throw new Error(`${field.fullName}: type ${type} is not supported`);
  }
}

function enumRepresentation(field: Field, type: Enum): Representation {
  const kind = `{ name: 'enum', values: ${JSON.stringify(type.values)} }`;
  if (!isOwnFormat(type)) return { type: 'number', zero: '0', kind, ...calls('int32') };
  const [zero = 'undefined'] = enumLiterals(type);
  return { type: type.name, zero, kind, ...calls('enum', `'${field.name}'`, type.name) };
}

/** Calls to the method of this name in the writer and in the reader. */
function calls(method: string, ...args: string[]): Pick<Representation, 'write' | 'read'> {
  return {
    write: (value) => `${method}(${[value, ...args].join(', ')})`,
    read: `reader.${method}(${args.join(', ')})`,
  };
}
