/** Wires up what a member of `openStore` adds: its program's links, and the folder `shared`. */
import { syncWithParents } from '../../../../base/files/durable';
import { ConnectionLimit } from '../../../../base/node/network/connection-limit';
import { InlineWriter } from '../../../../base/node/disk/inline-writer';
import { ElapsedClock } from '../../../../base/node/elapsed-clock';
import { redialMsOf } from '../../../../raft/identity';
import type { FirstIdentity, FirstStartWait, Replica } from '../../../../store/replica';
import { MEMBER_LOGIN } from '../../../../store/wire';
import { memberIdOf } from '../../../../setup/data-dir/data-directory';
import { LIBRARY_STEPS } from '../../../../setup/data-dir/lost-data';
import { writeMemberFile } from '../../../../setup/data-dir/member-file';
import type { StartedMember } from '../../../member/start-member';
import {
  startStoreMember,
  type FirstStart,
  type StoreSite,
} from '../../../member/start-store-member';
import { bufferSizes } from '../../../member/buffer-sizes';
import { writeKnownPeers } from '../../../../setup/data-dir/known-peers';
import type { ServiceContext } from '../../../service';
import { inheritedDeadlines, takeFolderOf, takeSharedFolder } from '../shared/shared-directory';
import { checkMembers, hearPeers } from './hear-peers';
import { MemberNetwork } from './member-network';
import { peerNetworkOf, withStoredIdentity, type MemberPlan } from './plan';
import { lockWaitMs } from './predecessor';
import { clearOverdue, takeAddress } from './sole-store';

const REMEDIES = {
  add:
    'They belong to different clusters, or it was removed. Check "members", or open a new ' +
    'directory with a new "id" and "join: true".',
  adopt: 'All founders need the same "members" and "cluster". A later member needs "join: true".',
};

/** Follows a first start. `onWait` gets undefined at its end. */
export interface FirstStartWatch {
  /** Also ends the rebuild of a corrupt state. */
  readonly signal: AbortSignal;
  readonly onWait: (wait: FirstStartWait | undefined) => void;
}

/** Who a member has turned out to be. */
export interface MemberIdentity {
  readonly config: MemberPlan['config'];
  /** The password with which other members accept the program's calls as this member's. */
  readonly password: string;
}

/** A member that serves its program. */
export interface EmbeddedReplica extends StartedMember {
  readonly identity: MemberIdentity;
  readonly network: MemberNetwork;
  readonly replica: Replica;
  readonly ended: Promise<void>;
}

/** Resolves once the member listens. */
export async function startEmbedded(
  plan: MemberPlan,
  context: ServiceContext,
  watch: FirstStartWatch,
): Promise<EmbeddedReplica> {
  const { directory, directoryId, config, first } = plan;
  const hasPeers = plan.network !== undefined;
  const remedy = `Close the store there first${hasPeers ? '' : ', or pass shared: true in every call'}.`;
  const connections = new ConnectionLimit(context);
  const network = new MemberNetwork(plan, { connections, logger: context.logger });
  let replica: Replica | undefined = undefined;
  const load = {
    requests: () => network.ownFrames,
    hasLeases: () => replica?.hasLeases === true,
    nowMs: () => context.clock.monotonicMs(),
  };
  if (plan.isUnsynced === true) await syncWithParents(directory);
  const member = await startStoreMember(
    {
      directory,
      directoryId,
      lock: plan.isShared === true ? 'held' : { waitMs: lockWaitMs, remedy },
      // With `members`, even a sole voter can get peers while it runs.
      disk: { writer: hasPeers ? undefined : new InlineWriter(load) },
      otherFiles: 'allowed',
      steps: LIBRARY_STEPS,
      // A store without `members` stores no option, and others may share its directory.
      undoes: hasPeers ? 'store' : undefined,
      firstStart: first && firstStartOf({ ...plan, first }, context, watch),
      identify: (held) =>
        first ? { ...plan, config: held.useSync((at) => withStoredIdentity(config, at)) } : plan,
    },
    context,
    (site, identified) => assemble({ ...site, signal: watch.signal }, identified, network, context),
  );
  ({ replica } = member);
  return member;
}

function firstStartOf(
  { directory, config, network, first }: MemberPlan & Required<Pick<MemberPlan, 'first'>>,
  { logger }: ServiceContext,
  { signal, onWait }: FirstStartWatch,
): FirstStart {
  const { name, clusterId, peers: members, token, joinLogin } = config;
  const remedies = { ...REMEDIES, replace: () => LIBRARY_STEPS.replace(config) };
  const own = { ...first, name, clusterId, members, token, joinLogin, remedies, signal };
  return (ask) =>
    ask(
      { ...own, listenMs: redialMsOf(config.raft), location: directory },
      { network: peerNetworkOf(network, { logger }), onWait },
      (identity, at) => {
        storeIdentity(at, name, identity);
        onWait(undefined);
      },
    );
}

/** A founder's identity follows from its options. */
function storeIdentity(directory: string, name: string, identity: FirstIdentity): void {
  if (identity.kind === 'founder') return;
  const { clusterId } = identity;
  const memberId = identity.kind === 'added' ? identity.memberId : memberIdOf(clusterId, name);
  writeMemberFile(directory, { clusterId, memberId, name, phase: 'new' });
  if (identity.kind === 'added') writeKnownPeers(directory, identity.members);
}

async function assemble(
  site: StoreSite & Pick<FirstStartWatch, 'signal'>,
  plan: MemberPlan,
  network: MemberNetwork,
  context: ServiceContext,
): Promise<Omit<EmbeddedReplica, keyof StartedMember>> {
  const { held, defer } = site;
  const { config, isShared = false } = plan;
  const hasPeers = plan.network !== undefined;
  // The next leader of a cluster may run elsewhere, so a cluster has no use for the folder.
  const folder = hasPeers ? undefined : await held.use(isShared ? takeSharedFolder : takeFolderOf);
  const opened = await site.open({
    config: {
      ...config,
      ...bufferSizes(config.retention?.retainedBytes),
      votesOnceCaughtUp: true,
      announcesAddress: true,
    },
    network,
    originOf: network.originOf,
    waitsForSpace: false,
    signal: site.signal,
    leaseClock: new ElapsedClock(),
    leaseJournal: folder?.deadlines ?? inheritedDeadlines(held.anchored),
  });
  const { replica, log } = opened;
  const sole = { ...site, ...context, replica, isShared };
  let { ended } = opened;
  network.rejectsClients = true;
  if (hasPeers) {
    const { checked, refused } = hearPeers(plan, opened);
    const failed = refused.then((error) => {
      network.rejectsClients = true;
      throw error;
    });
    ended = Promise.race([ended, failed]);
    const refusal = await Promise.race([ended, checked]);
    if (refusal instanceof Error) throw refusal;
    await Promise.race([ended, takeAddress(sole, config)]);
  }
  await Promise.race([ended, checkMembers(plan, replica, context.logger)]);
  opened.admit((view) => log.observeAddresses(view, (id) => replica.addressOf(id)));
  network.rejectsClients = false;
  if (folder !== undefined) {
    await clearOverdue(sole, folder, ended);
    if (isShared) defer(await network.share(folder.socketPath));
  }
  const identity = { config, password: replica.keys?.sign(MEMBER_LOGIN) ?? '' };
  return { identity, network, replica, ended };
}
