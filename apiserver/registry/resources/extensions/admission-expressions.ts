/** Compiles the CEL expressions of webhooks and policies when they are written. */
import {
  checkExpression,
  dyn,
  errorText,
  ExpressionError,
  mentions,
  parseExpression,
  typeNamed,
  type Type,
  type TypeScope,
} from '../../../cel';
import { textAt } from '../../../machinery/fields';
import { required, text, type Check } from '../validation/check';

/** What an expression may refer to beyond the request and its objects. */
export interface ExpressionEnvironment {
  readonly hasParams: boolean;
  /** The fields of `variables`, if that is declared. */
  readonly variables?: ReadonlyMap<string, Type>;
  /**
   * keelson has no `authorizer` library. An expression that uses it is rejected if keelson would
   * have to evaluate it, and is otherwise only parsed.
   */
  readonly isEvaluated: boolean;
}

/** The type of such a path is `dyn` for Kubernetes too, which then rejects it as a result. */
const UNTYPED_PATH = /^\s*(object|oldObject|params)[\w.]*\s*$/;

function scopeOf({ hasParams, variables }: ExpressionEnvironment): TypeScope {
  const scope = new Map(
    ['object', 'oldObject', 'request', 'namespaceObject'].map((name) => [name, dyn]),
  );
  if (hasParams) scope.set('params', dyn);
  if (variables !== undefined)
    scope.set('variables', { ...typeNamed('object'), fields: variables });
  return scope;
}

/** An expression that compiles and, if any types are given, evaluates to one of them. */
export function celExpression(
  environment: ExpressionEnvironment,
  ...results: readonly string[]
): Check {
  return text((source) => {
    try {
      const node = parseExpression(source);
      if (!environment.isEvaluated && mentions(node, 'authorizer')) return [];
      const { name } = checkExpression(node, scopeOf(environment)).type;
      if (results.length === 0 || results.includes(name)) return [];
      if (name === 'dyn' && !UNTYPED_PATH.test(source)) return [];
      const wanted = results.length === 1 ? results.join() : `one of [${results.join(' ')}]`;
      return [`must evaluate to ${wanted} but got ${name}`];
    } catch (error) {
      if (!(error instanceof ExpressionError)) throw error;
      return [`compilation failed: ${errorText(source, error)}`];
    }
  });
}

/** As `required`, but white space alone does not count. */
export function nonBlank(check?: Check, detail = ''): Check {
  return (value, at) => required(check, detail)(textAt(value).trim() === '' ? '' : value, at);
}
