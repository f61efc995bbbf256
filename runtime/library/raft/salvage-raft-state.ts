/** Reads the state of a stopped member of `startRaftNode` from the real disk. */
import { checkFields } from '../../../base/arguments/check-fields';
import { RealClock, RealDisk } from '../../../base/node';
import { explainDenial } from '../../../base/node/disk/denial';
import { libraryLogger } from '../../../base/node/log/library-logger';
import { raftError, toMemberId } from '../../../raft';
import { salvageState, type RaftStateMachine, type SalvagedState } from '../../../raft/embedded';
import { memberIdOf } from '../../../setup/data-dir/data-directory';
import { takeDirectory } from '../../member/take-directory';
import { startService } from '../../service';
import { adaptLogger } from './adapt-logger';
import { withLibraryCode } from './directory-error';
import { MEMBER_RULES, type RaftLogger } from './options';
import { claimOf } from './raft-directory';

export interface SalvageRaftStateOptions<Command = unknown, State = unknown> extends Pick<
  RaftStateMachine<Command, unknown, State>,
  'apply' | 'restore'
> {
  /** The directory of a stopped member. Its snapshot and its log stay as they are. */
  readonly directory: string;
  /** By default, warnings go to stderr. */
  readonly logger?: RaftLogger | undefined;
}

/**
 * Recovers the state after a majority of the members is lost. Calls `restore` with a member's
 * snapshot, and `apply` with every later command of its log, even one whose outcome was unknown.
 */
export async function salvageRaftState<Command, State>(
  given: SalvageRaftStateOptions<Command, State>,
): Promise<SalvagedState> {
  const options = given as SalvageRaftStateOptions;
  checkFields('salvageRaftState', options, {
    directory: MEMBER_RULES.directory,
    apply: MEMBER_RULES.apply,
    restore: MEMBER_RULES.restore,
    logger: MEMBER_RULES.logger,
  });
  const clock = new RealClock();
  const { apply, restore } = options;
  const logger = adaptLogger(options.logger ?? libraryLogger('keelson/raft', clock), new Map(), {});
  const claim = claimOf(options.directory);
  const { directory } = claim;
  try {
    // Taking it would create a misspelled directory.
    if ((await new RealDisk(directory).list('')).length === 0) {
      const message = `Cannot use the directory ${directory}: it is empty or does not exist`;
      throw raftError('RAFT_DIRECTORY_UNUSABLE', message);
    }
    const { disk, close } = await startService(logger, (defer) =>
      takeDirectory(claim, clock, defer),
    );
    return await salvageState({
      directory,
      disk,
      machine: { apply: apply.bind(options), restore: restore.bind(options) },
      idOf: (clusterId, name) => toMemberId(memberIdOf(clusterId, name)),
      logger,
    }).finally(close);
  } catch (error) {
    throw explainDenial(withLibraryCode(error));
  }
}
