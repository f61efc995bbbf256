/** Gives a lost directory the code that both libraries use for one that they cannot work in. */
import { hasCode } from '../../../base/error';
import { raftError } from '../../../raft';

/** Returns any other error unchanged. */
export function withLibraryCode<Thrown>(error: Thrown): Thrown | Error {
  if (!hasCode(error, 'DIRECTORY_LOST')) return error;
  return raftError('RAFT_DIRECTORY_UNUSABLE', error.message, { details: error.details });
}
