/** The Common Expression Language as Kubernetes has it, as pure functions (floor 1). */
export { admissionScope, type AdmissionEnvironment } from './admission-scope';
export { checkExpression, type CheckedExpression, type TypeScope } from './check';
export { compileExpression, type Origin } from './compile';
export { estimateCost } from './cost';
export { CostExceeded, Evaluator, type Scope } from './evaluate';
export { parseExpression } from './parser';
export { errorText, ExpressionError, mentions, RESERVED_WORDS, type Node } from './syntax';
export { dyn, typeNamed, typeText, type Type } from './cel-type';
export {
  EvaluationError,
  isList,
  isMap,
  kindOf,
  none,
  withKeys,
  type AccessDecision,
  type AccessQuery,
  type CelList,
  type CelMap,
  type CelValue,
} from './values';
export { authorizerValue } from './library/authorizer';
export { parseDuration, parseInstant } from './library/times';
