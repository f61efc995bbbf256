/** Pruning, defaulting and validation of custom resources by their schema. */
export { conform, pruned, unknownFieldsOf, type DecodeResourceField } from './conform';
export { defaultsOnTheWay } from './defaults-on-the-way';
export { embeddedResourceErrors, isResourceField, resourceErrors } from './embedded-resources';
export { laterFormats, laterFormatsOfDefaults, usedFormat } from './formats';
export { duplicateItems, oldItemsOf } from './list-types';
export { isUnchanged } from './unchanged';
export { PATTERN_STEPS_MAX, validateValue, type ValidationOptions } from './validate-value';
