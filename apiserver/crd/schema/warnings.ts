/** What is accepted in a definition but has no effect, for the one who writes it. */
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { formatOf } from '../../machinery/text-formats';
import { subschemasOf } from './subschemas';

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

function schemasOf(definition: KubernetesObject): readonly Json[] {
  return objectsAt(definition, 'spec', 'versions').flatMap((version) =>
    subschemasOf(valueAt(version, 'schema', 'openAPIV3Schema')),
  );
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
