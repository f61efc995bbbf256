/** The driver of one member. */
export type { DiskState } from './disk-health';
export type { Leadership } from './leadership';
export type { RaftNodeOptions, RaftNodeStatus } from './options';
export { RaftNode } from './raft-node';
export { DEFAULT_LOG_RETENTION, type LogRetention } from './log-retention';
export type { TransferAbort, TransferOutcome } from './transfers';
export type { AnyStateMachine, AppliedState, StateMachine } from './state-machine';
