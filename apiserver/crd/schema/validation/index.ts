/** Validation of CustomResourceDefinitions. */
export { approvalOf } from './approval';
export { definitionErrors, selectableLayoutErrors } from './definition';
export { nameErrors } from './names';
export { structuralErrors } from './structural';
export { metadataTypeErrors } from './metadata-types';
