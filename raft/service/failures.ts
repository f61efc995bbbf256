/** Each service reports failures with the codes of its own error table. */
import type { KeelsonError } from '../../base/error';

/** Why a request failed. Only after `unknownOutcome` may a write have taken effect. */
export type FailureKind =
  'noLeader' | 'stopped' | 'overloaded' | 'stalled' | 'readTimeout' | 'unknownOutcome';

/** Creates the service's error for a failure. */
export type CreateError = (kind: FailureKind, message: string) => KeelsonError;
