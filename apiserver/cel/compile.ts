/** Parses and type-checks an expression in one step. */
import { checkExpression, type CheckedExpression, type TypeScope } from './check';
import { parseExpression } from './parser';
import { ExpressionError, type Dialect } from './syntax';

/** Whether an expression is being written, or is read from the store in order to run. */
export type Origin = 'new' | 'stored';

/** A stored expression that Kubernetes would reject still runs if keelson 0.1.0 accepted it. */
export function compileExpression(
  text: string,
  names: TypeScope,
  origin: Origin,
): CheckedExpression | ExpressionError {
  const compiled = compileAs('kubernetes', text, names);
  const mayBeLegacy = compiled instanceof ExpressionError && origin === 'stored';
  return mayBeLegacy ? compileAs('legacy', text, names) : compiled;
}

function compileAs(
  dialect: Dialect,
  text: string,
  names: TypeScope,
): CheckedExpression | ExpressionError {
  try {
    return checkExpression(parseExpression(text, dialect), names, dialect);
  } catch (error) {
    if (error instanceof ExpressionError) return error;
    throw error;
  }
}
