/** Decides who a member is: from its directory if that has data, else from its settings. */
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { RealDisk } from '../../../base/node';
import type { Network } from '../../../base/ports/network';
import { hasRun, withStoppedMember } from '../../admin/offline-member';
import { makePrivateDirectory } from '../../data-dir/data-directory';
import {
  checkMemberDirectory,
  checkMemberFile,
  lacksData,
  readMemberFile,
  requireMemberFile,
  updateMemberFile,
  writeMemberFile,
  type MemberFile,
} from '../../data-dir/member-file';
import { CertificateReloader } from '../../pki/certificate-reloader';
import type { ReplicaPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import type { ServiceContext } from '../../service';
import { healedIdentity } from './heal';
import { etcdIdentityOf, etcdPaths, type BootstrapFlags } from './identity';
import { foundingIdentity, joinedIdentity } from './join';
import { adoptRestoredCluster, finishReplacement, forceNewCluster } from './new-cluster';
import { checkRelativeDirectory, rejectNewerData, rejectOtherData } from './other-data';

/** The settings that count only at a member's first start, besides its directory. */
export interface Bootstrap extends BootstrapFlags {
  /** `--initial-cluster-state=existing`. */
  readonly isExisting: boolean;
  /** `--force-new-cluster`, which counts at any start. */
  readonly isForced?: boolean | undefined;
  /** `--self-heal`, with the login that replaces a member if peers have no certificates. */
  readonly selfHeal?: { readonly joinUser: string | undefined } | undefined;
  /** The discovery flags that are set. */
  readonly discovery: readonly string[];
  /** Only searched for etcd's WAL. */
  readonly walDir?: string | undefined;
}

/** Returns the content of `member.json`, which it writes at the first start. */
export async function establishIdentity(
  bootstrap: Bootstrap,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<MemberFile> {
  const { directory } = etcdPaths(bootstrap);
  await finishReplacement(directory, context);
  await adoptRestoredCluster(bootstrap, context, () => tryListening(networkOf(ports, context)));
  const stored = readMemberFile(directory);
  if (stored === 'damaged') {
    throw new CommandError(
      `${join(directory, 'member.json')} is corrupt: restore it from a backup.`,
    );
  }
  const { selfHeal } = bootstrap;
  if (stored !== 'missing' && !(selfHeal && lacksData(directory))) {
    await rejectNewerData(bootstrap, stored);
    context.logger.info('found data, so the initial-* settings are ignored', { directory });
    return stored.members === undefined ? stored : obeyForce(bootstrap, stored, ports, context);
  }
  // First, so that a trial start beside a running etcd also checks the certificates.
  const { network, originOf } = networkOf(ports, context, bootstrap.initialAdvertisePeerUrls);
  rejectOtherData(bootstrap, bootstrap.walDir);
  checkRelativeDirectory(bootstrap, context.logger);
  if (bootstrap.discovery.length > 0) {
    throw new CommandError(
      `A member cannot honour ${bootstrap.discovery.join(', ')}. List the members in --initial-cluster.`,
    );
  }
  const listed = etcdIdentityOf(bootstrap);
  // A start that cannot listen must leave no data, which would override corrected settings.
  await tryListening({ network });
  if (selfHeal) {
    // Before the cluster is changed for a member that could not start.
    makePrivateDirectory(directory);
    checkMemberDirectory(directory, 'rejected');
    const options = { ...selfHeal, mayFound: !bootstrap.isExisting };
    const disk = new RealDisk(directory);
    const healed = await healedIdentity(listed, options, { ...context, disk, network, originOf });
    writeMemberFile(directory, { ...healed, wasForced: bootstrap.isForced });
    return healed;
  }
  const identityOf = bootstrap.isExisting ? joinedIdentity : foundingIdentity;
  const identity = await identityOf(listed, network, context);
  makePrivateDirectory(directory);
  checkMemberFile(directory, { ...identity, wasForced: bootstrap.isForced }, false);
  return identity;
}

/**
 * `--force-new-cluster` acts only if the previous start did not have it. Left in a unit file, it
 * would otherwise split the cluster at each restart (S62).
 */
async function obeyForce(
  bootstrap: Bootstrap,
  stored: MemberFile,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<MemberFile> {
  const { directory } = etcdPaths(bootstrap);
  const { isForced = false } = bootstrap;
  const { wasForced = false } = stored;
  if (isForced && wasForced) {
    context.logger.warn(
      '--force-new-cluster is ignored, because the last start had it too. Remove it. To force ' +
        'another new cluster, first start once without it',
    );
  }
  if (isForced === wasForced) return stored;
  // A start with wrong settings, or beside the running member, must change nothing.
  await tryListening(networkOf(ports, context));
  const isRestored = isForced && !(await hasRun(directory));
  if (isRestored && stored.members?.length !== 1) {
    throw new CommandError(
      `${directory} was restored as one of several members, which --force-new-cluster would ` +
        'split. Remove the flag, or restore with only this member in --initial-cluster.',
    );
  }
  if (isForced && !isRestored) await forceNewCluster(bootstrap, context);
  else {
    await withStoppedMember(directory, 'start', () => {
      updateMemberFile(directory, { wasForced: isForced });
      return Promise.resolve();
    });
  }
  return requireMemberFile(directory);
}

async function tryListening({ network }: { readonly network: Network }): Promise<void> {
  await (await network.listen('', () => undefined)).close();
}

function networkOf(
  ports: ReplicaPorts,
  context: ServiceContext,
  ownAddress?: string,
): SeparatePorts {
  const certificates = new CertificateReloader(context);
  try {
    return new SeparatePorts(ports, { ...context, certificates, ownAddress });
  } finally {
    certificates.close();
  }
}
