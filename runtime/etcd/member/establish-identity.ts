/** Decides who a member is: from its directory if that has data, else from its settings. */
import { CommandError } from '../../../base/failure';
import { ConnectionLimit } from '../../../base/node/network/connection-limit';
import { HeldDirectory } from '../../../base/node/disk/held-directory';
import { hasRun, withStoppedMember } from '../../../backup/offline/open-member';
import {
  describeCorruptFile,
  lacksData,
  readMemberFile,
  requireMemberFile,
  updateMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import type { FirstStart } from '../../member/start-store-member';
import { CertificateReloader } from '../../../setup/pki/certificate-reloader';
import { tryMetricsPorts } from '../../replica/metrics-ports';
import type { ReplicaPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import type { ServiceContext } from '../../service';
import { firstStartOf, type EmptyBootstrap } from './empty-start';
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

/** How the member gets its identity. */
export interface IdentitySource {
  /** The directory whose `member.json` has it. No other may be opened. The caller closes it. */
  readonly held?: HeldDirectory;
  /** Otherwise this writes that file. */
  readonly firstStart?: FirstStart;
}

/** Checks the data directory, and does what replaces the member's own, before that is locked. */
export async function establishIdentity(
  bootstrap: Bootstrap,
  ports: ReplicaPorts,
  context: ServiceContext,
): Promise<IdentitySource> {
  const { directory } = etcdPaths(bootstrap);
  await finishReplacement(directory, context);
  await adoptRestoredCluster(bootstrap, context, () => tryListening(networkOf(ports, context)));
  const firstStart =
    storedIdentity(bootstrap) === undefined && (await planFirst(bootstrap, ports, context));
  return firstStart ? { firstStart } : { held: await resume(bootstrap, ports, context) };
}

/** Undefined if the member turns out to have data. */
async function planFirst(
  bootstrap: Bootstrap,
  given: ReplicaPorts,
  context: ServiceContext,
): Promise<FirstStart | undefined> {
  // First, so that a trial start beside a running etcd also checks the certificates.
  const ports = networkOf(given, context);
  rejectOtherData(bootstrap, bootstrap.walDir);
  checkRelativeDirectory(bootstrap, context.logger);
  if (bootstrap.discovery.length > 0) {
    throw new CommandError(
      `A member cannot honour ${bootstrap.discovery.join(', ')}. List the members in --initial-cluster.`,
    );
  }
  const listed = etcdIdentityOf(bootstrap);
  // A start that cannot listen must leave no data, which would override corrected settings.
  await tryListening(ports);
  const connections = new ConnectionLimit({ ...context, isOnlyMember: true });
  await tryMetricsPorts({ plain: undefined, ports, connections });
  // A volume may have been mounted during that wait.
  if (storedIdentity(bootstrap) !== undefined) return undefined;
  rejectOtherData(bootstrap, bootstrap.walDir);
  return firstStartOf(listed, bootstrap, given, context);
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
): Promise<HeldDirectory> {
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
    if (!isReplaced) return held;
  } catch (error) {
    held.close();
    throw error;
  }
  held.close();
  return HeldDirectory.hold(directory);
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

async function tryListening({ network }: SeparatePorts): Promise<void> {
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
