/**
 * The store's contract, and a client of a cluster or of a store of its own.
 * @module keelson/store
 */
import type { StoreClient } from '../store/client';
import type * as Connect from './library/store/connect-store';
import './library/store/traced-files';

export { NO_ID } from '../base/encoding/hex-id';
export * from '../store';
export { checkedStoreError as storeError } from '../store/client/checked-error';
export type {
  BytesInput,
  CompareInput,
  DeleteOptions,
  DeleteResult,
  Election,
  IterateOptions,
  Leadership,
  Lease,
  Lock,
  LockOptions,
  OperationInput,
  OrderOptions,
  PutOptions,
  PutResult,
  RangeInput,
  RequestOptions,
  StoreClient,
  Target,
  TxnInput,
  Watch,
  WebLock,
  WebLockOptions,
  WebLocks,
} from '../store/client';
export type {
  EntryQuery,
  ExpiryOptions,
  Feed,
  FollowOptions,
  LiveState,
  SchemaIssue,
  SetOptions,
  Transaction,
  TransactionOptions,
  ValueChange,
  ValueCodec,
  ValueEntry,
  Values,
  ValueSchema,
  ValuesOptions,
} from '../store/client';
export type {
  HeldStoreRequest,
  StoreFault,
  StoreFaults,
  StoreFaultSpec,
  StoreFaultStatus,
  StoreFinding,
  StoreMatch,
  StoreOperation,
  StoreRequest,
  StoreRequestFilter,
} from '../store/faults/contract';
export type { WebLockInfo, WebLockMode, WebLockSnapshot } from '../store/lock';
export type { EndpointStatus, KvClient } from '../store/wire';
export type { ConnectStoreOptions } from './library/store/connect-store';
export type { MemoryStore } from './library/store/memory-store';
export type { OpenStoreOptions } from './library/store/open-options';
export { openStore } from './library/store/open-store';
export type { OpenedStore } from './library/store/opened-store';
export { restoreStore } from './library/store/restore-store';
export type { RestoredStore, RestoreStoreOptions } from './library/store/restore/contract';

/** A client of a cluster's replicas. Its network code loads at the first call. */
export function connectStore(options?: Connect.ConnectStoreOptions): StoreClient {
  return (require('./library/store/connect-store') as typeof Connect).connectStore(options);
}
