/** Runs a member of a program's own Raft cluster on the real clock, disk and network. */
import { stat } from 'node:fs/promises';
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  FUNCTION,
  SIGNAL,
} from '../../../base/arguments/check-fields';
import { prepareRejections } from '../../../base/async/rejections';
import { ConnectionLimit, RealClock, systemRandom } from '../../../base/node';
import { explainDenial } from '../../../base/node/disk/denial';
import { systemCode } from '../../../base/node/errors';
import { libraryLogger } from '../../../base/node/log/library-logger';
import type { Network } from '../../../base/ports/network';
import { RAFT_LIMITS, RAFT_PROFILES, toMemberId, type MemberId } from '../../../raft';
import {
  EmbeddedMember,
  noMemberError,
  REMEDY,
  type EmbeddedOptions,
  type ProposeOptions,
  type RaftMember,
} from '../../../raft/embedded';
import { memberIdOf } from '../../../setup/data-dir/data-directory';
import { startMember, type MemberSite } from '../../member/start-member';
import { adaptLogger } from './adapt-logger';
import { ADDRESS, checkPlaintext, DEFAULT_CLUSTER, NAME, openNetwork } from './create-network';
import { closeMember, withLibraryCode } from './directory-error';
import { checkOptions, warnOfEmptyStart, type StartRaftNodeOptions } from './options';
import { claimOf } from './raft-directory';

type Settings = Omit<EmbeddedOptions, 'directory' | 'disk' | 'network'>;

const REQUEST_TIMEOUT_MS = 10_000;
const SNAPSHOT_EVERY_ENTRIES = 10_000;
const REQUESTS = [
  'propose',
  'read',
  'addMember',
  'removeMember',
  'snapshot',
  'transferLeadership',
] as const;

/**
 * Starts one member of a cluster that replicates the given state machine. Resolves once the member
 * has restored its snapshot and listens; requests wait for a leader.
 */
export async function startRaftNode<Command, Result, State>(
  given: StartRaftNodeOptions<Command, Result, State>,
): Promise<RaftMember<Command, Result>> {
  const options = given as StartRaftNodeOptions;
  checkOptions(options);
  const settings = settingsOf(options);
  const { logger } = settings;
  const parts = { connections: new ConnectionLimit(settings), logger };
  const network = openNetwork('startRaftNode', options, [options.id], parts);
  const form = { ...claimOf(options.directory), undoes: 'raft' } as const;
  // Before the directory is created: one that is moved back would end up inside it.
  if (settings.mustExist === true && (await isMissing(form.directory))) throw noMemberError(form);
  const started = await startMember(form, settings, async (site) => {
    warnOfEmptyStart(options, logger);
    return { member: await openMember(site, settings, network) };
  }).catch(fail);
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> =>
    (closing ??= closeMember(started, logger, 'the member has stopped'));
  const checked = checkedMember(started.member, options, close);
  prepareRejections(checked, REQUESTS, () => settings.clock);
  return checked as RaftMember<Command, Result>;
}

/** False if the path cannot be searched, which the start explains. */
function isMissing(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    (error: unknown) => systemCode(error) === 'ENOENT',
  );
}

function fail(error: unknown): never {
  throw explainDenial(withLibraryCode(error));
}

/** Opens the member. Only requests wait for its peers: a program expects it before any event. */
async function openMember(
  { held, disk, lost, open }: MemberSite,
  options: Settings,
  given: Network,
): Promise<EmbeddedMember> {
  const { settings } = options;
  const { path: directory } = held;
  const { member, checkWithPeers, admit } = await open(
    given,
    (network) => EmbeddedMember.open({ ...options, directory, disk, network }),
    (opened) => opened.stop(),
  );
  admit();
  const voters = () => member.status().members.filter(({ role }) => role === 'voter');
  const { checked, refused } = checkWithPeers({
    settings,
    ended: member.ended,
    term: () => member.status().term,
    voterCount: () => voters().length,
    isVoterAt: (address) => voters().some((voter) => voter.address === address),
    hasData: () => member.hasData(),
    rejectedText: () => `The cluster rejects ${directory} as empty or an old copy. ${REMEDY}.`,
  });
  member.obeyPeers(checked, Promise.race([refused, lost.catch((loss: unknown) => loss as Error)]));
  return member;
}

function settingsOf(options: StartRaftNodeOptions): Settings {
  const { id, apply, snapshot, restore, logger, cluster = DEFAULT_CLUSTER } = options;
  const clusterId = memberIdOf('cluster', cluster);
  const idOf = (name: string): MemberId => toMemberId(memberIdOf(clusterId, name));
  const names = new Map(Object.keys(options.members).map((name) => [idOf(name), name]));
  const clock = new RealClock();
  return {
    clusterId,
    name: id,
    members: new Map(Object.entries(options.members)),
    idOf,
    isJoining: options.join === true,
    mustExist: options.bootstrap === false && options.join !== true,
    machine: {
      apply: apply.bind(options),
      snapshot: snapshot.bind(options),
      restore: restore.bind(options),
    },
    settings: {
      ...RAFT_PROFILES[options.profile ?? 'default'],
      maxLearners: RAFT_LIMITS.learnersMax,
    },
    requestTimeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
    snapshotEveryEntries: options.snapshotEveryEntries ?? SNAPSHOT_EVERY_ENTRIES,
    retainedLogBytes: options.retainedLogBytes ?? 'auto',
    isMutuallyAuthenticated: options.tls !== undefined,
    clock,
    random: systemRandom().random,
    logger: adaptLogger(logger ?? libraryLogger('keelson/raft', clock), names, { member: id }),
  };
}

/** Validates arguments, and releases the directory when the member ends. */
function checkedMember(
  member: EmbeddedMember,
  options: StartRaftNodeOptions,
  close: () => Promise<void>,
): RaftMember {
  const released = member.ended.finally(close).catch(fail);
  const stop = async (): Promise<void> => {
    await Promise.allSettled([close(), released]);
  };
  return {
    propose: async (command, extra: ProposeOptions | number = {}) => {
      // `commands.map(node.propose)` passes an index.
      const given = typeof extra === 'number' ? {} : extra;
      return member.propose(command, checkFields('propose', given, { signal: SIGNAL }));
    },
    read: async (query) => {
      checkArgument('read', 'query', query, FUNCTION);
      return member.read(query);
    },
    addMember: async (id, address, extra = {}) => {
      checkArgument('addMember', 'id', id, NAME);
      checkArgument('addMember', 'address', address, ADDRESS);
      checkFields('addMember', extra, { learner: BOOLEAN });
      checkPlaintext('addMember', options, address);
      return member.addMember(id, address, extra);
    },
    removeMember: async (id) => {
      checkArgument('removeMember', 'id', id, NAME);
      return member.removeMember(id);
    },
    snapshot: () => member.snapshot(),
    transferLeadership: async (id) => {
      if (id !== undefined) checkArgument('transferLeadership', 'id', id, NAME);
      return member.transferLeadership(id);
    },
    status: () => member.status(),
    onLeaderChange: (listener) => {
      checkArgument('onLeaderChange', 'listener', listener, FUNCTION);
      return member.onLeaderChange(listener);
    },
    stop,
    [Symbol.asyncDispose]: stop,
    // A promise of its own, so that `stop` does not mark a failure as handled.
    ended: released.then((ending) => ending),
  };
}
