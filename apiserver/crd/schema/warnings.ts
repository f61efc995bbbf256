/** Warnings about parts of a CRD that are accepted but have no effect. */
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { formatOf } from '../../machinery/text-formats';
import { subschemasOf } from './subschemas';

/** Warns of unrecognized formats, which are not enforced, unless `old` already had them. */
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
