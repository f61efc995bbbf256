/** Lets validation skip the parts of a schema that have no rules, which is most of them. */
import type { StructuralSchema } from '../../../schema';

const withRules = new WeakMap<StructuralSchema, boolean>();

/** Whether a schema or any of its subschemas has rules. */
export function hasRules(schema: StructuralSchema): boolean {
  const known = withRules.get(schema);
  if (known !== undefined) return known;
  const { items, properties, additionalProperties: values } = schema;
  const found =
    (schema['x-kubernetes-validations'] ?? []).length > 0 ||
    (items !== undefined && hasRules(items)) ||
    (typeof values === 'object' && hasRules(values)) ||
    (properties !== undefined && Object.values(properties).some(hasRules));
  withRules.set(schema, found);
  return found;
}
