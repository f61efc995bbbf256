/**
 * The JavaScript of a generated module. protobufjs generates the encoders, which get its form of a
 * message (`raw`: `.proto` names, `Long`, absent fields) from a conversion of ours (`message`).
 */
import { encoder, Type } from 'protobufjs';
import type { Enum, Field, Service } from 'protobufjs';
import { decodeFunction } from './decoder';
import { methodsOf } from './methods';
import { converted, enumLiterals, plainProperties, propertyOf, taggedOneofs } from './properties';
import { camelCase, hasOption, isOwnFormat, type Schema } from './schema';

/** A call for each field that is set. `raw` is a literal with every field, so it always passes. */
const OWN_CHECK = /&&Object\.hasOwnProperty\.call\(m,"\w+"\)/g;

/** `root` is the path from the module to the project root. */
export function moduleCode({ messages, enums, services }: Schema, root: string): string {
  return [
    `'use strict';`,
    `const { Writer, util } = require('protobufjs/minimal');`,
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

/** protobufjs's encoders find the codecs of nested messages in `types`, by field position. */
function messageCode(type: Type): string {
  const { name, fullName, fieldsArray } = type;
  return `
const ${name} = exports.${name} = new MessageType('${fullName.slice(1)}', ${name}$codec);
{
  const types = [${fieldsArray.map(nestedCodec).join(', ')}];
  const encode = ${encoder(type).toString().replaceAll(OWN_CHECK, '')};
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

function kindOf(field: Field): string {
  return `'${propertyOf(field).name}'`;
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
