/**
 * Rules that narrow a field which the schema itself does not have. k8s: apiextensions-apiserver/
 * pkg/apiserver/schema/complete.go, which looks at the rules of the root alone.
 */
import { requiredField, type FieldError } from '../../../machinery/field-error';
import type { StructuralSchema } from '../../../schema';

/** Two places that belong together: in the schema, and in a rule about it. */
interface Places {
  readonly schema: string;
  readonly rule: string;
}

/** The fields that are missing from a schema although rules speak of them. */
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

/** The rules directly below a schema, each with its place. */
function rulesOf(
  schema: StructuralSchema,
  at: string,
): readonly (readonly [StructuralSchema, string])[] {
  const lists = (['allOf', 'anyOf', 'oneOf'] as const).flatMap((name) =>
    (schema[name] ?? []).map((rule, i) => [rule, `${at}.${name}[${String(i)}]`] as const),
  );
  return schema.not === undefined ? lists : [[schema.not, `${at}.not`], ...lists];
}
