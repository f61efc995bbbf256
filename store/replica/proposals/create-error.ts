/** The store's errors for proposals and reads that fail. */
import type { RaftError } from '../../../raft';
import type { CreateError, FailureKind } from '../../../raft/service';
import { storeError, type StoreError, type StoreErrorCode } from '../../errors';

const CODES: Readonly<Record<FailureKind, StoreErrorCode>> = {
  noLeader: 'RAFT_NO_LEADER',
  stopped: 'STORE_STOPPED',
  overloaded: 'STORE_OVERLOADED',
  stalled: 'RAFT_PROPOSAL_DROPPED',
  readTimeout: 'STORE_TIMEOUT',
  unknownOutcome: 'STORE_TIMEOUT',
};

/** Creates the store's error for a failure in `raft/service`. */
export const createError: CreateError = (kind, message) => storeError(CODES[kind], message);

/** Converts a Raft error to a store error. */
export function toStoreError(error: RaftError): StoreError {
  const { code, message } = error;
  switch (code) {
    case 'RAFT_NO_LEADER':
    case 'RAFT_NOT_LEADER':
    case 'RAFT_PROPOSAL_DROPPED':
    case 'RAFT_NO_SPACE':
    case 'RAFT_LEADER_CHANGED':
      return storeError(code, message, { cause: error });
    default:
      return storeError('STORE_STOPPED', message, { cause: error });
  }
}
