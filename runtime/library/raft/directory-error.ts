/** How both libraries report a directory that they cannot work in. */
import { hasCode } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import type { Logger } from '../../../base/ports/logger';
import { raftError } from '../../../raft';
import type { StartedMember } from '../../member/start-member';

/** Gives the error a code, if it is about the directory. Returns any other unchanged. */
export function withLibraryCode<Thrown>(error: Thrown): Thrown | Error {
  if (error instanceof CommandError) return raftError('RAFT_DIRECTORY_UNUSABLE', error.message);
  if (!hasCode(error, 'DIRECTORY_LOST')) return error;
  return raftError('RAFT_DIRECTORY_UNUSABLE', error.message, { details: error.details });
}

/** Stops a member. A lost directory is only logged: a program may delete a temporary one first. */
export function closeMember(member: StartedMember, logger: Logger, message: string): Promise<void> {
  return member.close().catch((error: unknown) => {
    if (!hasCode(error, 'DIRECTORY_LOST')) throw error;
    logger.warn(message, { error: error.message });
  });
}
