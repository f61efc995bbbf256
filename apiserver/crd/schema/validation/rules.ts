/** Validates the fields of CEL rules (`x-kubernetes-validations`). They are compiled later. */
import {
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { objectsAt, textAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';
import { normalizedPath } from '../rules';

const reasons = [
  'FieldValueDuplicate',
  'FieldValueForbidden',
  'FieldValueInvalid',
  'FieldValueRequired',
];

/** Validates a schema's own rules, without compiling them. */
export function ruleErrors(schema: JsonObject, at: string): readonly FieldError[] {
  return objectsAt(schema, 'x-kubernetes-validations').flatMap((rule, i) =>
    errorsOf(schema, rule, `${at}.x-kubernetes-validations[${String(i)}]`),
  );
}

function errorsOf(schema: JsonObject, rule: JsonObject, at: string): readonly FieldError[] {
  const expression = textAt(rule, 'rule').trim();
  const message = textAt(rule, 'message');
  const reason = textAt(rule, 'reason');
  const errors: FieldError[] = [];
  if (expression === '') errors.push(requiredField(`${at}.rule`, 'rule is not specified'));
  else if (message !== '' && message.trim() === '') {
    errors.push(invalidField(`${at}.message`, message, 'must be non-empty if specified'));
  } else if (hasLineBreak(message.trim())) {
    errors.push(invalidField(`${at}.message`, message, 'must not contain line breaks'));
  } else if (hasLineBreak(expression) && message === '') {
    const text = 'message must be specified if rule contains line breaks';
    errors.push(requiredField(`${at}.message`, text));
  }
  const messageExpression = textAt(rule, 'messageExpression');
  if (messageExpression !== '' && messageExpression.trim() === '') {
    const text = 'messageExpression must be non-empty if specified';
    errors.push(requiredField(`${at}.messageExpression`, text));
  }
  if (rule['reason'] !== undefined && !reasons.includes(reason)) {
    errors.push(unsupportedField(`${at}.reason`, reason, reasons));
  }
  const fieldPath = textAt(rule, 'fieldPath');
  if (fieldPath !== '' && fieldPath.trim() === '') {
    errors.push(invalidField(`${at}.fieldPath`, fieldPath, 'must be non-empty if specified'));
  }
  if (fieldPath !== '' && normalizedPath(schema, fieldPath) === undefined) {
    errors.push(invalidField(`${at}.fieldPath`, fieldPath, 'must be a valid path'));
  }
  if (hasLineBreak(fieldPath)) {
    errors.push(invalidField(`${at}.fieldPath`, fieldPath, 'must not contain line breaks'));
  }
  return errors;
}

function hasLineBreak(text: string): boolean {
  return /[\n\r]/.test(text);
}
