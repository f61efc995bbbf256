/** What is refused of a CustomResourceDefinition. */
export { definitionErrors } from './definition';
export { nameErrors } from './names';
