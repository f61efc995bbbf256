/** The option `selfHeal`: gives an empty directory its identity before the member starts. */
import { CommandError } from '../../../../base/failure';
import { makeDirectory } from '../../../../base/files/durable';
import { RealDisk } from '../../../../base/node';
import { raftError } from '../../../../raft';
import { selfHeal, type HealPorts } from '../../../../store/replica';
import { checkMemberDirectory, writeMemberFile } from '../../../data-dir/member-file';
import { writeKnownPeers } from '../../../replica/known-peers';
import type { DurableOptions } from '../open-options';
import { planMember } from './plan';

const RECOVERY =
  'Close all members, run keelson snapshot restore with a backup or a remaining directory, and ' +
  'open the directories that it creates';

/** Leaves the directory empty if the member is to found its cluster. */
export async function healDirectory(
  options: DurableOptions,
  ports: Omit<HealPorts, 'disk'>,
): Promise<void> {
  const { directory, config } = await planMember({ ...options, bootstrap: true, join: false });
  const { name, peers } = config;
  await makeDirectory(directory);
  try {
    checkMemberDirectory(directory, 'allowed');
  } catch (error) {
    throw error instanceof CommandError
      ? raftError('RAFT_DIRECTORY_UNUSABLE', error.message)
      : error;
  }
  const others = peers.flatMap((each) => (each.name === name ? [] : each.address));
  const mayFound =
    options.bootstrap !== false && options.join !== true && config.isJoining !== true;
  const { signal } = options;
  const outcome = await selfHeal(
    { ...config, others, mayFound, recovery: RECOVERY, signal },
    { ...ports, disk: new RealDisk(directory) },
  );
  if (outcome === 'founder') return;
  writeMemberFile(directory, { clusterId: outcome.clusterId, memberId: outcome.memberId, name });
  writeKnownPeers(directory, outcome.members);
}
