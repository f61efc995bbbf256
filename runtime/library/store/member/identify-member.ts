/** The options `selfHeal` and `join`: gives an empty directory its identity before the start. */
import { resolve } from 'node:path';
import { CommandError } from '../../../../base/failure';
import { makeDirectory } from '../../../../base/files/durable';
import { requireSync } from '../../../../base/node/denial';
import { HeldDirectory } from '../../../../base/node/held-directory';
import { raftError } from '../../../../raft';
import type { FirstIdentity } from '../../../../store/replica';
import { memberIdOf } from '../../../data-dir/data-directory';
import { writeMemberFile } from '../../../data-dir/member-file';
import { startEmpty, type EmptyStartOptions } from '../../../replica/start-empty';
import type { EmptyStartPorts } from '../../../replica/start-empty';
import { writeKnownPeers } from '../../../replica/known-peers';
import type { DurableOptions } from '../open-options';
import { planMember } from './plan';

const RECOVERY =
  'Otherwise close all members, and call restoreStore for each with the same backup and time';

/** Returns the directory in which the member must start. The caller closes it. */
export async function identifyMember(
  intent: 'heal' | 'join',
  options: DurableOptions,
  ports: EmptyStartPorts,
): Promise<HeldDirectory> {
  const location = resolve(options.directory);
  const { config } = planMember({ ...options, bootstrap: true, join: false });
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
      mayFound: options.bootstrap !== false && options.join !== true && config.isJoining !== true,
      location,
      recovery: RECOVERY,
      joinLogin: config.joinLogin,
      signal: options.signal,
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
  writeMemberFile(directory, { clusterId, memberId, name });
  if (identity.kind === 'added') writeKnownPeers(directory, identity.members);
}
