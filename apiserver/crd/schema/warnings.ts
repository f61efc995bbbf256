/** Warnings about parts of a CRD that are accepted but have no effect. */
import type { FeatureGates } from '../../features';
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { subschemasOf } from './subschemas';
import { laterFormats, usedFormat } from './values';

/** Warns of unrecognized formats, which are not enforced, unless `old` already had them. */
export function definitionWarnings(
  gates: FeatureGates,
  definition: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  if (!gates.isEnabled('CrdFormatWarnings')) return [];
  const known = new Set(old === undefined ? [] : unknownFormats(schemasOf(old), gates));
  const schemas = schemasOf(definition);
  const formats = [...new Set(unknownFormats(schemas, gates))].filter(
    (format) => !known.has(format),
  );
  return formats.map((format) => `unrecognized format ${JSON.stringify(format)}`);
}

function schemasOf(definition: KubernetesObject): readonly Json[] {
  return objectsAt(definition, 'spec', 'versions').flatMap((version) =>
    subschemasOf(valueAt(version, 'schema', 'openAPIV3Schema')),
  );
}

function unknownFormats(schemas: readonly Json[], gates: FeatureGates): readonly string[] {
  const ignored = laterFormats(gates);
  return schemas.flatMap((schema) => {
    const [type, format] = [textAt(schema, 'type'), textAt(schema, 'format')];
    const isChecked = format !== '' && (type === 'string' || gates.isEnabled('CrdNumberFormats'));
    return isChecked && usedFormat({ type, format }, ignored) === '' ? [format] : [];
  });
}
