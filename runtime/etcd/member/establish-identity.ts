/** Decides who a member is: from its directory if that has data, else from its settings. */
import { CommandError } from '../../../base/failure';
import { ConnectionLimit } from '../../../base/node/network/connection-limit';
import { HeldDirectory } from '../../../base/node/disk/held-directory';
import type { Network } from '../../../base/ports/network';
import { hasRun, withStoppedMember } from '../../../backup/offline/open-member';
import { holdDirectory } from '../../../setup/data-dir/data-directory';
import {
  describeCorruptFile,
  lacksData,
  readMemberFile,
  requireMemberFile,
  updateMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import { CertificateReloader } from '../../../setup/pki/certificate-reloader';
import { tryMetricsPorts } from '../../replica/metrics-ports';
import type { ReplicaPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import { WAITING_WEB, withMetricsPorts } from '../../replica/waiting-probes';
import type { ServiceContext } from '../../service';
import { identifyEmptyMember, type EmptyBootstrap } from './empty-start';
import { etcdIdentityOf, etcdPaths } from '../../../setup/data-dir/etcd/identity';
import {
  adoptRestoredCluster,
  finishReplacement,
  forceNewCluster,
  listsSeveral,
  restoredAlone,
} from './new-cluster';
import {
  checkRelativeDirectory,
  rejectNewerData,
  rejectOtherData,
} from '../../../setup/data-dir/etcd/other-data';

/** The settings that count only at a member's first start, besides its directory. */
export interface Bootstrap extends EmptyBootstrap {
  /** The discovery flags that are set. */
  readonly discovery: readonly string[];
  /** Only searched for etcd's WAL. */
  readonly walDir?: string | undefined;
}

/** A member that may start. */
export interface IdentifiedMember {
  /** The content of `member.json`. */
  readonly identity: MemberFile;
  /** The directory that it is from, and no other may be opened. The caller closes it. */
  readonly directory: HeldDirectory;
}

/** Reads `member.json`, or writes it at the first start. */
export async function establishIdentity(
  bootstrap: Bootstrap,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<IdentifiedMember> {
  const { directory } = etcdPaths(bootstrap);
  await finishReplacement(directory, context);
  await adoptRestoredCluster(bootstrap, context, () => tryListening(networkOf(ports, context)));
  if (storedIdentity(bootstrap) !== undefined) return resume(bootstrap, ports, context);
  // A founder may wait for a peer until one of them has a corrected certificate.
  const certificates = new CertificateReloader(context);
  try {
    // First, so that a trial start beside a running etcd also checks the certificates.
    const ownAddress = bootstrap.initialAdvertisePeerUrls;
    const own = new SeparatePorts(ports, {
      ...context,
      certificates,
      ownAddress,
      web: WAITING_WEB,
    });
    return (
      (await startWithoutData(bootstrap, own, context)) ?? (await resume(bootstrap, ports, context))
    );
  } finally {
    certificates.close();
  }
}

/** Undefined if the member turns out to have data. */
async function startWithoutData(
  bootstrap: Bootstrap,
  ownPorts: SeparatePorts,
  context: ServiceContext,
): Promise<IdentifiedMember | undefined> {
  const { directory } = etcdPaths(bootstrap);
  const { network, originOf } = ownPorts;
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
  const connections = new ConnectionLimit({ ...context, isOnlyMember: true });
  const metrics = { plain: undefined, ports: ownPorts, connections };
  await tryMetricsPorts(metrics);
  // A volume may have been mounted during that wait.
  if (storedIdentity(bootstrap) !== undefined) return undefined;
  rejectOtherData(bootstrap, bootstrap.walDir);
  const held = holdDirectory(directory);
  try {
    const edges = { ...context, network, originOf };
    const identify = (): Promise<MemberFile> => identifyEmptyMember(held, listed, bootstrap, edges);
    return { identity: await withMetricsPorts(metrics, identify), directory: held };
  } catch (error) {
    held.close();
    throw error;
  }
}

/** Undefined if the member must find an identity. */
function storedIdentity(bootstrap: Bootstrap): MemberFile | undefined {
  const { directory } = etcdPaths(bootstrap);
  const stored = readMemberFile(directory);
  if (stored === 'damaged') throw new CommandError(describeCorruptFile(directory));
  if (stored === 'missing') return undefined;
  // An added member founds nothing, and waits for its leader.
  const mustAsk = bootstrap.selfHeal !== undefined || stored.joins !== true;
  return mustAsk && lacksData(directory) ? undefined : stored;
}

/** Starts from the data that the caller has just found. */
async function resume(
  bootstrap: Bootstrap,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<IdentifiedMember> {
  const { directory } = etcdPaths(bootstrap);
  const held = HeldDirectory.hold(directory);
  try {
    const stored = held.useSync(requireMemberFile);
    await rejectNewerData(bootstrap, stored);
    const isForced = bootstrap.isForced === true || stored.wasForced === true;
    const isSplit = stored.members?.length === 1 && !isForced && listsSeveral(bootstrap);
    if (isSplit && !(await hasRun(directory))) throw restoredAlone(directory);
    context.logger.info('found data, so the initial-* settings are ignored', { directory });
    const isReplaced = await obeyForce(bootstrap, held, ports, context);
    if (!isReplaced) return { identity: held.useSync(requireMemberFile), directory: held };
  } catch (error) {
    held.close();
    throw error;
  }
  held.close();
  return { identity: requireMemberFile(directory), directory: HeldDirectory.hold(directory) };
}

/**
 * `--force-new-cluster` acts only if the previous start did not have it. Left in a unit file, it
 * would otherwise split the cluster at each restart (S62). True if it has replaced the directory.
 */
async function obeyForce(
  bootstrap: Bootstrap,
  held: HeldDirectory,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<boolean> {
  const directory = held.path;
  const stored = held.useSync(requireMemberFile);
  if (stored.members === undefined) return false;
  const { isForced = false } = bootstrap;
  const { wasForced = false } = stored;
  if (isForced && wasForced) {
    context.logger.warn(
      '--force-new-cluster is ignored, because the last start had it too. Remove it. To force ' +
        'another new cluster, first start once without it',
    );
  }
  if (isForced === wasForced) return false;
  // A start with wrong settings, or beside the running member, must change nothing.
  await tryListening(networkOf(ports, context));
  const isRestored = isForced && !(await hasRun(directory));
  if (isRestored && stored.members.length !== 1) {
    throw new CommandError(
      `${directory} was restored as one of several members, which --force-new-cluster would ` +
        'split. Remove the flag, or restore with only this member in --initial-cluster.',
    );
  }
  held.confirm();
  if (isForced && !isRestored) {
    await forceNewCluster(bootstrap, context);
    return true;
  }
  await withStoppedMember(directory, 'start', () => {
    held.useSync((anchored) => updateMemberFile(anchored, { wasForced: isForced }));
    return Promise.resolve();
  });
  return false;
}

async function tryListening({ network }: { readonly network: Network }): Promise<void> {
  await (await network.listen('', () => undefined)).close();
}

function networkOf(ports: ReplicaPorts, context: ServiceContext): SeparatePorts {
  const certificates = new CertificateReloader(context);
  try {
    return new SeparatePorts(ports, { ...context, certificates });
  } finally {
    certificates.close();
  }
}
