/** One replica of the store: the only folder that joins raft and store. */
export type {
  FirstIdentity,
  FirstStartOptions,
  FirstStartPorts,
  FirstStartWait,
} from './first-start/contract';
export { firstStart } from './first-start/first-start';
export { recordedLogs, tokenDigest } from './membership/log-mark';
export { Applier, decodeEntry } from './applier';
export type { LeaseJournal } from './leases/lease-journal';
export { openLocalStore, type LocalStore } from './local/local-store';
export { requestLimitsOf } from './proposals/request-limits';
export { Replica } from './replica';
export type { ReplicaFigures } from './replica-figures';
export { QUOTA_BYTES, type ReplicaConfig } from './replica-options';
export { deferLog, isLogDeferred } from './recovery/deferred-log';
export { describeOtherLog, hasOtherLog } from './recovery/own-log';
export { markProvisional } from './recovery/provisional-revision';
export { HELLO_SCHEMA } from './join-parts';
export type { SoleLog } from './recovery/sole-log';
export { isSoleVoter } from './replica-state';
export { hasSeenAuth } from './records/identity';
