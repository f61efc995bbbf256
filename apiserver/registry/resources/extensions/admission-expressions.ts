/** Compiles the CEL expressions of webhooks and policies when they are written. */
import {
  admissionScope,
  compileExpression,
  dyn,
  ExpressionError,
  failureText,
  fullTypeText,
  ProgramError,
  variableType,
  type AdmissionEnvironment,
  type Type,
} from '../../../cel';
import { invalidField, type FieldError } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import { optional, required, type Check } from '../validation/check';

/** An expression that compiles and, if any types are given, evaluates to one of them. */
export function celExpression(
  environment: AdmissionEnvironment,
  ...results: readonly string[]
): Check {
  return optional((value, at): readonly FieldError[] => {
    const source = textAt(value);
    const compiled = compileExpression(source, admissionScope(environment), 'new');
    if (compiled instanceof ExpressionError) {
      const text = failureText(source, compiled);
      return compiled instanceof ProgramError
        ? [{ reason: 'InternalError', field: at, message: `Internal error: ${text}` }]
        : [invalidField(at, value, text)];
    }
    const name = fullTypeText(compiled.type);
    if (results.length === 0 || results.includes(name)) return [];
    const wanted = results.length === 1 ? results.join() : `one of [${results.join(' ')}]`;
    return [invalidField(at, value, `must evaluate to ${wanted} but got ${name}`)];
  });
}

/** The type of a variable with this expression; `dyn` if it does not compile. */
export function typeOfVariable(environment: AdmissionEnvironment, source: string): Type {
  const compiled = compileExpression(source, admissionScope(environment), 'new');
  return compiled instanceof ExpressionError ? dyn : variableType(compiled.type);
}

/** As `required`, but white space alone does not count. */
export function nonBlank(check?: Check, detail = ''): Check {
  return (value, at) => required(check, detail)(textAt(value).trim() === '' ? '' : value, at);
}
