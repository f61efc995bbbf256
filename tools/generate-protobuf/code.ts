/**
 * The JavaScript of a generated module. protobufjs generates the functions that read and write the
 * wire format. Around each goes a conversion between its form of a message (`raw`: `.proto` names,
 * `Long`, absent fields) and ours (`message`).
 */
import { decoder, encoder, Type } from 'protobufjs';
import type { Enum, Field, OneOf, Service } from 'protobufjs';
import { methodsOf } from './methods';
import { enumLiterals, plainProperties, propertyOf, taggedOneofs } from './properties';
import type { Property } from './properties';
import { camelCase, hasOption, isOwnFormat, type Schema } from './schema';

/** A call for each field that is set. `raw` is a literal with every field, so it always passes. */
const OWN_CHECK = /&&Object\.hasOwnProperty\.call\(m,"\w+"\)/g;

/** `root` is the path from the module to the project root. */
export function moduleCode({ messages, enums, services }: Schema, root: string): string {
  return [
    `'use strict';`,
    `const { Reader, Writer, util } = require('protobufjs/minimal');`,
    `const { EMPTY_BYTES } = require('${root}/base/encoding/bytes');`,
    `const { NO_ID } = require('${root}/base/encoding/hex-id');`,
    `const { convert: conversions, MessageType } = require('${root}/base/protobuf');`,
    // A module's exports are getters, which each field would call.
    `const convert = { ...conversions };`,
    ...enums.map(enumCode),
    // Declared first, because messages can contain each other.
    ...messages.map(({ name }) => `const ${name}$codec = {};`),
    ...messages.map(messageCode),
    ...services.map(serviceCode),
  ].join('\n');
}

function enumCode(type: Enum): string {
  if (isOwnFormat(type)) return `const ${type.name} = [${enumLiterals(type).join(', ')}];`;
  return `exports.${type.name} = ${JSON.stringify(type.values)};`;
}

/** protobufjs's functions find the codecs of nested messages in `types`, by field position. */
function messageCode(type: Type): string {
  const { name, fullName, fieldsArray } = type;
  return `
const ${name} = exports.${name} = new MessageType('${fullName.slice(1)}', ${name}$codec);
{
  const types = [${fieldsArray.map(nestedCodec).join(', ')}];
  const encode = ${encoder(type).toString().replaceAll(OWN_CHECK, '')};
  const decode = ${decoder(type).toString()};
  ${name}$codec.encode = ${encodeFunction(type)};
  ${name}$codec.decode = ${decodeFunction(type)};
  ${name}$codec.describe = () => [${fieldsArray.map(descriptor).join(',')}];
}`;
}

function nestedCodec(field: Field): string {
  if (!(field.resolvedType instanceof Type)) return 'null';
  const codec = `${field.resolvedType.name}$codec`;
  return hasOption(field, 'cached') ? `convert.cached(${codec})` : codec;
}

function encodeFunction(type: Type): string {
  const plain = plainProperties(type).map(({ field, name, encode }) => {
    if (encode === undefined) return `${field.name}: message.${name}`;
    const result = converted(field, 'value', encode);
    return `${field.name}: (value = message.${name}) === undefined ? undefined : ${result}`;
  });
  const tagged = taggedOneofs(type).flatMap((oneof) => {
    const value = `message.${camelCase(oneof.name)}`;
    return oneof.fieldsArray.map(
      (field) => `${field.name}: ${oneof.name}Kind === ${kindOf(field)} ? ${value} : undefined`,
    );
  });
  const kinds = taggedOneofs(type).map(
    ({ name }) => `const ${name}Kind = message.${camelCase(name)}?.kind;`,
  );
  const raw = objectLiteral([...plain, ...tagged]);
  const statements = ['let value;', ...kinds, `return encode(${raw}, writer);`];
  return `(message, writer) => ${block(statements)}`;
}

function decodeFunction(type: Type): string {
  const slots = [...type.fieldsArray, ...type.oneofsArray].map(({ name }) => `${name}: undefined`);
  const properties = plainProperties(type);
  const omittable = properties.filter(({ field }) => hasOption(field, 'omit_empty'));
  const entries = [
    ...properties.filter((each) => !omittable.includes(each)).map(decodedEntry),
    ...taggedOneofs(type).map(({ name }) => `${camelCase(name)}: raw[raw.${name}]`),
  ];
  return `(reader, length) => ${block([
    `reader.enter(${type.name});`,
    // The arguments after the length: no group, depth 0 (the reader counts it), the target.
    `const raw = decode(reader, length, undefined, 0, { ${slots.join(', ')} });`,
    ...taggedOneofs(type).flatMap(tagStatements),
    `const message = ${objectLiteral(entries)};`,
    ...omittable.map((each) => `if (${isSet(each.field)}) message.${each.name} = ${read(each)};`),
    'reader.leave();',
    'return message;',
  ])}`;
}

function decodedEntry(property: Property): string {
  const { field, name, zero } = property;
  const absent = hasOption(field, 'mandatory') ? `convert.missing('${field.name}')` : zero;
  return `${name}: ${isSet(field)} ? ${read(property)} : ${absent}`;
}

function tagStatements({ name, fieldsArray }: OneOf): readonly string[] {
  const count = fieldsArray.map((field) => `(raw.${field.name} ? 1 : 0)`).join(' + ');
  return [
    `convert.requireOne(${count}, '${name}');`,
    ...fieldsArray.map(
      (field) => `if (${isSet(field)}) raw.${field.name}.kind = ${kindOf(field)};`,
    ),
  ];
}

function kindOf(field: Field): string {
  return `'${propertyOf(field).name}'`;
}

/** protobufjs records under the name of a oneof which of its fields came last. */
function isSet({ name, partOf }: Field): string {
  return partOf === null ? `raw.${name} !== undefined` : `raw.${partOf.name} === '${name}'`;
}

function read({ field, decode }: Property): string {
  const value = `raw.${field.name}`;
  return decode === undefined ? value : converted(field, value, decode);
}

function converted(field: Field, value: string, convert: (value: string) => string): string {
  return field.repeated ? `${value}.map((item) => ${convert('item')})` : convert(value);
}

function descriptor(field: Field): string {
  const { name, kind, zero } = propertyOf(field);
  return `
    { number: ${field.id}, protoName: '${field.name}', property: '${name}', kind: ${kind},
      isRepeated: ${field.repeated}, isInOneof: ${field.partOf !== null}, zero: ${zero} }`;
}

function serviceCode(service: Service): string {
  const methods = methodsOf(service).map(
    ({ name, kind, path, httpPaths, request, response }) => `
  ${name}: { kind: '${kind}', path: '${path}', httpPaths: ${JSON.stringify(httpPaths)},
    request: ${request}, response: ${response} },`,
  );
  return `exports.${service.name} = {${methods.join('')}\n};`;
}

function objectLiteral(entries: readonly string[]): string {
  return `{${entries.map((entry) => `\n      ${entry},`).join('')}\n    }`;
}

function block(statements: readonly string[]): string {
  return `{${statements.map((statement) => `\n    ${statement}`).join('')}\n  }`;
}
