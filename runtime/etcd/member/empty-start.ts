/** The identity of a member of `keelson etcd` that starts without data. */
import { assert } from '../../../base/assert';
import { hasCode } from '../../../base/error';
import { CommandError } from '../../../base/failure';
import type { HeldDirectory } from '../../../base/node/disk/held-directory';
import { RAFT_DEFAULTS, type RaftSettings } from '../../../raft';
import { redialMsOf } from '../../../raft/service';
import { tokenDigest, type FirstIdentity } from '../../../store/replica';
import { ETCD_STEPS, hasHadLog } from '../../../setup/data-dir/lost-data';
import {
  readMemberFile,
  writeMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import { startEmpty, type EmptyStartOptions } from '../../replica/start-empty';
import type { EmptyStartPorts } from '../../replica/start-empty';
import { joinLoginOf } from '../../replica/join-login';
import {
  clusterIdOf,
  DEFAULT_TOKEN,
  type BootstrapFlags,
  type EtcdIdentity,
} from '../../../setup/data-dir/etcd/identity';
import { hasNotice } from '../../../setup/data-dir/etcd/retire-etcd';

const REMEDIES: Omit<EmptyStartOptions['remedies'], 'replace'> = {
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
export async function identifyEmptyMember(
  directory: HeldDirectory,
  listed: EtcdIdentity,
  bootstrap: EmptyBootstrap,
  ports: EmptyStartPorts,
): Promise<MemberFile> {
  const { selfHeal, isExisting, isForced, backupDir, raft = RAFT_DEFAULTS } = bootstrap;
  const stored = directory.useSync(readMemberFile);
  const isAdded = typeof stored === 'object' && stored.joins === true;
  // The notice is written after `member.json`, and lies outside the member's directory.
  const hasRun = stored === 'missing' ? hasNotice(listed.dataDir) : directory.useSync(hasHadLog);
  const withoutHealing = isExisting ? 'adopt' : 'found';
  const settings: EmptyStartOptions = {
    intent: selfHeal ? 'heal' : withoutHealing,
    name: listed.name,
    members: listed.members.map((it) => ({ ...it, address: it.urls?.join() ?? it.address })),
    clusterId: listed.clusterId,
    token: tokenOf(bootstrap),
    mayFound: !isExisting && !isAdded && !hasRun,
    listenMs: redialMsOf(raft),
    location: listed.dataDir,
    recovery: ETCD_STEPS.recovery,
    remedies: { ...REMEDIES, replace: (memberId) => ETCD_STEPS.replace({ ...listed, memberId }) },
    joinLogin: joinLoginOf(selfHeal?.joinUser),
    otherFiles: 'rejected',
    backupDir,
  };
  try {
    return await startEmpty(directory, settings, ports, (identity, anchored) => {
      const file = memberFileOf(listed, identity);
      writeMemberFile(anchored, { ...file, isNew: true, wasForced: isForced });
      return file;
    });
  } catch (error) {
    // Without self-healing, the exit code is that of wrong settings.
    const isRejected = !selfHeal && hasCode(error, 'RAFT_DIRECTORY_UNUSABLE');
    throw isRejected ? new CommandError(error.message) : error;
  }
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
