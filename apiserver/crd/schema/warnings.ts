/** What is accepted in a definition but has no effect, for the one who writes it. */
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json, KubernetesObject } from '../../machinery/object';
import { formatOf } from '../../machinery/text-formats';

/** Names what the schemas ask for and nobody does; formats that `old` had already are not told. */
export function definitionWarnings(
  definition: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  const known = new Set(old === undefined ? [] : unknownFormats(schemasOf(old)));
  const schemas = schemasOf(definition);
  const formats = [...new Set(unknownFormats(schemas))].filter((format) => !known.has(format));
  return formats.map((format) => `unrecognized format ${JSON.stringify(format)}`);
}

/** All schemas of a definition, one in another included. */
function schemasOf(definition: KubernetesObject): readonly Json[] {
  const found: Json[] = [];
  const visit = (schema: Json | undefined): void => {
    if (!isJsonObject(schema)) return;
    found.push(schema);
    const { items, not, additionalProperties, properties, allOf, anyOf, oneOf } = schema;
    for (const each of [items, not, additionalProperties]) visit(each);
    if (isJsonObject(properties)) Object.values(properties).forEach(visit);
    for (const list of [allOf, anyOf, oneOf]) if (isJsonArray(list)) list.forEach(visit);
  };
  for (const version of objectsAt(definition, 'spec', 'versions')) {
    visit(valueAt(version, 'schema', 'openAPIV3Schema'));
  }
  return found;
}

const numberFormats: Readonly<Record<string, readonly string[]>> = {
  integer: ['int32', 'int64'],
  number: ['float', 'double'],
};

function unknownFormats(schemas: readonly Json[]): readonly string[] {
  return schemas.flatMap((schema) => {
    const format = textAt(schema, 'format');
    const type = textAt(schema, 'type');
    const isText = type === '' || type === 'string';
    const isKnown = isText
      ? formatOf(format) !== undefined
      : numberFormats[type]?.includes(format) === true;
    return format === '' || isKnown ? [] : [format];
  });
}
