/**
 * Finds fields that `allOf`, `anyOf`, `oneOf` or `not` constrain but the schema does not declare.
 * k8s: apiextensions-apiserver/pkg/apiserver/schema/complete.go, which checks only the root's.
 */
import { requiredField, type FieldError } from '../../../machinery/field-error';
import type { StructuralSchema } from '../../../schema';

/** Corresponding paths in the schema and in a constraint on it. */
interface Places {
  readonly schema: string;
  readonly rule: string;
}

/** The errors for fields that are constrained but not declared. */
export function unfoundedRules(schema: StructuralSchema, at: string): readonly FieldError[] {
  return rulesOf(schema, at).flatMap(([rule, place]) =>
    missingFrom(schema, rule, { schema: at, rule: place }),
  );
}

function missingFrom(
  schema: StructuralSchema | undefined,
  rule: StructuralSchema,
  at: Places,
): readonly FieldError[] {
  if (schema === undefined)
    return [requiredField(at.schema, `because it is defined in ${at.rule}`)];
  const { items, properties = {} } = rule;
  const nested = rulesOf(rule, at.rule).flatMap(([each, place]) =>
    missingFrom(schema, each, { schema: at.schema, rule: place }),
  );
  const ofItems = items === undefined ? [] : missingFrom(schema.items, items, below(at, 'items'));
  const ofProperties = Object.entries(properties).flatMap(([name, property]) =>
    missingFrom(schema.properties?.[name], property, below(at, `properties[${name}]`)),
  );
  return [...nested, ...ofItems, ...ofProperties];
}

function below(at: Places, part: string): Places {
  return { schema: `${at.schema}.${part}`, rule: `${at.rule}.${part}` };
}

/** A schema's direct constraints, each with its path. */
function rulesOf(
  schema: StructuralSchema,
  at: string,
): readonly (readonly [StructuralSchema, string])[] {
  const lists = (['allOf', 'anyOf', 'oneOf'] as const).flatMap((name) =>
    (schema[name] ?? []).map((rule, i) => [rule, `${at}.${name}[${String(i)}]`] as const),
  );
  return schema.not === undefined ? lists : [[schema.not, `${at}.not`], ...lists];
}
