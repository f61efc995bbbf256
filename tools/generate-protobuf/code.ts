/** The JavaScript of a generated module. It reads and writes through protobufjs's runtime. */
import type { Enum, Field, Service, Type } from 'protobufjs';
import { decoderLines } from './decoder';
import { encoderLines } from './encoder';
import { methodsOf } from './methods';
import { enumLiterals, propertyOf, taggedOneof } from './properties';
import { isOwnFormat, type Schema } from './schema';

/** `root` is the path from the module to the project root. */
export function moduleCode({ messages, enums, services }: Schema, root: string): string {
  const variants = messages
    .flatMap((message) => taggedOneof(message)?.fieldsArray ?? [])
    .map((field) => field.resolvedType);
  return [
    `'use strict';`,
    `const { EMPTY_BYTES } = require('${root}/base/encoding/bytes');`,
    `const { NO_ID } = require('${root}/base/encoding/hex-id');`,
    `const { MessageType } = require('${root}/base/protobuf');`,
    ...enums.map(enumCode),
    ...messages.flatMap((type) => [
      messageCode(type),
      ...encoderLines(type),
      ...decoderLines(type, variants.includes(type)),
    ]),
    ...services.map(serviceCode),
  ].join('\n');
}

function enumCode(type: Enum): string {
  if (isOwnFormat(type)) return `const ${type.name} = [${enumLiterals(type).join(', ')}];`;
  return `exports.${type.name} = ${JSON.stringify(type.values)};`;
}

function messageCode({ name, fullName, fieldsArray }: Type): string {
  return `
const ${name} = exports.${name} = new MessageType('${fullName.slice(1)}', {
  encode: ${name}$encode,
  decode: ${name}$decode,
  describe: () => [${fieldsArray.map(descriptor).join(',')}],
});`;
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
