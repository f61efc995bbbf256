/** Reads the state of a stopped member of `startRaftNode` from the real disk. */
import { resolve } from 'node:path';
import { checkFields } from '../../../base/arguments/check-fields';
import { RealClock, RealDisk } from '../../../base/node';
import { throwExplained } from '../../../base/node/disk/denial';
import { libraryLogger } from '../../../base/node/log/library-logger';
import { raftError, toMemberId } from '../../../raft';
import { salvageState, type RaftStateMachine, type SalvagedState } from '../../../raft/embedded';
import { memberIdOf } from '../../../setup/data-dir/data-directory';
import { adaptLogger } from './adapt-logger';
import { MEMBER_RULES, type RaftLogger } from './options';
import { takeDirectory } from './take-directory';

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
  const { apply, restore, logger = libraryLogger('keelson/raft', new RealClock()) } = options;
  const directory = resolve(options.directory);
  const disk = new RealDisk(directory);
  // Taking it would create a misspelled directory.
  if ((await disk.list('').catch(throwExplained)).length === 0) {
    const message = `Cannot use the directory ${directory}: it is empty or does not exist`;
    throw raftError('RAFT_DIRECTORY_UNUSABLE', message);
  }
  const release = await takeDirectory(disk, directory).catch(throwExplained);
  return salvageState({
    directory,
    disk,
    machine: { apply, restore },
    idOf: (clusterId, name) => toMemberId(memberIdOf(clusterId, name)),
    logger: adaptLogger(logger, new Map(), {}),
  })
    .catch(throwExplained)
    .finally(release);
}
