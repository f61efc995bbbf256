/** The function that writes a message to a `CheckedWriter`, straight from our form of it. */
import type { Type } from 'protobufjs';
import { isUnion, LENGTH_DELIMITED, propertyOf, tagOf, type Property } from './properties';
import { camelCase, hasOption } from './schema';

/** The lines of `NAME$encode`. Fields are written in the order of their numbers. */
export function encoderLines(type: Type): readonly string[] {
  const properties = type.fieldsArray.toSorted((a, b) => a.id - b.id).map(propertyOf);
  const oneof = properties.find(({ variantOf }) => variantOf !== undefined)?.variantOf;
  const variant = isUnion(type) ? 'message' : oneof && `message.${camelCase(oneof.name)}`;
  return [
    ...properties
      .filter(({ field }) => hasOption(field, 'cached'))
      .map((property) => `const ${cacheOf(property)} = new WeakMap();`),
    `function ${type.name}$encode(writer, message) {`,
    '  let value;',
    ...(variant === undefined ? [] : [`  const variant = ${variant}, kind = variant?.kind;`]),
    ...properties.map((property) => `  ${fieldStatement(property)}`),
    '}',
  ];
}

function fieldStatement(property: Property): string {
  const { field, name, variantOf, under, wireType, write } = property;
  if (variantOf !== undefined) {
    const variant = under === undefined ? 'variant' : `variant.${under}`;
    return `if (kind === '${name}') ${withTag(property, variant)}`;
  }
  const load = `(value = message.${name})`;
  if (!field.repeated) return `if (${isWritten(property, load)}) ${withTag(property, 'value')}`;
  const loop = 'for (let at = 0; at < value.length; at++)';
  const items =
    wireType === LENGTH_DELIMITED
      ? `${loop} ${withTag(property, 'value[at]')}`
      : delimited(property, `${loop} writer.${write?.('value[at]')};`);
  return `if (${load}?.length > 0) ${items}`;
}

/** A zero value is left out, unless the field is `optional` or part of a oneof. */
function isWritten({ field, zero }: Property, load: string): string {
  // The writer rejects null for 64 bits, where it must not pass for revision 0 or for no lease.
  const isSet = field.type.endsWith('64') ? `${load} !== undefined` : `${load} != null`;
  if (zero === 'undefined') return isSet;
  return `${isSet} && ${field.type === 'bytes' ? 'value.length > 0' : `value !== ${zero}`}`;
}

function withTag(property: Property, value: string): string {
  const { field, wireType, write } = property;
  if (write !== undefined) return `writer.uint32(${tagOf(field, wireType)}).${write(value)};`;
  const encode = `${field.resolvedType?.name}$encode`;
  return delimited(
    property,
    hasOption(field, 'cached')
      ? `writer.cached(${value}, ${encode}, ${cacheOf(property)});`
      : `${encode}(writer, ${value});`,
  );
}

function delimited({ field }: Property, content: string): string {
  return `{ writer.uint32(${tagOf(field, LENGTH_DELIMITED)}).fork(); ${content} writer.ldelim(); }`;
}

function cacheOf({ field }: Property): string {
  return `${field.parent?.name}$${field.name}$cache`;
}
