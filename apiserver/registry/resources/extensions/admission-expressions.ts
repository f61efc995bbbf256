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
  type CompiledExpression,
  type Type,
} from '../../../cel';
import type { FeatureGates } from '../../../features';
import { invalidField, type FieldError } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import type { Json } from '../../../machinery/object';
import type { Validation } from '../validation/change';
import { optional, required, type Check } from '../validation/check';

/** Where the expressions of one write are compiled. */
export interface WriteEnvironment extends AdmissionEnvironment {
  readonly gates: FeatureGates;
  /** The expressions of the object that is replaced. */
  readonly unchanged: ReadonlySet<string>;
}

/** Validates an object that has expressions. */
export function withExpressions(
  gates: FeatureGates,
  checkIn: (environment: WriteEnvironment) => Check,
): Validation {
  return (object, old) =>
    checkIn({ gates, hasParams: false, unchanged: new Set(expressionsOf(old)) })(object, '');
}

function expressionsOf(value: Json | undefined): readonly string[] {
  if (isJsonArray(value)) return value.flatMap(expressionsOf);
  return Object.entries(isJsonObject(value) ? value : {}).flatMap(([name, field]) =>
    /^(e|messageE|valueE)xpression$/.test(name) ? [textAt(field)] : expressionsOf(field),
  );
}

function compile(
  environment: WriteEnvironment,
  source: string,
): CompiledExpression | ExpressionError {
  const origin = environment.unchanged.has(source) ? 'unchanged' : 'new';
  return compileExpression(source, admissionScope(environment), origin, environment);
}

/** An expression that compiles and, if any types are given, evaluates to one of them. */
export function celExpression(environment: WriteEnvironment, ...results: readonly string[]): Check {
  return optional((value, at): readonly FieldError[] => {
    const source = textAt(value);
    const compiled = compile(environment, source);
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
export function typeOfVariable(environment: WriteEnvironment, source: string): Type {
  const compiled = compile(environment, source);
  return compiled instanceof ExpressionError ? dyn : variableType(compiled.type);
}

/** As `required`, but white space alone does not count. */
export function nonBlank(check?: Check, detail = ''): Check {
  return (value, at) => required(check, detail)(textAt(value).trim() === '' ? '' : value, at);
}
