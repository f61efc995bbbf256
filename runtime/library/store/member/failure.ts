/** The errors of a helper of `openStore`, on their way to the program. */
import { KeelsonError } from '../../../../base/error';
import { systemCode } from '../../../../base/node/errors';
import { describeWithCauses } from '../../../../base/thrown';
import { withLibraryCode } from '../../raft/directory-error';

/** An error as data, since a copy loses the class and the code. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly retriable: boolean;
  readonly details?: KeelsonError['details'];
  readonly cause: unknown;
}

/** Gives `cause` the code that the library uses for it. */
export function failureOf(cause: unknown): Failure {
  const error = withLibraryCode(cause);
  return {
    code: systemCode(error) ?? 'STORE_STOPPED',
    message: describeWithCauses(error),
    retriable: error instanceof KeelsonError && error.retriable,
    ...(error instanceof KeelsonError && { details: error.details }),
    cause,
  };
}
