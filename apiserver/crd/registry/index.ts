/** Custom resources as resources like all others. */
export { customResources, presentForm } from './definitions';
export { PresentForm, PresentStorage } from './present-storage';
