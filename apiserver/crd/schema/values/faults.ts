/**
 * Faults of a value in the words of OpenAPI validation (K89), as Kubernetes prints them: field,
 * value, and a sentence that names the field again. k8s: kube-openapi/pkg/validation/errors, and
 * how apiextensions-apiserver makes field errors of them.
 */
import {
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
  tooManyField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { stringifyJson } from '../../../machinery/json';
import type { Json } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';

/** What was found so far. Written to by all checks, in the order of the walk. */
export interface Findings {
  readonly errors: FieldError[];
  /**
   * k8s: of several schemas of which none fits, the one with the most checks done explains why. So
   * every check counts, as in kube-openapi.
   */
  checks: number;
  /** Pays for patterns: all of one value share a budget. */
  readonly spend: SpendSteps;
}

/** A place in an object: under which name faults are reported. */
export interface Place {
  /** What stands before all names: `spec` for a part that is validated for itself. */
  readonly prefix: string;
  /** `spec.items[0]`; empty for the root. */
  readonly name: string;
}

/**
 * Whether a text matches would take too long to find out. That ends the whole validation: a schema
 * may say that a value must not match.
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

/** Collects faults. */
export function newFindings(spend: SpendSteps): Findings {
  return { errors: [], checks: 0, spend };
}

/** A sentence about the value at a place: `spec.n in body should be …`. */
export function addFault(findings: Findings, place: Place, value: Json, sentence: string): void {
  const text = `${place.name} in body ${sentence}`;
  findings.errors.push(invalidField(fieldOf(place), value, text));
}

/** The value is not of its type; `found` says what it is instead. */
export function addTypeFault(
  findings: Findings,
  place: Place,
  { wanted, found }: { readonly wanted: string; readonly found: string },
): void {
  const text = `${place.name} in body must be of type ${wanted}: ${JSON.stringify(found)}`;
  const error = invalidField(fieldOf(place), found, text);
  findings.errors.push({ ...error, reason: 'FieldValueTypeInvalid' });
}

/** An object has a field that it may not have. */
export function addForbidden(findings: Findings, place: Place, name: string): void {
  const text = `${place.name}.${name} in body is a forbidden property`;
  findings.errors.push(invalidField(fieldOf(place), name, text));
}

/** A field is missing. */
export function addRequired(findings: Findings, place: Place): void {
  findings.errors.push(requiredField(fieldOf(place), ''));
}

/** A text is too long. */
export function addTooLong(findings: Findings, place: Place, most: number): void {
  findings.errors.push(tooLongField(fieldOf(place), most));
}

/** A list has too many items, or an object too many fields. */
export function addTooMany(
  findings: Findings,
  place: Place,
  { actual, most }: { readonly actual: number; readonly most: number },
): void {
  findings.errors.push(tooManyField(fieldOf(place), actual, most));
}

/** A value is none of those that are allowed. */
export function addUnsupported(
  findings: Findings,
  place: Place,
  value: Json,
  allowed: readonly Json[],
): void {
  const texts = allowed.map((each) => (typeof each === 'string' ? each : stringifyJson(each)));
  findings.errors.push(unsupportedField(fieldOf(place), value, texts));
}

/** A fault that Kubernetes reports without a field. */
export function addWithoutField(findings: Findings, prefix: string, text: string): void {
  findings.errors.push(invalidField(prefix === '' ? '<nil>' : prefix, '', text));
}

/** Names below an object without a name begin with a dot, which Kubernetes cuts off. */
function fieldOf({ prefix, name }: Place): string {
  const parts = [prefix, name.replace(/^\./, '')].filter((part) => part !== '');
  return parts.length === 0 ? '<nil>' : parts.join('.');
}
