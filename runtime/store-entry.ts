/** `keelson/store`: the store's contract, and a client that connects to replicas. */
export { NO_ID } from '../base/encoding/hex-id';
export * from '../store';
export { checkedStoreError as storeError } from '../store/client';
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
  PutOptions,
  PutResult,
  RangeInput,
  StoreClient,
  Target,
  TxnInput,
  Watch,
} from '../store/client';
export type { EndpointStatus, KvClient } from '../store/wire';
export { connectStore, type ConnectStoreOptions } from './library/store/connect-store';
