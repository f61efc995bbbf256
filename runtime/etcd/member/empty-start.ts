/** The identity of a member of `keelson etcd` that starts without data. */
import { assert } from '../../../base/assert';
import { hasCode } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import { RAFT_DEFAULTS, type RaftSettings } from '../../../raft';
import { redialMsOf } from '../../../raft/identity';
import { tokenDigest, type FirstIdentity } from '../../../store/replica';
import { ETCD_STEPS } from '../../../setup/data-dir/lost-data';
import {
  readMemberFile,
  writeMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import type { FirstStart } from '../../member/start-store-member';
import { CertificateReloader } from '../../../setup/pki/certificate-reloader';
import { joinLoginOf } from '../../../setup/settings/join-login';
import type { ReplicaPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import { askAsServer, WAITING_WEB, type WaitingServer } from '../../replica/waiting-probes';
import type { ServiceContext } from '../../service';
import {
  clusterIdOf,
  DEFAULT_TOKEN,
  type BootstrapFlags,
  type EtcdIdentity,
} from '../../../setup/data-dir/etcd/identity';
import { hasNotice } from '../../../setup/data-dir/etcd/retire-etcd';

const REMEDIES = {
  add: 'Run etcdctl member add first.',
  adopt:
    'That one has another --initial-cluster or --initial-cluster-token. To join it, set ' +
    '--initial-cluster-state=existing.',
};

/** The settings that decide a start without data. */
export interface EmptyBootstrap extends BootstrapFlags {
  /** `--initial-cluster-state=existing`. */
  readonly isExisting: boolean;
  /** `--force-new-cluster`, which counts at any start. */
  readonly isForced?: boolean | undefined;
  /** `--self-heal`, with the login that replaces a member if peers have no certificates. */
  readonly selfHeal?: { readonly joinUser: string | undefined } | undefined;
  readonly backupDir?: string | undefined;
  /** Gives the election timeout. */
  readonly raft?: RaftSettings | undefined;
}

/** Undefined for the default, which the settings of an added or recovered member often have. */
function tokenOf({ initialClusterToken = DEFAULT_TOKEN }: BootstrapFlags): string | undefined {
  return initialClusterToken === DEFAULT_TOKEN ? undefined : tokenDigest(initialClusterToken);
}

/** See `MemberFounding.token`. The stored founders show whether the default token gave the ID. */
export function shownToken(flags: BootstrapFlags, stored: MemberFile): string | undefined {
  const founders = (stored.members ?? []).map(({ name, address }) => ({ name, address }));
  return clusterIdOf(DEFAULT_TOKEN, founders) === stored.clusterId ? '' : tokenOf(flags);
}

/** Founds the listed cluster or joins the running one, and writes `member.json`. */
export function firstStartOf(
  listed: EtcdIdentity,
  bootstrap: EmptyBootstrap,
  given: ReplicaPorts,
  context: ServiceContext,
): FirstStart {
  const { selfHeal, isForced, backupDir, initialAdvertisePeerUrls: ownAddress } = bootstrap;
  const store: WaitingServer['store'] = (identity, at) =>
    writeMemberFile(at, { ...memberFileOf(listed, identity), phase: 'new', wasForced: isForced });
  return async (ask, held) => {
    const options = emptyMemberOf(listed, bootstrap, held.useSync(readMemberFile));
    // A founder may wait for a peer until one of them has a corrected certificate.
    const certificates = new CertificateReloader(context);
    try {
      const parts = { ...context, certificates, ownAddress, web: WAITING_WEB };
      const ports = new SeparatePorts(given, parts);
      await askAsServer(
        ask,
        { ports, originOf: ports.originOf, backupDir, options, store },
        context,
      );
    } catch (error) {
      // Without self-healing, the exit code is that of wrong settings.
      const isRejected = !selfHeal && hasCode(error, 'RAFT_DIRECTORY_UNUSABLE');
      throw isRejected ? new CommandError(error.message) : error;
    } finally {
      certificates.close();
    }
  };
}

function emptyMemberOf(
  listed: EtcdIdentity,
  bootstrap: EmptyBootstrap,
  stored: ReturnType<typeof readMemberFile>,
): WaitingServer['options'] {
  const { selfHeal, isExisting, raft = RAFT_DEFAULTS } = bootstrap;
  const isAdded = typeof stored === 'object' && stored.joins === true;
  // The notice is written after `member.json`, and lies outside the member's directory.
  const hasRun = stored === 'missing' && hasNotice(listed.dataDir);
  const withoutHealing = isExisting ? 'adopt' : 'found';
  return {
    intent: selfHeal ? 'heal' : withoutHealing,
    name: listed.name,
    members: listed.members.map((it) => ({ ...it, address: it.urls?.join() ?? it.address })),
    clusterId: listed.clusterId,
    token: tokenOf(bootstrap),
    mayFound: !isExisting && !isAdded && !hasRun,
    listenMs: redialMsOf(raft),
    location: listed.dataDir,
    remedies: { ...REMEDIES, replace: (memberId) => ETCD_STEPS.replace({ ...listed, memberId }) },
    joinLogin: joinLoginOf(selfHeal?.joinUser),
  };
}

/** For an added member, `listed` supplies only URLs: the cluster chose the IDs. */
function memberFileOf(listed: EtcdIdentity, identity: FirstIdentity): MemberFile {
  assert(identity.kind !== 'joiner', 'a member of keelson etcd never adds itself after its start');
  const { clusterId, memberId, name } = identity.kind === 'founder' ? listed : identity;
  if (identity.kind === 'founder') return { clusterId, memberId, name, members: listed.members };
  const members = identity.members.map((member) => {
    const urls = listed.members.find((each) => each.address === member.address)?.urls;
    return { ...member, ...(urls && { urls }) };
  });
  return { clusterId, memberId, name, members, joins: true };
}
