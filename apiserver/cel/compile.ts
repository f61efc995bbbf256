/** Parses, checks and plans an expression. */
import type { FeatureGates } from '../features';
import { checkExpression, type CheckedExpression, type CheckOptions } from './checker/check';
import type { TypeScope } from './checker/inference';
import { literalProblems } from './checker/literals';
import { missingNames } from './library-versions';
import { parseExpression } from './parser';
import { planExpression } from './program/plan';
import type { Step } from './program/step';
import { ExpressionError, type Dialect, type Problem } from './syntax';

/** Whether an expression is written, is kept by an update, or is read from the store to run. */
export type Origin = 'new' | 'unchanged' | 'stored';

/** Where an expression is compiled. */
export interface CompileOptions extends Pick<CheckOptions, 'hasBindings'> {
  readonly gates: FeatureGates;
}

/** An expression that an `Evaluator` can run. */
export interface CompiledExpression extends CheckedExpression {
  readonly run: Step;
}

/**
 * An expression that is written must pass all checks of its version of Kubernetes. Earlier releases
 * of keelson had fewer, and a server of a later version may share the store. So a stored one needs
 * only names that exist in some version, and its other mistakes show when it runs.
 */
export function compileExpression(
  text: string,
  names: TypeScope,
  origin: Origin,
  { gates, hasBindings = false }: CompileOptions,
): CompiledExpression | ExpressionError {
  if (origin === 'stored') return compileStored(text, names, gates);
  const missing = missingNames(gates, origin === 'new');
  const dialect = gates.isEnabled('CelSurrogateEscapesRejected') ? 'kubernetes' : 'surrogates';
  const checked = check(text, dialect, names, { hasBindings, missing });
  if (checked instanceof ExpressionError) return checked;
  const problems = checked.problems.length > 0 ? checked.problems : literalProblems(checked);
  if (problems.length > 0) return errorOf(problems, gates);
  const { run, failure } = planExpression(checked, gates);
  return failure ?? { ...checked, run };
}

/** The grammars differ in precedence, so the reading with fewer type errors is the intended one. */
function compileStored(
  text: string,
  names: TypeScope,
  gates: FeatureGates,
): CompiledExpression | ExpressionError {
  const read = (dialect: Dialect): CheckedExpression | ExpressionError =>
    check(text, dialect, names, { hasBindings: true });
  const problemCount = (result: CheckedExpression | ExpressionError): number =>
    result instanceof ExpressionError ? Infinity : result.problems.length;
  const current = read('surrogates');
  const legacy = problemCount(current) === 0 ? current : read('legacy');
  const checked = problemCount(legacy) < problemCount(current) ? legacy : current;
  if (checked instanceof ExpressionError) return checked;
  if (checked.hasUndeclared) return errorOf(checked.problems, gates);
  return { ...checked, run: planExpression(checked, gates).run };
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

function errorOf(problems: readonly Problem[], gates: FeatureGates): ExpressionError {
  const suffix = gates.isEnabled('CelErrorsWithoutContainer') ? '' : " (in container '')";
  const [first, ...others] = problems.map(({ message, at }) => ({
    message: message.startsWith('undeclared reference') ? message + suffix : message,
    at,
  }));
  return new ExpressionError(first?.message ?? '', first?.at ?? 0, others);
}
