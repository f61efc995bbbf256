/** The Common Expression Language as Kubernetes configures it, as pure functions (layer 1). */
export {
  admissionScope,
  USER_INFO,
  variableType,
  type AdmissionEnvironment,
} from './admission-scope';
export { dyn, fullTypeText, objectType, typeNamed, typeText, type Type } from './cel-type';
export { withSchema } from './collections';
export {
  compileExpression,
  type CompiledExpression,
  type CompileOptions,
  type Origin,
} from './compile';
export { estimateCost } from './cost';
export { Evaluator } from './evaluate';
export { escapedName, plainName } from './field-names';
export { functionNames } from './functions';
export { parseExpression } from './parser';
export { CostExceeded } from './program/meter';
export type { Scope } from './program/step';
export { resultLiterals, type StringLiteral } from './result-literals';
export {
  errorText,
  ExpressionError,
  failureText,
  mentions,
  ProgramError,
  qualifiedName,
  RESERVED_WORDS,
  selectsField,
  type Node,
} from './syntax';
export {
  EvaluationError,
  isKind,
  isList,
  isMap,
  kindOf,
  optionalOf,
  type AccessDecision,
  type AccessQuery,
  type CelMap,
  type CelValue,
  type MapSchema,
} from './values';
export { authorizerValue } from './library/authorizer';
export { textOf } from './library/texts';
export { parseDuration, parseInstant } from './library/times';
export { parseUrl } from './library/url-syntax';
