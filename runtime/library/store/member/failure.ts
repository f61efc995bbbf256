/** The errors of a worker thread of `openStore`, on their way to the program. */
import { KeelsonError } from '../../../../base/error';
import { CommandError } from '../../../../base/failure';
import { systemCode } from '../../../../base/node/errors';
import { describeWithCauses } from '../../../../base/thrown';
import { raftError } from '../../../../raft';
import { withLibraryCode } from '../../raft/directory-error';

/** An error as data, since a copy between threads loses the class and the code. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly retriable: boolean;
  readonly cause: unknown;
}

/** Gives `cause` the code that the library uses for it. */
export function failureOf(cause: unknown): Failure {
  const error =
    cause instanceof CommandError
      ? raftError('RAFT_DIRECTORY_UNUSABLE', cause.message)
      : withLibraryCode(cause);
  return {
    code: systemCode(error) ?? 'STORE_STOPPED',
    message: describeWithCauses(error),
    retriable: error instanceof KeelsonError && error.retriable,
    cause,
  };
}
