/**
 * OpenAPI validation errors as Kubernetes prints them (K89): the field, the value, and a sentence
 * that names the field again. k8s: kube-openapi/pkg/validation/errors, and their conversion to
 * field errors in apiextensions-apiserver.
 */
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooFewField,
  tooLongField,
  tooManyField,
  tooShortField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { stringifyJson } from '../../../machinery/json';
import type { Json } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';
import { CAUSES_MAX } from '../../../machinery/status';

/** Twice as many as a response lists, because some are duplicates. */
const FINDINGS_MAX = 2 * CAUSES_MAX;

/** An error whose text is made only if it is reported. Ratcheting and alternatives discard many. */
export type Finding = () => FieldError;

/** The first errors so far. All checks append to it, in the order of the walk. */
export interface Findings {
  readonly errors: Finding[];
  /**
   * k8s: if no alternative schema matches, the errors of the one that ran the most checks are
   * reported. So checks are counted exactly as in kube-openapi.
   */
  checks: number;
  /** The step budget that all checks and patterns of one value share. */
  readonly spend: SpendSteps;
  readonly ignoredFormats: readonly string[];
  readonly hasMinimumReasons: boolean;
}

/** The path under which errors are reported. */
export interface Place {
  /** Precedes all names, as `spec` does when that part is validated on its own. */
  readonly prefix: string;
  /** `spec.items[0]`; empty for the root. */
  readonly name: string;
}

/**
 * Matching a pattern would take too long. This aborts the whole validation instead of counting as a
 * mismatch, because a schema may require that a value does not match.
 */
export class UndecidedPattern extends Error {
  override readonly name = 'UndecidedPattern';
  readonly fault: FieldError;

  constructor(place: Place, pattern: string) {
    const text = `keelson cannot tell in a reasonable time whether it matches '${pattern}'`;
    super(text);
    this.fault = forbiddenField(fieldOf(place), text);
  }
}

/** Starts an empty collection of errors, with a budget for patterns. */
export function newFindings({
  spend,
  ignoredFormats,
  hasMinimumReasons,
}: Omit<Findings, 'errors' | 'checks'>): Findings {
  return { errors: [], checks: 0, spend, ignoredFormats, hasMinimumReasons };
}

/** Adds an error, unless there are more already than will be reported. */
export function add({ errors }: Findings, finding: Finding): void {
  if (errors.length < FINDINGS_MAX) errors.push(finding);
}

/** Adds an error of the form `spec.n in body should be …`. */
export function addFault(findings: Findings, place: Place, value: Json, sentence: string): void {
  const text = `${place.name} in body ${sentence}`;
  add(findings, () => invalidField(fieldOf(place), value, text));
}

/** Adds an error for a `multipleOf` that no value can satisfy. */
export function addFactorFault(findings: Findings, place: Place, factor: number): void {
  const text = `factor MultipleOf declared for ${place.name} must be positive: ${factor}`;
  add(findings, () => invalidField(fieldOf(place), factor, text));
}

/** Adds a type mismatch; `found` is what the value is instead. */
export function addTypeFault(
  findings: Findings,
  place: Place,
  { wanted, found }: { readonly wanted: string; readonly found: string },
): void {
  add(findings, () => {
    const text = `${place.name} in body must be of type ${wanted}: ${JSON.stringify(found)}`;
    return { ...invalidField(fieldOf(place), found, text), reason: 'FieldValueTypeInvalid' };
  });
}

/** Adds an error for a forbidden property. */
export function addForbidden(findings: Findings, place: Place, name: string): void {
  const text = `${place.name}.${name} in body is a forbidden property`;
  add(findings, () => invalidField(fieldOf(place), name, text));
}

/** Adds an error for a missing required field. */
export function addRequired(findings: Findings, place: Place): void {
  add(findings, () => requiredField(fieldOf(place), ''));
}

/** Adds an error for a string that exceeds `maxLength`. */
export function addTooLong(findings: Findings, place: Place, most: number): void {
  add(findings, () => tooLongField(fieldOf(place), most));
}

/** Adds an error for a list with too many items, or an object with too many fields. */
export function addTooMany(
  findings: Findings,
  place: Place,
  { actual, most }: { readonly actual: number; readonly most: number },
): void {
  add(findings, () => tooManyField(fieldOf(place), actual, most));
}

/** Adds an error for a string that is below `minLength`. */
export function addTooShort(findings: Findings, place: Place, text: string, least: number): void {
  if (findings.hasMinimumReasons) add(findings, () => tooShortField(fieldOf(place), least));
  else addFault(findings, place, text, `should be at least ${least} chars long`);
}

/** Adds an error for a list with too few items, or an object with too few properties. */
export function addTooFew(
  findings: Findings,
  place: Place,
  { actual, least }: { readonly actual: number; readonly least: number },
  noun: 'items' | 'properties',
): void {
  if (findings.hasMinimumReasons) add(findings, () => tooFewField(fieldOf(place), actual, least));
  else addFault(findings, place, actual, `should have at least ${least} ${noun}`);
}

/** Adds an error for a value that is not in `enum`. */
export function addUnsupported(
  findings: Findings,
  place: Place,
  value: Json,
  allowed: readonly Json[],
): void {
  add(findings, () => {
    const texts = allowed.map((each) => (typeof each === 'string' ? each : stringifyJson(each)));
    return unsupportedField(fieldOf(place), value, texts);
  });
}

/** Adds an error that Kubernetes reports without a field. */
export function addWithoutField(findings: Findings, prefix: string, text: () => string): void {
  add(findings, () => invalidField(prefix === '' ? '<nil>' : prefix, '', text()));
}

/** Names below an object without a name begin with a dot, which Kubernetes cuts off. */
function fieldOf({ prefix, name }: Place): string {
  const parts = [prefix, name.replace(/^\./, '')].filter((part) => part !== '');
  return parts.length === 0 ? '<nil>' : parts.join('.');
}
