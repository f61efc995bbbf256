/**
 * OpenAPI validation of a value by a structural schema, with Kubernetes' errors (K89). Updates are
 * ratcheted: errors in unchanged values are ignored, so that a schema can become stricter without
 * making existing objects impossible to update.
 */
import { assert } from '../../../../base/assert';
import { ValidationAborted } from '../../../machinery/error-budget';
import type { FieldError } from '../../../machinery/field-error';
import { canonicalJson, isJsonArray, isJsonObject } from '../../../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';
import { limitedSteps, StepsExceeded } from '../../../machinery/re2';
import type { StructuralSchema } from '../../../schema';
import {
  add,
  addForbidden,
  addRequired,
  addTooFew,
  addTooMany,
  addUnsupported,
  addWithoutField,
  newFindings,
  UndecidedPattern,
  type Findings,
  type Place,
} from './faults';
import { oldItemsOf } from './list-types';
import { checkNumber, checkText, checkType } from './scalars';
import { isUnchanged } from './unchanged';

/** The old value, path prefix and pattern budget of a validation. */
export interface ValidationOptions {
  /** The value that it replaces; undefined if it is new. */
  readonly old?: Json | undefined;
  /** Precedes field names when the value is a part of an object. */
  readonly prefix?: string;
  /** The step budget for checks and patterns; {@link PATTERN_STEPS_MAX} by default. */
  readonly spend?: SpendSteps;
  /** The formats that the server's version does not enforce. */
  readonly ignoredFormats?: readonly string[];
  /** Whether a value below a minimum size is too short or too few, and not just invalid. */
  readonly hasMinimumReasons?: boolean;
}

/**
 * Steps that the validation of one write may take: three for each character of it. Patterns take
 * most. Each alternative of a schema visits the value again, so visits count too.
 */
export const PATTERN_STEPS_MAX = 10_000_000;

/** How many characters of a string cost a step when it is scanned. */
const CHARACTERS_PER_STEP = 32;

/** The first errors of a value, without duplicates. */
export function validateValue(
  schema: StructuralSchema,
  value: Json,
  {
    old,
    prefix = '',
    spend = limitedSteps(PATTERN_STEPS_MAX),
    ignoredFormats = [],
    hasMinimumReasons = false,
  }: ValidationOptions = {},
): readonly FieldError[] {
  const findings = newFindings({ spend, ignoredFormats, hasMinimumReasons });
  try {
    validateChild(schema, { value, old }, { prefix, name: '' }, findings);
  } catch (error) {
    if (error instanceof StepsExceeded) {
      throw new ValidationAborted(
        `the validation by the schema exceeds the limit of ${PATTERN_STEPS_MAX} steps`,
      );
    }
    if (!(error instanceof UndecidedPattern)) throw error;
    findings.errors.push(() => error.fault);
  }
  const seen = new Set<string>();
  return findings.errors
    .map((finding) => finding())
    .filter(({ field, message }) => {
      const text = `${field}: ${message}`;
      return !seen.has(text) && seen.add(text);
    });
}

/** A value with the one it replaces, where that is known. */
interface Change {
  readonly value: Json;
  readonly old: Json | undefined;
}

/** Ignores the errors of an unchanged value. */
function validateChild(
  schema: StructuralSchema,
  change: Change,
  place: Place,
  findings: Findings,
): void {
  const { errors } = findings;
  const before = errors.length;
  validate(schema, change, place, findings);
  if (errors.length > before && isUnchanged(schema, change.old, change.value)) {
    errors.length = before;
  }
}

function validate(
  schema: StructuralSchema,
  change: Change,
  place: Place,
  findings: Findings,
): void {
  const { value } = change;
  findings.spend(1 + (typeof value === 'string' ? scanSteps(value) : 0));
  checkType(schema, value, place, findings);
  if (value !== null) {
    validateCombinations(schema, value, place, findings);
    if (typeof value === 'string') checkText(schema, value, place, findings);
    else if (typeof value === 'number' || value instanceof JsonNumber) {
      checkNumber(schema, value, place, findings);
    } else if (isJsonArray(value)) {
      validateList(schema, { value, old: change.old }, place, findings);
    } else if (isJsonObject(value)) {
      validateObject(schema, { value, old: change.old }, place, findings);
    }
  }
  const { enum: allowed = [] } = schema;
  findings.checks++;
  if (allowed.length > 0 && !isAmong(allowed, value, findings)) {
    addUnsupported(findings, place, value, allowed);
  }
}

function scanSteps(text: string): number {
  return Math.floor(text.length / CHARACTERS_PER_STEP);
}

/** Indexed on first use, and cached for the lifetime of the schema. */
const enums = new WeakMap<readonly Json[], ReadonlySet<string>>();

function isAmong(allowed: readonly Json[], value: Json, findings: Findings): boolean {
  const text = canonicalJson(value);
  findings.spend(typeof value === 'object' ? text.length : 0);
  return enums.getOrInsertComputed(allowed, () => new Set(allowed.map(canonicalJson))).has(text);
}

function validateList(
  schema: StructuralSchema,
  { value: list, old }: { readonly value: readonly Json[]; readonly old: Json | undefined },
  place: Place,
  findings: Findings,
): void {
  const { items, minItems, maxItems } = schema;
  findings.checks++;
  if (items !== undefined) {
    const oldItemOf = oldItemsOf(schema, old);
    for (const [index, value] of list.entries()) {
      const change = { value, old: oldItemOf(value) };
      const name = `${place.name}[${String(index)}]`;
      validateChild(items, change, { ...place, name }, findings);
    }
  }
  if (minItems !== undefined && list.length < minItems) {
    addTooFew(findings, place, { actual: list.length, least: minItems }, 'items');
  }
  if (maxItems !== undefined && list.length > maxItems) {
    addTooMany(findings, place, { actual: list.length, most: maxItems });
  }
}

function validateObject(
  schema: StructuralSchema,
  { value: object, old }: { readonly value: JsonObject; readonly old: Json | undefined },
  place: Place,
  findings: Findings,
): void {
  const { properties = {}, additionalProperties, required = [] } = schema;
  const { minProperties, maxProperties } = schema;
  const names = Object.keys(object).filter((name) => object[name] !== undefined);
  findings.spend(names.length + required.length);
  if (minProperties !== undefined && names.length < minProperties) {
    addTooFew(findings, place, { actual: names.length, least: minProperties }, 'properties');
  }
  if (maxProperties !== undefined && names.length > maxProperties) {
    addTooMany(findings, place, { actual: names.length, most: maxProperties });
  }
  for (const name of names) {
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    const own = property ?? additionalProperties;
    if (own === false) addForbidden(findings, place, name);
    if (typeof own !== 'object') continue;
    const isNamed = property !== undefined && place.name === '';
    const at = { ...place, name: isNamed ? name : `${place.name}.${name}` };
    const change = { value: object[name] ?? null, old: oldFieldOf(old, name, at) };
    validateChild(own, change, at, findings);
  }
  for (const name of required) {
    if (Object.hasOwn(object, name) && object[name] !== undefined) continue;
    addRequired(findings, { ...place, name: `${place.name}.${name}` });
  }
}

/** An object's kind, apiVersion and metadata are never ratcheted. */
function oldFieldOf(old: Json | undefined, field: string, { name }: Place): Json | undefined {
  if (!isJsonObject(old) || !Object.hasOwn(old, field)) return undefined;
  return name === 'kind' || name === 'apiVersion' || name === 'metadata' ? undefined : old[field];
}

/**
 * `anyOf`, `oneOf`, `allOf` and `not`; k8s reports these without a field. Nothing in them is
 * ratcheted: that could make a second alternative valid, or make the schema under `not` match.
 */
function validateCombinations(
  schema: StructuralSchema,
  value: Json,
  place: Place,
  findings: Findings,
): void {
  const { anyOf = [], oneOf = [], allOf = [], not } = schema;
  const outcomeOf = (each: StructuralSchema): Findings => {
    const found = newFindings(findings);
    validate(each, { value, old: undefined }, place, found);
    return found;
  };
  const complain = (text: string): void => {
    addWithoutField(findings, place.prefix, () => `${JSON.stringify(place.name)} must ${text}`);
  };
  if (anyOf.length > 0) {
    const { valid, best } = alternatives(anyOf, outcomeOf);
    if (valid === 0) complain('validate at least one schema (anyOf)');
    merge(findings, best);
  }
  if (oneOf.length > 0) {
    const { valid, best } = alternatives(oneOf, outcomeOf);
    if (valid !== 1) {
      const found = valid === 0 ? 'Found none valid' : `Found ${String(valid)} valid alternatives`;
      complain(`validate one and only one schema (oneOf). ${found}`);
    }
    if (valid < 2) merge(findings, best);
  }
  if (allOf.length > 0) {
    let valid = 0;
    for (const each of allOf) {
      const outcome = outcomeOf(each);
      merge(findings, outcome);
      if (isValid(outcome)) valid++;
    }
    if (valid < allOf.length) {
      complain(`validate all the schemas (allOf)${valid === 0 ? '. None validated' : ''}`);
    }
  }
  if (not !== undefined && isValid(outcomeOf(not))) complain('not validate the schema (not)');
  findings.checks++;
}

function isValid({ errors }: Findings): boolean {
  return errors.length === 0;
}

/** Counts the valid outcomes. The best is the first of them, or else the first with most checks. */
function alternatives(
  schemas: readonly StructuralSchema[],
  outcomeOf: (schema: StructuralSchema) => Findings,
): { readonly valid: number; readonly best: Findings } {
  let valid = 0;
  let best: Findings | undefined;
  for (const schema of schemas) {
    const outcome = outcomeOf(schema);
    if (valid === 0 && (isValid(outcome) || outcome.checks > (best?.checks ?? -1))) best = outcome;
    if (isValid(outcome)) valid++;
  }
  assert(best !== undefined, 'there is an alternative');
  return { valid, best };
}

function merge(findings: Findings, { errors, checks }: Findings): void {
  for (const error of errors) add(findings, error);
  findings.checks += checks;
}
