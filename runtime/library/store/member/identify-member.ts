/** Gives the empty directory of a member with peers its identity, before the start. */
import { CommandError } from '../../../../base/failure';
import { makeDirectory } from '../../../../base/files/durable';
import { requireSync } from '../../../../base/node/disk/denial';
import { HeldDirectory } from '../../../../base/node/disk/held-directory';
import { raftError } from '../../../../raft';
import { redialMsOf } from '../../../../raft/service';
import type { FirstIdentity } from '../../../../store/replica';
import { memberIdOf } from '../../../../setup/data-dir/data-directory';
import { LIBRARY_STEPS } from '../../../../setup/data-dir/lost-data';
import { writeMemberFile } from '../../../../setup/data-dir/member-file';
import { startEmpty, type EmptyStartOptions } from '../../../replica/start-empty';
import type { EmptyStartPorts } from '../../../replica/start-empty';
import { writeKnownPeers } from '../../../replica/known-peers';
import type { MemberPlan } from './plan';

const NEW_MEMBER = 'a new directory with a new "id" and "join: true".';
const REMEDIES: Omit<EmptyStartOptions['remedies'], 'replace'> = {
  add: `They belong to different clusters, or it was removed. Check "members", or open ${NEW_MEMBER}`,
  adopt: 'All founders need the same "members" and "cluster". A later member needs "join: true".',
};

/** A member without data. */
export type EmptyPlan = Pick<MemberPlan, 'directory' | 'config'> &
  Pick<EmptyStartOptions, 'intent' | 'mayFound' | 'signal'>;

/** Returns the directory in which the member must start. The caller closes it. */
export async function identifyMember(
  { directory: location, config, intent, mayFound, signal }: EmptyPlan,
  ports: EmptyStartPorts,
): Promise<HeldDirectory> {
  const { name, clusterId, peers: members } = config;
  requireSync();
  await makeDirectory(location);
  const directory = HeldDirectory.hold(location);
  try {
    const settings: EmptyStartOptions = {
      intent,
      name,
      members,
      clusterId,
      token: config.token,
      mayFound,
      listenMs: redialMsOf(config.raft),
      location,
      recovery: LIBRARY_STEPS.recovery,
      remedies: { ...REMEDIES, replace: () => LIBRARY_STEPS.replace(config) },
      joinLogin: config.joinLogin,
      signal,
      otherFiles: 'allowed',
    };
    await startEmpty(directory, settings, ports, (identity, at) => store(at, name, identity));
    return directory;
  } catch (error) {
    directory.close();
    throw error instanceof CommandError
      ? raftError('RAFT_DIRECTORY_UNUSABLE', error.message)
      : error;
  }
}

/** A founder's identity follows from its options. */
function store(directory: string, name: string, identity: FirstIdentity): void {
  if (identity.kind === 'founder') return;
  const { clusterId } = identity;
  const memberId = identity.kind === 'added' ? identity.memberId : memberIdOf(clusterId, name);
  writeMemberFile(directory, { clusterId, memberId, name, isNew: true });
  if (identity.kind === 'added') writeKnownPeers(directory, identity.members);
}
