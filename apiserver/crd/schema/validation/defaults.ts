/** A default must be valid under its own schema (k8s: ValidateDefaults). */
import type { FeatureGates } from '../../../features';
import {
  appendErrors,
  fieldErrorsText,
  invalidField,
  type FieldError,
} from '../../../machinery/field-error';
import type { Json, JsonObject } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';
import { limitedSteps } from '../../../machinery/re2';
import type { StructuralSchema } from '../../../schema';
import {
  embeddedResourceErrors,
  isResourceField,
  laterFormatsOfDefaults,
  PATTERN_STEPS_MAX,
  unknownFieldsOf,
  validateValue,
} from '../values';
import { metadataTypeErrors } from './metadata-types';

type Errors = readonly FieldError[];

/** Builds the smallest resource with a value at one place in its kind, apiVersion or metadata. */
type InResource = (value: Json) => JsonObject;

const ANY_RESOURCE: StructuralSchema = { 'x-kubernetes-embedded-resource': true };
const asResource = (fields: JsonObject): JsonObject => ({
  apiVersion: 'validation/v1',
  kind: 'Validation',
  ...fields,
});

/** Validates the defaults of a structural schema. */
export function defaultErrors(schema: StructuralSchema, at: string, gates: FeatureGates): Errors {
  const errors: FieldError[] = [];
  const spend = limitedSteps(PATTERN_STEPS_MAX);
  const ignoredFormats = laterFormatsOfDefaults(gates);
  const hasMinimumReasons = gates.isEnabled('CrdMinimumReasons');
  const visit = (each: StructuralSchema, place: string, inResource?: InResource): void => {
    const { items, properties = {}, default: value } = each;
    if (value !== undefined) {
      const here = { at: `${place}.default`, spend, ignoredFormats, hasMinimumReasons, inResource };
      appendErrors(errors, errorsOf(each, value, here));
    }
    if (items !== undefined) {
      visit(items, `${place}.items`, inResource && ((item) => inResource([item])));
    }
    const isResource = each === schema || each['x-kubernetes-embedded-resource'] === true;
    for (const [name, property] of Object.entries(properties)) {
      const parent = isResource && isResourceField(name) ? asResource : inResource;
      const inner: InResource | undefined = parent && ((field) => parent({ [name]: field }));
      visit(property, `${place}.properties[${name}]`, inner);
    }
  };
  visit(schema, at);
  return errors;
}

interface DefaultPlace {
  readonly at: string;
  readonly spend: SpendSteps;
  readonly ignoredFormats: readonly string[];
  readonly hasMinimumReasons: boolean;
  readonly inResource: InResource | undefined;
}

function errorsOf(
  schema: StructuralSchema,
  value: Json,
  { at, inResource, ...options }: DefaultPlace,
): Errors {
  const validated = (): Errors => validateValue(schema, value, { ...options, prefix: at });
  if (inResource !== undefined) {
    // Unknown fields are allowed here: a later version of Kubernetes may know them.
    const problems = resourceErrors(ANY_RESOURCE, inResource(value), '');
    if (problems.length === 0) return validated();
    return [invalidField(at, value, `must result in valid metadata: ${fieldErrorsText(problems)}`)];
  }
  const isKnown = unknownFieldsOf(schema, value).length === 0;
  const pruned = isKnown ? [] : [invalidField(at, value, 'must not have unknown fields')];
  const embedded = resourceErrors(schema, value, at);
  return [...pruned, ...(embedded.length > 0 ? embedded : validated())];
}

/** A default, unlike a request body, has not been decoded, so its types are checked first. */
function resourceErrors(schema: StructuralSchema, value: Json, at: string): Errors {
  const mistyped = embeddedResourceErrors(schema, value, at, metadataTypeErrors);
  return mistyped.length > 0 ? mistyped.slice(0, 1) : embeddedResourceErrors(schema, value, at);
}
