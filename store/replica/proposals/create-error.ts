/** The store's errors for proposals and reads that fail. */
import type { CreateError, FailureKind } from '../../../raft/service';
import { storeError, type StoreErrorCode } from '../../errors';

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
