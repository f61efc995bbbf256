/** Watches: pure scheduling of events to bounded queues. */
export type { RevisionEvents, WatchSink } from './event';
export { WatchHub } from './watch-hub';
export { checkWatch } from './watch-range';
export type { Watcher } from './watcher';
