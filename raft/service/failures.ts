/** Each service reports failures with the codes of its own error table. */
import type { KeelsonError } from '../../base/error';
import type { RaftError } from '../errors';

/** Why a request failed. Only after `unknownOutcome` may a write have taken effect. */
export type FailureKind =
  'noLeader' | 'stopped' | 'overloaded' | 'stalled' | 'readTimeout' | 'unknownOutcome';

/** Creates the service's error for a failure. */
export type CreateError = (kind: FailureKind, message: string) => KeelsonError;

/** The errors of one service. */
export interface ServiceErrors {
  readonly createError: CreateError;
  /** Converts the node's rejection of a proposal or a read, which has changed nothing. */
  readonly convertError: (refusal: RaftError) => KeelsonError;
}
