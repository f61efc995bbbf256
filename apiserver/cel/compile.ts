/** Parses, checks and plans an expression. */
import { checkExpression, type CheckedExpression, type CheckOptions } from './checker/check';
import type { TypeScope } from './checker/inference';
import { literalProblems } from './checker/literals';
import { parseExpression } from './parser';
import { planExpression } from './program/plan';
import type { Step } from './program/step';
import { ExpressionError, type Dialect, type Problem } from './syntax';

/** Whether an expression is being written, or is read from the store in order to run. */
export type Origin = 'new' | 'stored';

/** An expression that an `Evaluator` can run. */
export interface CompiledExpression extends CheckedExpression {
  readonly run: Step;
}

/**
 * A new expression must pass all checks of Kubernetes. Earlier releases of keelson had fewer, so a
 * stored one needs only names that exist, and its other mistakes show when it runs.
 */
export function compileExpression(
  text: string,
  names: TypeScope,
  origin: Origin,
  options: CheckOptions = {},
): CompiledExpression | ExpressionError {
  if (origin === 'stored') return compileStored(text, names);
  const checked = check(text, 'kubernetes', names, options);
  if (checked instanceof ExpressionError) return checked;
  const problems = checked.problems.length > 0 ? checked.problems : literalProblems(checked);
  if (problems.length > 0) return errorOf(problems);
  const { run, failure } = planExpression(checked);
  return failure ?? { ...checked, run };
}

/** The grammars differ in precedence, so the reading with fewer type errors is the intended one. */
function compileStored(text: string, names: TypeScope): CompiledExpression | ExpressionError {
  const read = (dialect: Dialect): CheckedExpression | ExpressionError =>
    check(text, dialect, names, { hasBindings: true });
  const problemCount = (result: CheckedExpression | ExpressionError): number =>
    result instanceof ExpressionError ? Infinity : result.problems.length;
  const current = read('kubernetes');
  const legacy = problemCount(current) === 0 ? current : read('legacy');
  const checked = problemCount(legacy) < problemCount(current) ? legacy : current;
  if (checked instanceof ExpressionError) return checked;
  if (checked.hasUndeclared) return errorOf(checked.problems);
  return { ...checked, run: planExpression(checked).run };
}

function check(
  text: string,
  dialect: Dialect,
  names: TypeScope,
  options: CheckOptions,
): CheckedExpression | ExpressionError {
  try {
    return checkExpression(parseExpression(text, dialect), names, options);
  } catch (error) {
    if (error instanceof ExpressionError) return error;
    throw error;
  }
}

function errorOf([first, ...others]: readonly Problem[]): ExpressionError {
  return new ExpressionError(first?.message ?? '', first?.at ?? 0, others);
}
