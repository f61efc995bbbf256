/**
 * The function that reads a message from a `CheckedReader`, straight into our form of it. A field
 * or a tagged oneof is collected in the variable `$NAME`.
 */
import type { Type } from 'protobufjs';
import { isUnion, LENGTH_DELIMITED, plainProperties, propertyOf } from './properties';
import { taggedOneof, tagOf, type Property } from './properties';
import { camelCase, hasOption } from './schema';

/** The lines of `NAME$decode`. As a variant of a tagged oneof, a message is given its `kind`. */
export function decoderLines(type: Type, isVariant: boolean): readonly string[] {
  const oneof = taggedOneof(type);
  const variables = [
    'children = 0',
    ...plainProperties(type).map(({ field, zero }) => `$${field.name} = ${zero}`),
    ...(oneof === undefined ? [] : [`$${oneof.name}`]),
  ];
  const cases = type.fieldsArray.map(propertyOf).flatMap(casesOf);
  return [
    `function ${type.name}$decode(reader, kind) {`,
    `  let ${variables.join(', ')};`,
    '  while (reader.pos < reader.len) {',
    '    const tag = reader.tag();',
    '    switch (tag) {',
    ...cases.map((each) => `      ${each} break;`),
    '      default: reader.skipField(tag);',
    '    }',
    '  }',
    ...[...checks(type), ...result(type, isVariant)].map((statement) => `  ${statement}`),
    '}',
  ];
}

function casesOf(property: Property): readonly string[] {
  const { field, wireType, read = readMessage(property), variantOf } = property;
  const label = `case ${tagOf(field, wireType)}:`;
  if (variantOf !== undefined) {
    const variant = `$${variantOf.name}`;
    const isSecond = `${variant} && ${variant}.kind !== '${property.name}'`;
    const check = failIf(isSecond, `${variantOf.name} has more than one kind`);
    return [`${label} ${check} ${variant} = ${read};`];
  }
  if (field.repeated) {
    const single = `${label} $${field.name}.push(${read});`;
    if (wireType === LENGTH_DELIMITED) return [single];
    const packed = `reader.packed($${field.name}, (reader) => ${read});`;
    return [single, `case ${tagOf(field, LENGTH_DELIMITED)}: ${packed}`];
  }
  // The last field of a oneof wins.
  const others = field.partOf?.fieldsArray.filter((each) => each !== field) ?? [];
  const cleared = others.map(({ name }) => ` $${name} = undefined;`).join('');
  return [`${label} $${field.name} = ${read};${cleared}`];
}

function readMessage({ field, name, variantOf, under }: Property): string {
  const type = field.resolvedType?.name;
  const args = `${type}, ${type}$decode, ++children`;
  if (variantOf === undefined) return `reader.message(${args})`;
  if (under === undefined) return `reader.message(${args}, '${name}')`;
  return `{ kind: '${name}', ${under}: reader.message(${args}) }`;
}

function checks(type: Type): readonly string[] {
  const fields = plainProperties(type)
    .filter(({ field }) => hasOption(field, 'mandatory'))
    .map(({ field, zero }) => failIf(`$${field.name} === ${zero}`, `${field.name} is missing`));
  const oneof = taggedOneof(type)?.name;
  if (oneof === undefined) return fields;
  return [failIf(`!$${oneof}`, `${oneof} is missing or of an unknown kind`), ...fields];
}

function result(type: Type, isVariant: boolean): readonly string[] {
  const oneof = taggedOneof(type)?.name;
  if (isUnion(type)) return [`return $${oneof};`];
  const properties = plainProperties(type);
  const isOmittable = ({ field }: Property): boolean => hasOption(field, 'omit_empty');
  const entries = properties
    .filter((each) => !isOmittable(each))
    .map(({ field, name }) => `${name}: $${field.name}`);
  if (oneof !== undefined) entries.push(`${camelCase(oneof)}: $${oneof}`);
  const asVariant = isVariant ? `kind ? { ${[...entries, 'kind'].join(', ')} } : ` : '';
  return [
    `const message = ${asVariant}{ ${entries.join(', ')} };`,
    ...properties.filter(isOmittable).map(({ field, name, zero }) => {
      return `if ($${field.name} !== ${zero}) message.${name} = $${field.name};`;
    }),
    'return message;',
  ];
}

function failIf(condition: string, message: string): string {
  return `if (${condition}) throw new RangeError('${message}');`;
}
