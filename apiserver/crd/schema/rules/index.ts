/** The CEL rules of custom resources (`x-kubernetes-validations`). */
export { RuleCompiler } from './compile';
export { expressionErrors } from './definition-errors';
export { normalizedPath } from './field-path';
export { hasRules } from './has-rules';
export { typeOfSchema } from './schema-types';
export { valueForRules } from './schema-values';
export { validateDefaultsByRules, validateRules } from './validate-rules';
