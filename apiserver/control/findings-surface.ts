/** What the findings may use of the API server, besides the folders open to the workbench. */
export { WELL_KNOWN } from '../auth';
export type { ControlDependencies } from './dependencies';
export { finalizerManager } from './inspection/blockers';
export { Catalog } from './inspection/catalog';
export { scan, type Scanned } from './inspection/scan';
export { failureOf } from './observation/failure';
export { booleanQuery, integerQuery, rangeQuery } from './query';
export type { ControlRoute } from './route';
export { subjectOf } from './subject';
export { MANAGED_IN_REMOVED, MANAGED_IN_UNFIT, STORED_IN_REMOVED } from '../conversion';
export { fieldManagerOf, type RequestContext } from '../http';
export {
  nameOfPath,
  namespaceOfPath,
  translated,
  type ObservedWrite,
  type StoredObject,
} from '../storage';
