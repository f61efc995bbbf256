/** Defaults of a schema must be what the schema itself would take (k8s: ValidateDefaults). */
import { appendErrors, invalidField, type FieldError } from '../../../machinery/field-error';
import type { Json } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';
import { limitedSteps } from '../../../machinery/re2';
import type { StructuralSchema } from '../../../schema';
import {
  embeddedResourceErrors,
  PATTERN_STEPS_MAX,
  unknownFieldsOf,
  validateValue,
} from '../values';

/** What is wrong with the defaults of a structural schema. */
export function defaultErrors(schema: StructuralSchema, at: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  const spend = limitedSteps(PATTERN_STEPS_MAX);
  const visit = (each: StructuralSchema, place: string): void => {
    const { items, properties = {}, default: value } = each;
    if (value !== undefined)
      appendErrors(errors, errorsOf(each, value, { at: `${place}.default`, spend }));
    if (items !== undefined) visit(items, `${place}.items`);
    for (const [name, property] of Object.entries(properties)) {
      visit(property, `${place}.properties[${name}]`);
    }
  };
  visit(schema, at);
  return errors;
}

function errorsOf(
  schema: StructuralSchema,
  value: Json,
  { at, spend }: { readonly at: string; readonly spend: SpendSteps },
): readonly FieldError[] {
  const isKnown = unknownFieldsOf(schema, value).length === 0;
  const pruned = isKnown ? [] : [invalidField(at, value, 'must not have unknown fields')];
  const embedded = embeddedResourceErrors(schema, value, at);
  const invalid =
    embedded.length > 0 ? embedded : validateValue(schema, value, { prefix: at, spend });
  return [...pruned, ...invalid];
}
