/**
 * The JavaScript that decodes a message. It collects each field in a variable, `$name`, and builds
 * the message once. protobufjs's decoders would first fill an object with a slot for every field.
 */
import { Enum, Type, types, type Field, type OneOf } from 'protobufjs';
import { converted, plainProperties, propertyOf, taggedOneofs, type Property } from './properties';
import { camelCase, hasOption } from './schema';

const DELIMITED = 2;
const WIRE_TYPES: Readonly<Record<string, number>> = types.basic;

/** The `decode` of a `GeneratedCodec`. */
export function decodeFunction(type: Type): string {
  const variables = [...type.fieldsArray, ...type.oneofsArray].map(({ name }) => `let $${name};`);
  const properties = plainProperties(type);
  const omittable = properties.filter(({ field }) => hasOption(field, 'omit_empty'));
  const entries = [
    ...properties.filter((each) => !omittable.includes(each)).map(plainEntry),
    ...taggedOneofs(type).map(taggedEntry),
  ];
  return [
    '(reader, length) => {',
    `reader.enter(${type.name}, length);`,
    ...variables,
    'while (reader.pos < reader.len) {',
    'const tag = reader.tag();',
    'switch (tag) {',
    ...type.fieldsArray.flatMap(casesOf),
    'default: reader.skipType(tag & 7, 0, tag >>> 3);',
    '}}',
    ...taggedOneofs(type).map(oneofCheck),
    `const message = { ${entries.join(', ')} };`,
    ...omittable.map((each) => `if (${isSet(each.field)}) message.${each.name} = ${read(each)};`),
    'reader.leave();',
    'return message;',
    '}',
  ].join('\n    ');
}

/** The last value of a field counts. The variable of a oneof names the field that came last. */
function casesOf(field: Field): readonly string[] {
  const { name, id, partOf, repeated } = field;
  const type = field.resolvedType instanceof Enum ? 'int32' : field.type;
  const wireType = WIRE_TYPES[type] ?? DELIMITED;
  const on = (wire: number, code: string): string => `case ${id * 8 + wire}: { ${code} break; }`;
  const value = readCall(field, type);
  if (repeated) {
    // The first `push` to an empty array makes room for 17 items.
    const add = `const item = ${value}; if ($${name}) $${name}.push(item); else $${name} = [item];`;
    const packed = on(DELIMITED, `reader.${type}s($${name} ??= []);`);
    return wireType === DELIMITED ? [on(wireType, add)] : [on(wireType, add), packed];
  }
  const statements = [`$${name} = ${value};`];
  if (partOf !== null && hasOption(partOf, 'tagged')) {
    statements.push(`$${name}.kind = '${propertyOf(field).name}';`);
  } else if (partOf !== null) statements.push(`$${partOf.name} = ${id};`);
  return [on(wireType, statements.join(' '))];
}

function readCall(field: Field, type: string): string {
  const { resolvedType } = field;
  if (resolvedType instanceof Type) {
    return `${resolvedType.name}$codec.decode(reader, reader.size())`;
  }
  if (type === 'string') return 'reader.stringVerify()';
  const isNumber = type.endsWith('int64') && !hasOption(field, 'hex_id');
  return isNumber ? `reader.shortVarint() ?? reader.${type}()` : `reader.${type}()`;
}

function plainEntry(property: Property): string {
  const { field, name, zero } = property;
  const absent = hasOption(field, 'mandatory') ? `convert.missing('${field.name}')` : zero;
  return `${name}: ${isSet(field)} ? ${read(property)} : ${absent}`;
}

function taggedEntry({ name, fieldsArray }: OneOf): string {
  return `${camelCase(name)}: ${fieldsArray.map((field) => `$${field.name}`).join(' ?? ')}`;
}

function oneofCheck({ name, fieldsArray }: OneOf): string {
  const count = fieldsArray.map((field) => `($${field.name} === undefined ? 0 : 1)`).join(' + ');
  return `convert.requireOne(${count}, '${name}');`;
}

/** Outside a oneof, a scalar with its zero value counts as absent. */
function isSet({ name, id, partOf, repeated, type, resolvedType }: Field): string {
  if (partOf !== null) return `$${partOf.name} === ${id}`;
  if (repeated || resolvedType instanceof Type) return `$${name} !== undefined`;
  if (type === 'bytes') return `$${name}?.length`;
  if (!type.endsWith('64')) return `$${name}`;
  return `(typeof $${name} === 'object' ? $${name}.low || $${name}.high : $${name})`;
}

function read({ field, decode }: Property): string {
  const value = `$${field.name}`;
  return decode === undefined ? value : converted(field, value, decode);
}
