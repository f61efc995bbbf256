/** Finds out which member of which cluster a replica is. */
import { resolve } from 'node:path';
import type { OptionsOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { RAFT_PROFILES } from '../../raft';
import type { ReplicaConfig } from '../../store/replica';
import { redirectsOf, rejectCopy } from '../../setup/data-dir/copies';
import {
  dataPaths,
  memberIdOf,
  requireClusterFile,
  type DataPaths,
} from '../../setup/data-dir/data-directory';
import type { NamedMember } from '../../setup/settings/options';
import { pkiPaths, type CertificatePaths } from '../../setup/pki/pki';
import type {
  MEMBER_SETTINGS,
  REPLICA_NETWORK_SETTINGS,
} from '../../setup/settings/store-settings';
import type { ReplicaPorts } from './ports';

/** The options that say which member to run, and how it is reached. */
export interface IdentityOptions extends OptionsOf<
  typeof MEMBER_SETTINGS & typeof REPLICA_NETWORK_SETTINGS
> {
  readonly name: string;
  readonly dataDir: string;
  readonly members?: readonly NamedMember[];
  /** Separate ports for peers and clients. Requires `members`. */
  readonly ports?: ReplicaPorts;
}

/** Who this member is, where its files are, and how it proves itself. */
export interface Membership {
  readonly config: ReplicaConfig;
  readonly directory: string;
  /** Set if it runs from a machine's bundle. */
  readonly bundle?: DataPaths;
  readonly redirects?: ReadonlyMap<string, string>;
  readonly tls: { readonly pair: CertificatePaths; readonly authority: string } | undefined;
}

/** Takes it from the flags if they name the members, and otherwise from the data directory. */
export function membershipOf(options: IdentityOptions): Membership {
  if ((options.members ?? options.clusterId ?? options.ports) !== undefined)
    return membershipByFlags(options);
  const paths = dataPaths(options.dataDir);
  const cluster = requireClusterFile(paths);
  rejectCopy(paths, cluster);
  const own = cluster.members.find((member) => member.name === options.name);
  if (own === undefined) {
    const names = cluster.members.map((member) => member.name).join(', ');
    throw new CommandError(
      `Member ${options.name} not found in ${paths.cluster}. Set --name to one of: ${names}.`,
    );
  }
  const pki = pkiPaths(paths.pki);
  return {
    config: {
      clusterId: cluster.clusterId,
      memberId: own.memberId,
      name: own.name,
      address: own.address,
      raft: RAFT_PROFILES[options.profile],
      peers: cluster.members.map(({ memberId, name, address }) => ({ memberId, name, address })),
      isJoining: own.joins === true,
    },
    directory: paths.member(own.name),
    ...(cluster.bundleOf !== undefined && { bundle: paths }),
    redirects: redirectsOf(cluster),
    tls: { pair: pki.member(own.name), authority: pki.storeAuthority.certificate },
  };
}

function membershipByFlags(options: IdentityOptions): Membership {
  const { members, clusterId, memberDir, ca, cert, key } = options;
  if (members === undefined || clusterId === undefined || memberDir === undefined) {
    throw new CommandError('--members, --cluster-id and --member-dir must be set together.');
  }
  const peers = members.map(({ name, address, memberId }) => ({
    memberId: memberId ?? memberIdOf(clusterId, name),
    name,
    address,
  }));
  const own = peers.find((peer) => peer.name === options.name);
  if (own === undefined) {
    throw new CommandError(`Member ${options.name} is not listed in --members.`);
  }
  // Separate ports have their own certificates.
  const isPlain = options.insecurePlaintext === true || options.ports !== undefined;
  if (!isPlain && (ca === undefined || cert === undefined || key === undefined)) {
    throw new CommandError('--members requires --ca, --cert and --key, or --insecure-plaintext.');
  }
  return {
    config: {
      clusterId,
      ...own,
      peers,
      raft: RAFT_PROFILES[options.profile],
      isJoining: options.join === true,
    },
    directory: resolve(memberDir),
    tls:
      ca === undefined || cert === undefined || key === undefined || isPlain
        ? undefined
        : { pair: { certificate: cert, key }, authority: ca },
  };
}
