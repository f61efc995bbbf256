/** Warnings about parts of a CRD that are accepted but have no effect. */
import type { FeatureGates } from '../../features';
import { objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { Json, KubernetesObject } from '../../machinery/object';
import { subschemasOf } from './subschemas';
import { laterFormats, usedFormat } from './values';

/** The warnings that `old` did not have already. */
export function definitionWarnings(
  gates: FeatureGates,
  definition: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  if (!gates.isEnabled('CrdFormatWarnings')) return [];
  const known = new Set(old === undefined ? [] : warningsOf(schemasOf(old), gates));
  return [...new Set(warningsOf(schemasOf(definition), gates))].filter((each) => !known.has(each));
}

function warningsOf(schemas: readonly Json[], gates: FeatureGates): readonly string[] {
  return [
    ...unknownFormats(schemas, gates).map((each) => `unrecognized format ${JSON.stringify(each)}`),
    ...(gates.isEnabled('CrdSetWarnings') ? schemas.flatMap(setWarnings).sort() : []),
  ];
}

function setWarnings(schema: Json): readonly string[] {
  const type = textAt(schema, 'items', 'type');
  if (textAt(schema, 'x-kubernetes-list-type') !== 'set' || !['array', 'object'].includes(type))
    return [];
  const detail = 'is not supported by server-side apply or CEL validation rules';
  return [`x-kubernetes-list-type: set for items of type "${type}" ${detail}`];
}

function schemasOf(definition: KubernetesObject): readonly Json[] {
  return objectsAt(definition, 'spec', 'versions').flatMap((version) =>
    subschemasOf(valueAt(version, 'schema', 'openAPIV3Schema')),
  );
}

function unknownFormats(schemas: readonly Json[], gates: FeatureGates): readonly string[] {
  const ignored = laterFormats(gates);
  return schemas.flatMap((schema) => {
    const type = textAt(schema, 'type');
    const format = textAt(schema, 'format');
    const isChecked = format !== '' && (type === 'string' || gates.isEnabled('CrdNumberFormats'));
    return isChecked && usedFormat({ type, format }, ignored) === '' ? [format] : [];
  });
}
