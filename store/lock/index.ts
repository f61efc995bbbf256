/** Locks and elections in etcd's key layout, for the etcd API and the store client alike. */
export { observeFirst, firstEntry } from './observe';
export {
  awaitRemoval,
  awaitTurn,
  dequeue,
  enqueue,
  fenceOf,
  isQueued,
  leaseIdOf,
  namesLease,
  queueRange,
  setValue,
  type QueueEntry,
  type QueueStore,
} from './queue';
export { Waiters } from './waiters';
export { withoutNested } from './without-nested';
export {
  blockersOf,
  enqueueWebLock,
  snapshotOf,
  WEB_LOCKS_RANGE,
  type WebLockInfo,
  type WebLockMode,
  type WebLockSnapshot,
} from './web-queue';
