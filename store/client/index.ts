/** The client that `keelson/store` gives to programs, as a layer over `KvClient`. */
export type { BytesInput, RangeInput, Target } from './keys';
export { CLOSE_STEPS } from './close-steps';
export type { Election, Leadership } from './election';
export { LIFELONG_TTL_SECONDS } from '../limits';
export type { Lease } from './lease';
export type { LockTracker } from './leases';
export type { Lock, LockOptions } from './lock';
export type {
  DeleteOptions,
  DeleteResult,
  IterateOptions,
  OrderOptions,
  PutOptions,
  PutResult,
  RequestOptions,
} from './options';
export { iterateRange } from './pages';
export { StoreClient } from './store-client';
export type { CompareInput, OperationInput, TxnInput } from './txn';
export type * from './values/contract';
export type { Transaction, Values } from './values/values';
export type { Watch } from './watch';
export type { WebLock, WebLockOptions, WebLocks } from './web-locks';
