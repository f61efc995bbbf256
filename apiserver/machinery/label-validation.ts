/**
 * Validates labels, annotations and label selectors, with the messages of k8s apimachinery
 * (api/validate/content, apis/meta/v1/validation). Used for the metadata, pod templates and
 * selectors of all kinds.
 */
import {
  appendErrors,
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
  type FieldError,
} from './field-error';
import { textAt } from './fields';
import { isJsonArray, isJsonObject } from './json';
import { labelsSatisfy, type LabelRequirement } from './label-selector';
import { labelKeyProblems, labelValueProblems } from './name-validation';
import type { Json, JsonObject } from './object';

const annotationsBytesMax = 256 * 1024;

/** Validates a map of labels, or an equality selector. */
export function labelErrors(labels: Json | undefined, at: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  for (const [key, value] of textEntries(labels)) {
    for (const problem of labelKeyProblems(key)) errors.push(invalidField(at, key, problem));
    for (const problem of labelValueProblems(value)) errors.push(invalidField(at, value, problem));
  }
  return errors;
}

/** Validates the keys and total size of annotations. */
export function annotationErrors(annotations: Json | undefined, at: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  let bytes = 0;
  for (const [key, value] of textEntries(annotations)) {
    bytes += Buffer.byteLength(key) + Buffer.byteLength(value);
    for (const problem of labelKeyProblems(key.toLowerCase())) {
      errors.push(invalidField(at, key, problem));
    }
  }
  if (bytes > annotationsBytesMax) errors.push(tooLongField(at, annotationsBytesMax));
  return errors;
}

/** Validates a selector of the form `{matchLabels, matchExpressions}`. */
export function labelSelectorErrors(selector: Json | undefined, at: string): readonly FieldError[] {
  if (!isJsonObject(selector)) return [];
  const errors = [...labelErrors(selector['matchLabels'], `${at}.matchLabels`)];
  for (const [i, expression] of expressionsOf(selector).entries()) {
    appendErrors(errors, expressionErrors(expression, `${at}.matchExpressions[${String(i)}]`));
  }
  return errors;
}

/** The errors of one of a selector's `matchExpressions`. */
export function expressionErrors(expression: JsonObject, at: string): readonly FieldError[] {
  const errors: FieldError[] = [];
  const operator = expression['operator'];
  const values = textsOf(expression['values']);
  if (operator === 'In' || operator === 'NotIn') {
    const detail = "must be specified when `operator` is 'In' or 'NotIn'";
    if (values.length === 0) errors.push(requiredField(`${at}.values`, detail));
  } else if (operator === 'Exists' || operator === 'DoesNotExist') {
    const detail = "may not be specified when `operator` is 'Exists' or 'DoesNotExist'";
    if (values.length > 0) errors.push(forbiddenField(`${at}.values`, detail));
  } else {
    const detail = 'not a valid selector operator';
    errors.push(invalidField(`${at}.operator`, operator ?? '', detail));
  }
  const key = textAt(expression, 'key');
  for (const problem of labelKeyProblems(key)) {
    errors.push(invalidField(`${at}.key`, key, problem));
  }
  for (const [i, value] of values.entries()) {
    for (const problem of labelValueProblems(value)) {
      errors.push(invalidField(`${at}.values[${String(i)}]`, value, problem));
    }
  }
  return errors;
}

const operators: Readonly<Record<string, LabelRequirement['operator']>> = {
  In: 'in',
  NotIn: 'notIn',
  Exists: 'exists',
  DoesNotExist: 'doesNotExist',
};

/** Whether labels satisfy a valid selector of the form `{matchLabels, matchExpressions}`. */
export function selectorMatches(selector: JsonObject, labels: Json | undefined): boolean {
  const found = Object.fromEntries(textEntries(labels));
  const requirements = [
    ...textEntries(selector['matchLabels']).map(([key, value]): LabelRequirement => ({
      key,
      operator: 'in',
      values: [value],
    })),
    ...expressionsOf(selector).map((each): LabelRequirement => ({
      key: textAt(each, 'key'),
      operator: operators[textAt(each, 'operator')] ?? 'exists',
      values: textsOf(each['values']),
    })),
  ];
  return requirements.every((requirement) => labelsSatisfy(found, requirement));
}

function expressionsOf(selector: JsonObject): readonly JsonObject[] {
  const expressions = selector['matchExpressions'];
  return isJsonArray(expressions) ? expressions.filter(isJsonObject) : [];
}

function textEntries(map: Json | undefined): readonly (readonly [string, string])[] {
  if (!isJsonObject(map)) return [];
  return Object.entries(map).map(([key, value]) => [key, textAt(value)]);
}

function textsOf(list: Json | undefined): readonly string[] {
  return isJsonArray(list) ? list.map((item) => textAt(item)) : [];
}
