/** Compiles the CEL expressions of webhooks and policies when they are written. */
import {
  admissionScope,
  checkExpression,
  errorText,
  ExpressionError,
  parseExpression,
  typeText,
  type AdmissionEnvironment,
} from '../../../cel';
import { textAt } from '../../../machinery/fields';
import { required, text, type Check } from '../validation/check';

/** The type of such a path is `dyn` for Kubernetes too, which then rejects it as a result. */
const UNTYPED_PATH = /^\s*(object|oldObject|params)[\w.]*\s*$/;

/** An expression that compiles and, if any types are given, evaluates to one of them. */
export function celExpression(
  environment: AdmissionEnvironment,
  ...results: readonly string[]
): Check {
  return text((source) => {
    try {
      const node = parseExpression(source);
      const name = typeText(checkExpression(node, admissionScope(environment)).type);
      if (results.length === 0 || results.includes(name)) return [];
      if (name === 'dyn' && !UNTYPED_PATH.test(source)) return [];
      // Variables and the fields of `request` have types in Kubernetes, and none here.
      if (name === 'list(dyn)' && results.some((each) => each.startsWith('list'))) return [];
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
