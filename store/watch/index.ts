/** Watches: pure scheduling of events to bounded queues. */
export type { PartRequest, RevisionEvents, RevisionPart, WatchSink } from './event';
export { WatchHub, type CatchUp } from './watch-hub';
export { checkWatch } from './watch-range';
export { WHOLE_REVISION_BYTES_MAX, type Watcher } from './watcher';
