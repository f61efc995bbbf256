/** One replica of the store: the only folder that joins raft and store. */
export type { Leadership, Proposer } from '../../raft/service';
export { openLocalStore, type LocalStore, type LocalStoreOptions } from './local/local-store';
export { Replica } from './replica';
export type { ReplicaFigures } from './replica-figures';
export type { ReplicaConfig, ReplicaOptions, ReplicaPeer } from './replica-options';
export { deferLog, isLogDeferred } from './recovery/deferred-log';
