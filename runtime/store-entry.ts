/** `keelson/store`: the store's contract, and a client that connects to replicas. */
export * from '../store';
export type { EndpointStatus, KvClient } from '../store/wire';
export { connectStore, type ConnectStoreOptions } from './connect-store';
