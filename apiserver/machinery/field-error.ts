/**
 * Field errors, which become the causes of a 422 (K39). Clients and users match on the messages, so
 * they are those of k8s apimachinery/util/validation/field.
 */
import { ErrorBudget } from './error-budget';
import type { Json } from './object';

/** The `reason` of a Status cause. */
export type FieldErrorReason =
  | 'FieldValueNotFound'
  | 'FieldValueRequired'
  | 'FieldValueDuplicate'
  | 'FieldValueInvalid'
  | 'FieldValueNotSupported'
  | 'FieldValueForbidden'
  | 'FieldValueTooFew'
  | 'FieldValueTooLong'
  | 'FieldValueTooMany'
  | 'FieldValueTooShort'
  | 'FieldValueTypeInvalid'
  | 'InternalError';

/** One cause: `message` is the text after the field. */
export interface FieldError {
  readonly reason: FieldErrorReason;
  readonly field: string;
  readonly message: string;
}

/** The budget of the running validation. Validation never waits, so there is at most one. */
let budget: ErrorBudget | undefined;

/**
 * Runs a validation that throws `ValidationAborted` once it has made too many. They are counted
 * where they are made, so that no rule has to pass a budget on.
 */
export function withErrorBudget<T>(validate: () => T): T {
  const outer = budget;
  budget = new ErrorBudget();
  try {
    return validate();
  } finally {
    budget = outer;
  }
}

/** An error whose message has none of the usual forms. */
export function fieldError(reason: FieldErrorReason, field: string, message: string): FieldError {
  budget?.spendOn(`${field}: ${message}`);
  return { reason, field, message };
}

/** `spec.containers: Required value: …` */
export function requiredField(field: string, detail: string): FieldError {
  return fieldError('FieldValueRequired', field, join('Required value', detail));
}

/** `metadata.name: Invalid value: "A": …` */
export function invalidField(field: string, value: Json | undefined, detail: string): FieldError {
  const shown = `Invalid value: ${printValue(value)}`;
  return fieldError('FieldValueInvalid', field, join(shown, detail));
}

/** `metadata.finalizers: Forbidden: …` */
export function forbiddenField(field: string, detail: string): FieldError {
  return fieldError('FieldValueForbidden', field, join('Forbidden', detail));
}

/** `spec.items[1]: Duplicate value: "a"` */
export function duplicateField(field: string, value: Json): FieldError {
  const message = `Duplicate value: ${printValue(value)}`;
  return fieldError('FieldValueDuplicate', field, message);
}

/** `spec.x: Not found: "a"` */
export function notFoundField(field: string, value: Json): FieldError {
  return fieldError('FieldValueNotFound', field, `Not found: ${printValue(value)}`);
}

/** `spec.type: Unsupported value: "X": supported values: "A", "B"` */
export function unsupportedField(
  field: string,
  value: Json,
  supported: readonly string[],
): FieldError {
  const list = supported.map((each) => JSON.stringify(each)).join(', ');
  const detail = supported.length === 0 ? '' : `supported values: ${list}`;
  const message = join(`Unsupported value: ${printValue(value)}`, detail);
  return fieldError('FieldValueNotSupported', field, message);
}

/** `data: Too long: may not be more than 10 bytes` */
export function tooLongField(field: string, bytesMax: number): FieldError {
  const message = `Too long: may not be more than ${String(bytesMax)} bytes`;
  return fieldError('FieldValueTooLong', field, message);
}

/** `spec.x: Too many: 5: must have at most 3 items` */
export function tooManyField(field: string, actual: number, most: number): FieldError {
  const items = most === 1 ? 'item' : 'items';
  const message = `Too many: ${String(actual)}: must have at most ${String(most)} ${items}`;
  return fieldError('FieldValueTooMany', field, message);
}

/** `spec.x: Too short: must be at least 3 characters` */
export function tooShortField(field: string, least: number): FieldError {
  const message = `Too short: must be at least ${least} ${least === 1 ? 'character' : 'characters'}`;
  return fieldError('FieldValueTooShort', field, message);
}

/** `spec.x: Too few: 1: must have at least 3 items` */
export function tooFewField(field: string, actual: number, least: number): FieldError {
  const message = `Too few: ${actual}: must have at least ${least} ${least === 1 ? 'item' : 'items'}`;
  return fieldError('FieldValueTooFew', field, message);
}

/** The message of a Status with these causes: one text, or `[a, b]` (K39). */
export function fieldErrorsText(errors: readonly FieldError[]): string {
  const texts = [...new Set(errors.map((error) => `${error.field}: ${error.message}`))];
  return texts.length === 1 ? (texts[0] ?? '') : `[${texts.join(', ')}]`;
}

/** Appends lists of any length; `push(...list)` overflows the stack on a long one. */
export function appendErrors(errors: FieldError[], ...lists: (readonly FieldError[])[]): void {
  for (const list of lists) for (const error of list) errors.push(error);
}

function join(text: string, detail: string): string {
  return detail === '' ? text : `${text}: ${detail}`;
}

const PRINTED_LENGTH_MAX = 8192;
const EXCERPT_LENGTH = 200;

/** Some rules print a whole list for each bad item, which would take quadratic time and space. */
const excerpts = new WeakMap<object, string>();

function printValue(value: Json | undefined): string {
  if (value === undefined || value === null) return 'null';
  if (typeof value !== 'object') return JSON.stringify(value);
  const text = excerpts.get(value) ?? JSON.stringify(value);
  if (text.length <= PRINTED_LENGTH_MAX) return text;
  const excerpt = `${text.slice(0, EXCERPT_LENGTH)}... (${String(text.length)} characters)`;
  excerpts.set(value, excerpt);
  return excerpt;
}
