/** Custom resources as one API server serves them. */

export { customResourcesOf } from './wiring';
