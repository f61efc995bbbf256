/** The replicated commands, their encoding, and the transactions behind optimistic writes. */
export type {
  Command,
  CommandBody,
  CommandOrigin,
  CommandResult,
  LeaseCheckpoint,
  OfferedMember,
  RequestId,
} from './command';
export { disagreement, quotaExceeded, refusedByAlarms, refusedByMemory } from './alarm-refusal';
export { decodeCommand, encodeCommand, encodeCommandPooled } from './codec';
export { optimisticDeleteTxn, optimisticPutTxn, optimisticResult } from './optimistic';
export { mayTxn, refusedByRights } from './rights-refusal';
export { outcomeOf, sessionExpired } from './write-outcome';
