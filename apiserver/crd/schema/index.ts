/** CustomResourceDefinitions and the objects they define, as pure functions (layer 1). */
export { conformanceOf, withConformance } from './policy-conditions';
export {
  deprecationWarningOf,
  hasCondition,
  readDefinition,
  readNames,
  type CustomResourceDefinition,
  type DefinitionVersion,
  type ResourceNames,
  type ScalePaths,
} from './definition';
export { withCondition, withNamesJudged, type DefinitionCondition } from './names';
export { customOpenapiDocument, openapiPathOf, type DocumentedCustomResource } from './openapi';
export { customPrinter } from './printer';
export { hasRules, RuleCompiler, typeOfSchema, validateRules, valueForRules } from './rules';
export {
  definitionErrors,
  metadataTypeErrors,
  nameErrors,
  selectableLayoutErrors,
} from './validation';
export {
  conform,
  defaultsOnTheWay,
  duplicateItems,
  embeddedResourceErrors,
  laterFormats,
  pruned,
  resourceErrors,
  validateValue,
  type DecodeResourceField,
  type ValidationOptions,
} from './values';
export { compareVersions } from './version-order';
export { definitionWarnings } from './warnings';
