/** The `.d.ts` file of a generated module. */
import type { Enum, OneOf, Service, Type } from 'protobufjs';
import { methodsOf } from './methods';
import { enumLiterals, plainProperties, propertyOf, taggedOneofs } from './properties';
import type { Property } from './properties';
import { camelCase, hasOption, isOwnFormat, optionValues, type Schema } from './schema';

/** Where the types that `ts_type` may name are declared. */
const BRANDED_TYPES: Readonly<Record<string, string>> = {
  Index: 'raft/core/types',
  MemberId: 'raft/core/types',
  Term: 'raft/core/types',
  Revision: 'store/kv',
};

/** `root` is the path from the module to the project root. */
export function moduleDeclarations({ messages, enums, services }: Schema, root: string): string {
  const fields = messages.flatMap((message) => message.fieldsArray);
  const brands = new Set(fields.flatMap((field) => optionValues(field, 'ts_type')));
  return [
    `import type { MessageType, Method } from '${root}/base/protobuf';`,
    ...[...brands].map((name) => brandImport(name, root)),
    ...enums.map(enumDeclaration),
    ...messages.flatMap(messageDeclaration),
    ...services.flatMap(serviceDeclaration),
  ].join('\n');
}

function brandImport(name: string, root: string): string {
  const path = BRANDED_TYPES[name];
  if (path === undefined) throw new Error(`Unknown ts_type ${name}: add it to BRANDED_TYPES`);
  return `import type { ${name} } from '${root}/${path}';`;
}

function enumDeclaration(type: Enum): string {
  if (!isOwnFormat(type)) {
    return `export const ${type.name}: Readonly<${JSON.stringify(type.values)}>;`;
  }
  const literals = enumLiterals(type).filter((literal) => literal !== 'undefined');
  return `export type ${type.name} = ${literals.join(' | ')};`;
}

function messageDeclaration(message: Type): readonly string[] {
  return [
    `export const ${message.name}: MessageType<${message.name}>;`,
    `export interface ${message.name} {`,
    ...plainProperties(message).map(propertyDeclaration),
    ...taggedOneofs(message).map(unionDeclaration),
    '}',
  ];
}

function propertyDeclaration({ field, name, type, zero }: Property): string {
  if (hasOption(field, 'omit_empty')) return `  readonly ${name}?: ${type};`;
  const isOptional = zero === 'undefined' && !hasOption(field, 'mandatory');
  return `  readonly ${name}: ${type}${isOptional ? ' | undefined' : ''};`;
}

function unionDeclaration(oneof: OneOf): string {
  const variants = oneof.fieldsArray
    .map(propertyOf)
    .map(({ name, type }) => `\n    | ({ readonly kind: '${name}' } & ${type})`);
  return `  readonly ${camelCase(oneof.name)}:${variants.join('')};`;
}

function serviceDeclaration(service: Service): readonly string[] {
  const methods = methodsOf(service).map(
    ({ name, kind, request, response }) =>
      `  readonly ${name}: Method<'${kind}', ${request}, ${response}>;`,
  );
  return [`export const ${service.name}: {`, ...methods, '};'];
}
