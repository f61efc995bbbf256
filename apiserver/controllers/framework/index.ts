/** What controllers are written with: listers, a typed client, work queues and Events. */
export { Activity } from './activity';
export { settleAll, slowStart } from './batches';
export { claimOwned } from './claim-owned';
export { Client } from './client';
export type { Controller, ControllerContext, ControllerFactory } from './controller';
export type { EventRecorder } from './event-recorder';
export type * from './generated/objects';
export type { CacheOf, Listing, Observer, WhenPopulated } from './informer';
export * from './keys';
export * from './kinds';
export { labelsIndex, selectorsIndex } from './label-indexes';
export type { Lister } from './lister';
export * from './objects';
export { isNamespaceTerminating } from './namespace-terminating';
export * from './pod-control';
export { runTerm } from './term';
export { watch, watchChanges, type Watch } from './watches';
export { WorkQueue, type Requeue } from './work-queue';
