/** How each field appears in TypeScript, by the rules in `base/protobuf/options.proto`. */
import { Enum, Type, type Field, type OneOf } from 'protobufjs';
import { camelCase, hasOption, isOwnFormat, optionValues } from './schema';

/** How one value of a field is represented. All strings are source code. */
interface Representation {
  readonly type: string;
  readonly zero: string;
  /** The `FieldKind` of the descriptor. */
  readonly kind: string;
  /** Converts an expression for protobufjs, if that is needed. */
  readonly encode?: (value: string) => string;
  readonly decode?: (value: string) => string;
}

/** A field as a property. `zero` is its value when the field is absent. */
export interface Property extends Representation {
  readonly field: Field;
  readonly name: string;
}

/** The property of a field. */
export function propertyOf(field: Field): Property {
  const value = representationOf(field);
  const [name = camelCase(field.name)] = optionValues(field, 'ts_name');
  const [type = value.type] = optionValues(field, 'ts_type');
  if (field.repeated) return { ...value, field, name, type: `readonly ${type}[]`, zero: '[]' };
  return { ...value, field, name, type, zero: field.partOf === null ? value.zero : 'undefined' };
}

/** The oneofs that become discriminated unions. */
export function taggedOneofs(message: Type): readonly OneOf[] {
  return message.oneofsArray.filter((oneof) => hasOption(oneof, 'tagged'));
}

/** The properties of all fields outside {@link taggedOneofs}. */
export function plainProperties(message: Type): readonly Property[] {
  const tagged = taggedOneofs(message).flatMap((oneof) => oneof.fieldsArray);
  return message.fieldsArray.filter((field) => !tagged.includes(field)).map(propertyOf);
}

/** The string literals of an enum's values, indexed by number; `undefined` where there is none. */
export function enumLiterals({ values, valuesById }: Enum): readonly string[] {
  return Array.from({ length: Math.max(...Object.values(values)) + 1 }, (_, number) => {
    const name = valuesById[number];
    const isAbsent = name === undefined || name.endsWith('_UNSPECIFIED');
    return isAbsent ? 'undefined' : `'${camelCase(name)}'`;
  });
}

/** Source code that applies `convert` to a field's value, or to each one of a list. */
export function converted(field: Field, value: string, convert: (value: string) => string): string {
  return field.repeated ? `${value}.map((item) => ${convert('item')})` : convert(value);
}

function representationOf(field: Field): Representation {
  const { type, resolvedType } = field;
  if (field.map) throw new Error(`${field.fullName}: maps are not supported`);
  if (resolvedType instanceof Enum) return enumRepresentation(field, resolvedType);
  if (resolvedType instanceof Type) {
    const { name } = resolvedType;
    return { type: name, zero: 'undefined', kind: `{ name: 'message', type: ${name} }` };
  }
  if (type === 'fixed64' || hasOption(field, 'hex_id')) {
    const kind = `{ name: 'id', isSigned: ${type === 'int64'} }`;
    return { type: 'string', zero: 'NO_ID', kind, ...conversion('Id') };
  }
  const kind = `{ name: '${type}' }`;
  switch (type) {
    case 'int64':
    case 'uint64': {
      const name = isOwnFormat(field) ? 'Counter' : 'Integer';
      return { type: 'number', zero: '0', kind, ...conversion(name, `'${field.name}'`) };
    }
    case 'uint32':
    case 'fixed32':
      return { type: 'number', zero: '0', kind: `{ name: 'uint32' }` };
    case 'bool':
      return { type: 'boolean', zero: 'false', kind };
    case 'bytes':
      return { type: 'Uint8Array', zero: 'EMPTY_BYTES', kind };
    case 'string':
      // protobufjs writes a lone surrogate as invalid UTF-8, which no member could then decode.
      return { type: 'string', zero: `''`, kind, encode: (value) => `${value}.toWellFormed()` };
    default:
      throw new Error(`${field.fullName}: type ${type} is not supported`);
  }
}

function enumRepresentation(field: Field, type: Enum): Representation {
  const kind = `{ name: 'enum', values: ${JSON.stringify(type.values)} }`;
  if (!isOwnFormat(type)) return { type: 'number', zero: '0', kind };
  const [zero = 'undefined'] = enumLiterals(type);
  return { type: type.name, zero, kind, ...conversion('Enum', `'${field.name}'`, type.name) };
}

/** Calls to a pair of functions in `base/protobuf/conversions.ts`. */
function conversion(name: string, ...args: string[]): Pick<Representation, 'encode' | 'decode'> {
  return {
    encode: (value) => `convert.encode${name}(${[value, ...args].join(', ')})`,
    decode: (value) => `convert.decode${name}(${[value, ...args].join(', ')})`,
  };
}
